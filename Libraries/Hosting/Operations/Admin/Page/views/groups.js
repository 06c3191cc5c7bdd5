// What does Raft do? The table of groups, and the live view of one.
const replicasOf = group => group.replicas.map(replica => ({ ...replica, group }));
const isStoreGroup = group => /^g\d+$/.test(group.name);
const leaderOf = group => group.leader ? linkTo('node', group.leader) : state('bad', 'none');
const isLinkDown = (group, node) => group.downLinks.some(link => link.to === node);

function commitOf(group) {
  const known = group.replicas.map(replica => replica.raft?.commitIndex).filter(index => !isAbsent(index));
  return known.length ? Math.max(...known) : null;
}

function contentOf(group) {
  return { members: 'membership', ctl: 'the shard map' }[group.name] ?? (group.shards ? plural(group.shards, 'shard') : dash);
}

// Returns null for a replica that works.
function troubleOf(replica) {
  if (replica.hasLostVote) return 'has no vote';
  if (replica.state !== 'Running') return replica.state;
  if (replica.diskHangs) return 'disk hangs';
  if (replica.isCutOff || isLinkDown(replica.group, replica.node)) return 'is cut off';
  return replica.loadsSnapshot ? 'loads a snapshot' : null;
}

function replicaPill(replica) {
  const trouble = troubleOf(replica), leads = replica.node === replica.group.leader;
  const activity = leads ? 'leads' : { Learner: 'learns', Candidate: 'campaigns', PreCandidate: 'campaigns' }[replica.role];
  const words = [replica.node, activity, trouble, replica.isBehind && replica.lag > 0 && count(replica.lag) + ' behind'];
  return h('a.pill', { href: urlOf('node', replica.node), class: [leads && 'leads', trouble && 'bad'], title: replica.detail },
    words.filter(Boolean).join(' '));
}

function groupsCard(cluster) {
  const keysOf = group => isStoreGroup(group) && commitOf(group) !== null ? Math.max(...group.replicas.map(one => one.keys)) : null;
  return card({ title: 'Raft groups', aside: 'Open a group to watch its elections and logs' },
    table('groups', cluster.groups, group => group.name, [
      ['Group', group => linkTo('group', group.name)],
      ['Leader', leaderOf],
      ['Stores', contentOf],
      ['Term', group => exact(group.term), 'number'],
      ['Commit index', group => exact(commitOf(group)), 'number'],
      ['Keys', group => exact(keysOf(group)), 'number'],
      ['Replicas', group => h('div.pills', replicasOf(group).map(replicaPill)), 'wide'],
    ]));
}

function replicaTable(replicas, firstColumn) {
  const figure = name => replica => exact(replica.raft?.[name]);
  return table('replicas', replicas, replica => replica.group.name + '/' + replica.node, [
    firstColumn,
    ['State', replica => state(troubleOf(replica) ? 'bad' : 'good', troubleOf(replica) ?? replica.state)],
    ['Role', replica => replica.raft && replica.role],
    ['Term', figure('term'), 'number'],
    ['Snapshot', figure('snapshotIndex'), 'number'],
    ['First index', figure('firstIndex'), 'number'],
    ['Last index', figure('lastIndex'), 'number'],
    ['Commit index', figure('commitIndex'), 'number'],
    ['Applied', figure('appliedIndex'), 'number'],
    ['Match index', replica => exact(replica.matchIndex), 'number'],
    ['Log size', replica => replica.raft && bytes(replica.logBytes), 'number'],
  ]);
}

function explainGroup(group) {
  const voters = group.replicas.filter(replica => replica.hasLostVote || !['', 'Learner'].includes(replica.role));
  const majority = `${Math.floor(voters.length / 2) + 1} of ${plural(voters.length, 'voter')}`;
  const change = group.isChanging ? ' Its members are changing.' : '';
  if (group.leader) return `${group.leader} sends its log to the others. It commits an entry once it is stored on ${majority}.${change}`;
  const answering = voters.filter(voter => voter.raft).length;
  return `Nothing is committed without a leader. An election needs ${majority}, and ${plural(answering, 'is', 'are')} reachable.`;
}

function groupView(cluster, name = cluster.groups.find(isStoreGroup)?.name ?? '') {
  const group = chosenStep?.group ?? cluster.groups.find(one => one.name === name), title = 'Group ' + name;
  const events = recentEventsCard(event => event.group === name, 4);
  const others = h('nav.choices', { 'aria-label': 'Groups' },
    cluster.groups.map(one => h('a', { href: urlOf('group', one.name), 'aria-current': String(one.name === name) }, one.name)));
  if (!group) return [card({ title, aside: others }, note('No node reports this group.')), events];
  const moment = chosenStep ? state('warn', 'as at ' + clock(chosenStep.timeMs)) : 'live';
  return [
    card({ title, aside: others },
      h('div.raft', groupDiagram(group), h('div',
        facts([
          ['Leader', leaderOf(group)], ['Term', exact(group.term)], ['Commit index', exact(commitOf(group))],
          ['Stores', contentOf(group)], ['View', feeds.status.isStale && !chosenStep ? 'stale' : moment],
        ]),
        note(explainGroup(group)), logFigure(group)))),
    h('div.split', stepsCard(name), events),
    card({ title: 'Replicas of ' + name }, replicaTable(replicasOf(group), ['Node', replica => linkTo('node', replica.node)])),
  ];
}
