'use strict';
/* include uPlot.iife.min.js */
/* include dom.js */
/* include format.js */
/* include parts.js */
/* include feed.js */
/* include verdict.js */
/* include charts.js */
/* include events.js */
/* include failures.js */
/* include nodes.js */
/* include shards.js */
/* include groups.js */
/* include raft-figures.js */
/* include raft-steps.js */
/* include jobs.js */
/* include timeline.js */
/* include upkeep.js */

// The fragment selects the view, as in #/group/g1. So each view has a URL below any path, and needs no route on the server.
const views = new Map([
  ['', { tab: '', draw: overview, hasCharts: true }],
  ['events', { tab: 'events', draw: eventsView, hasCharts: true }],
  ['node', { tab: '', draw: nodeView, hasCharts: true }],
  ['shards', { tab: 'shards', draw: shardsView, pauseMs: 300 }],
  ['group', { tab: 'group', draw: groupView, pauseMs: 300 }],
  ['jobs', { tab: 'jobs', draw: jobsView }],
  ['job', { tab: 'jobs', draw: jobView }],
]);
const tabs = [['', 'Overview'], ['events', 'Events'], ['shards', 'Shards'], ['group', 'Raft'], ['jobs', 'Jobs']];
let route = readRoute();

const feeds = {
  status: new Feed({ path: () => 'status.json', pauseMs: () => views.get(route.name).pauseMs ?? 1000, onData: onStatus,
    runsHidden: true }),
  events: new Feed({ path: () => 'events.json?limit=500', pauseMs: () => 2000 }),
  history: new Feed({ path: historyPath, pauseMs: () => 5000 }),
  job: new Feed({ path: jobPath, pauseMs: () => feeds.job.data?.job.endedMs ? 60000 : 1000 }),
  grains: new Feed({ path: () => route.name ? null : 'grains.json', pauseMs: () => 2000 }),
  streams: new Feed({ path: () => 'streams.json', pauseMs: () => 5000, timeoutMs: 60000 }),
  // Each request lists the archive, which costs money in a cloud.
  archive: new Feed({ path: () => 'archive.json', pauseMs: () => 30000, timeoutMs: 60000, onData: showArchive }),
  links: new Feed({ path: () => 'links.json', pauseMs: () => 60000 }),
};

function readRoute() {
  const [, name = '', ...rest] = location.hash.split('/');
  try {
    return { name: views.has(name) ? name : '', parameters: rest.map(decodeURIComponent) };
  } catch {
    return { name: '', parameters: [] };
  }
}

// In a rolling upgrade, a load balancer may pass a request to a process of version 0.8, whose status has fewer members.
function completeEarlierStatus(cluster) {
  const isDown = cluster.alarms.some(alarm => alarm.kind === 'no-leader');
  cluster.verdict ??= { level: isDown ? 'down' : 'ok', text: 'The store is down', mayFail: null, causes: cluster.alarms };
  cluster.shardMap ??= [];
  for (const group of cluster.groups.filter(one => !one.downLinks)) {
    group.downLinks = [];
    for (const replica of group.replicas) {
      replica.raft = replica.state === 'Running' ? { term: group.term, leader: group.leader } : null;
    }
  }
}

function onStatus(cluster) {
  completeEarlierStatus(cluster);
  measureRates(cluster);
  recordSteps(cluster);
  rememberJobs(cluster);
}

function overview(cluster) {
  return [
    h('div.split', chartsCard(['operations', 'latency']), recentEventsCard(() => true)),
    failuresCard(5), nodesCard(cluster), shardMapCard(cluster), groupsCard(cluster),
    !cluster.omitsJobs && jobsCard(cluster, 5), grainsCard(), autopilotCard(cluster.autopilot), backupCard(cluster),
  ];
}

function render() {
  const cluster = feeds.status.data, view = views.get(route.name), verdict = judge(cluster);
  const shownTabs = tabs.filter(([name]) => name !== 'jobs' || !cluster?.omitsJobs);
  update(byId('tabs'), shownTabs.map(([name, title]) => h('a', { href: urlOf(name), 'aria-current': String(name === view.tab) }, title)));
  update(byId('links'), feeds.links.data?.map(link => h('a', { href: link.url }, link.title)));
  update(byId('verdict'), verdictCard(cluster, verdict));
  document.title = [verdict.title, cluster?.cluster, 'Quorleans'].filter(Boolean).join(' · ');
  byId('archive').hidden = route.name !== '' || !feeds.archive.data?.times;
  byId('archive').classList.toggle('stale', feeds.archive.isStale);
  if (!cluster) return;
  byId('data').classList.toggle('stale', feeds.status.isStale);
  update(byId('view'), view.draw(cluster, ...route.parameters));
  drawCharts();
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
  update(byId('asked'), `As ${cluster.node || 'this process'} saw it at ${clock(cluster.clockMs)}. Times are in the zone ${zone}.`);
}

function tick() {
  for (const feed of Object.values(feeds)) feed.poll();
  render();
}

addEventListener('hashchange', () => {
  route = readRoute();
  chosenStep = null;
  tick();
  scrollTo(0, 0);
});
addEventListener('resize', drawCharts);
document.addEventListener('visibilitychange', tick);
darkMode.addEventListener('change', drawCharts);
byId('skip').onclick = () => byId('content').focus();
// Ages go on while no response arrives.
setInterval(() => feeds.status.isStale && render(), 1000);
tick();
