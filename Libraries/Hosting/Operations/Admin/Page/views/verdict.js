// Is it working, and how many nodes may still fail? The server judges; the page adds only its own connection and the streams.
function judge(cluster) {
  const { failure, isStale } = feeds.status;
  if (failure === 'signed-out') return { tone: 'idle', title: 'Reload the page to sign in again' };
  if (failure || isStale) return { tone: 'idle', title: 'This node does not answer' };
  if (!cluster) return { tone: 'idle', title: 'Loading…' };
  const causes = [...cluster.verdict.causes, ...feeds.streams.data ?? []];
  // The text before the cause tells whether the store is down, partly down, or only out of this process's reach.
  if (cluster.verdict.level === 'down') return { tone: 'bad', title: cluster.verdict.text.split(':')[0], causes };
  if (causes.some(cause => cause.isSerious)) return { tone: 'bad', title: 'Serves, with serious alarms', causes };
  if (causes.length > 0) return { tone: 'warn', title: 'Serves, with warnings', causes };
  return { tone: 'good', title: feeds.streams.data ? 'All is well' : 'The store works', causes };
}

function verdictCard(cluster, { tone, title, causes }) {
  const detail = causes ? toleranceOf(cluster) : cluster && lastContact(cluster);
  return h('section.verdict', { class: [tone, route.name && 'brief'] },
    h('div.headline',
      h('span.emblem', { 'aria-hidden': 'true' }, { good: '✓', warn: '!', bad: '✕', idle: '?' }[tone]),
      h('div', h('h1', { id: 'summary', 'aria-live': 'polite' }, title), h('p', { id: 'tolerance' }, detail)),
      causes && !route.name && keyFigures(cluster)),
    h('ul', { id: 'alarms', 'aria-label': 'Alarms', hidden: !causes?.length }, causes?.map(causeItem)));
}

function toleranceOf(cluster) {
  const { level, mayFail } = cluster.verdict;
  if (level === 'down') return cluster.groups.length > 0 && 'Requests to a group without a leader wait, and then fail.';
  if (mayFail === null) return null;
  const outage = ['', 'events'].includes(route.name) && feeds.history.data?.outages.at(-1);
  return [
    mayFail === 0 ? 'The next node failure can cause an outage.' : plural(mayFail, 'node') + ' may fail.',
    outage && [' ', h('a', { href: urlOf('events') }, `An outage ended at about ${clock(outage.toMs).slice(0, -3)}.`)],
  ];
}

function keyFigures(cluster) {
  const share = (items, test) => items.length ? `${items.filter(test).length} of ${items.length}` : dash;
  const total = name => cluster.shardMap.length ? sum(cluster.shardMap.map(shard => shard[name])) : null;
  return facts([
    ['Cluster', cluster.cluster ?? 'embedded'],
    ['Nodes up', share(cluster.nodes, isUp)],
    ['Groups with a leader', share(cluster.groups, group => group.leader)],
    ['Keys', count(total('keys'))],
    ['Data', bytes(total('bytes'))],
  ]);
}

function lastContact(cluster) {
  const others = cluster.nodes.filter(node => node.name !== cluster.node && pageOf(node));
  const outlook = cluster.verdict.level === 'down' ? 'Its last answer reported an outage.' : 'The store may still work.';
  return [
    `The grey figures are ${duration(feeds.status.ageMs)} old. ${outlook} `,
    others.length ? 'Ask another node:' : 'Open this page in another process, if there is one.',
    others.map(node => [' ', h('a.pill', { href: pageOf(node) + location.hash }, node.name)]),
  ];
}

// The server writes times in UTC, and omits today's date.
function withLocalTimes(text) {
  const today = new Date(feeds.status.data.clockMs).toISOString().slice(0, 10);
  return text.replace(/(?:(\d{4}-\d\d-\d\d) )?(\d\d:\d\d:\d\d) UTC/g, (_, day, time) => clock(Date.parse(`${day ?? today}T${time}Z`)));
}

function causeItem(cause) {
  const text = cause.sinceMs ? withLocalTimes(cause.text) : cause.text;
  const effects = cause.effects?.map(effect => h('li', h('code', effect.kind), ' ', withCode(effect.text))) ?? [];
  return h('li', { 'data-key': cause.kind },
    h('p', state(cause.isSerious ? 'bad' : 'warn', withCode(text)), ' ', withCode(cause.action)),
    effects.length > 0 && h('details', h('summary', plural(effects.length, 'effect')), h('ul', effects)));
}
