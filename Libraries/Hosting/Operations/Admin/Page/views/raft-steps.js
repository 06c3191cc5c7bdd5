// An election is over in a moment. So the page keeps each change that it has seen, with the group's state, to be looked at again.
const mostSteps = 40;
const watchedGroups = new Map();
let chosenStep = null;

function recordSteps(cluster) {
  for (const group of cluster.groups) {
    const { last = group, steps = [] } = watchedGroups.get(group.name) ?? {};
    for (const replica of group.replicas) measureLog(replica, last);
    // A leader that has only just won has not heard from anyone yet, although its links work.
    const isSilent = link => !group.replicas.find(replica => replica.node === link.to)?.raft;
    if (group.leader !== last.leader) group.downLinks = group.downLinks.filter(isSilent);
    const text = describeChanges(last, group).filter(Boolean).join(' ');
    if (text) steps.unshift({ timeMs: cluster.clockMs, text, group });
    watchedGroups.set(group.name, { last: group, steps: steps.slice(0, mostSteps) });
  }
}

function measureLog(replica, lastGroup) {
  const earlier = lastGroup.replicas.find(one => one.node === replica.node);
  // A new leader knows nothing about the log of a replica that was down before its election.
  replica.logEnd = replica.raft?.lastIndex ?? (replica.matchIndex || earlier?.logEnd || null);
  // Replicas report at slightly different times. Under load, a replica is really behind only if it lacks what was committed a survey ago.
  replica.isBehind = earlier !== replica && replica.raft?.lastIndex < commitOf(lastGroup);
}

function describeChanges(before, group) {
  const find = (where, node) => replicasOf(where).find(replica => replica.node === node);
  const leaderFirst = replicasOf(group).sort((one, other) => (other.role === 'Leader') - (one.role === 'Leader'));
  const kinds = [contactChange, roleChange, linkChange, logChange];
  return [
    ...before.replicas.map(({ node }) => !find(group, node) && `${node} is no longer listed.`),
    ...leaderFirst.flatMap(replica => {
      const earlier = find(before, replica.node);
      return earlier ? kinds.map(describe => describe(earlier, replica)) : `${replica.node} joins.`;
    }),
    before.leader && !group.leader && 'The group has no leader.',
  ];
}

function contactChange(earlier, { node, raft }) {
  if (!raft) return earlier.raft && `${node} does not answer.`;
  if (earlier.raft) return null;
  const hasGrown = earlier.logEnd > 0 && earlier.logEnd < raft.lastIndex;
  return `${node} answers again. Its log ${hasGrown ? `has grown from ${exact(earlier.logEnd)} to` : 'ends at'} ${exact(raft.lastIndex)}.`;
}

function roleChange(earlier, { node, role, raft }) {
  if (!raft) return null;
  if (role === earlier.role && raft.term === earlier.raft?.term && raft.leader === earlier.raft.leader) return null;
  switch (role) {
    case 'PreCandidate': return `${node} hears no leader, and asks whether it could win term ${raft.term + 1}.`;
    case 'Candidate': return `${node} asks for votes in term ${raft.term}.`;
    case 'Leader': return `${node} has won the election of term ${raft.term}.`;
    case 'Learner': return `${node} receives the log without a vote.`;
    default: return raft.leader ? `${node} follows ${raft.leader}.` : `${node} knows no leader in term ${raft.term}.`;
  }
}

function linkChange(earlier, { node, raft, group }) {
  const isDown = isLinkDown(group, node);
  if (!raft || !earlier.raft || !group.leader || isDown === isLinkDown(earlier.group, node)) return null;
  return `The link between ${group.leader} and ${node} is ${isDown ? 'down' : 'up'}.`;
}

function logChange(earlier, { node, raft, group, loadsSnapshot, isBehind }) {
  if (!raft) return null;
  if (loadsSnapshot && !earlier.loadsSnapshot) return `${node} lacks entries that the leader has compacted, so it loads a snapshot.`;
  if (isBehind && !earlier.isBehind) return `${node} lacks ${plural(commitOf(group) - raft.lastIndex, 'entry', 'entries')}.`;
  if (!isBehind && (earlier.isBehind || !earlier.raft)) return `${node} has caught up.`;
  return raft.snapshotIndex > earlier.raft?.snapshotIndex && `${node} has a snapshot up to index ${exact(raft.snapshotIndex)}.`;
}

function stepsCard(name) {
  const steps = watchedGroups.get(name)?.steps ?? [];
  const item = step => h('li', { 'data-key': name + step.timeMs },
    h('div.choices', choice(timeOfDay(step.timeMs), step === chosenStep, () => chosenStep = step)), h('span', step.text));
  return card({ title: 'Replay', aside: h('div.choices', choice('Live', !chosenStep, () => chosenStep = null)) },
    h('ol.journal', { id: 'replay' }, steps.map(item)),
    note(steps.length
      ? `Choose a time to see the group as it was. The page keeps the last ${mostSteps} changes that it has seen.`
      : 'Elections and catch-ups appear here step by step, while this page is open.'));
}
