// The table of nodes, and the view of one.
const isUp = node => node.state === 'Running';
const pageOf = node => /^https?:\/\//.test(node.address) ? node.address : null;
const nodeState = node => state(isUp(node) ? 'good' : 'bad', node.state);
const versionOf = node => node.details?.version.split('+')[0];
const earlierNodes = new Map();

// Adds each node's rates, from the difference between its last two reports.
function measureRates(cluster) {
  for (const node of cluster.nodes) {
    const earlier = earlierNodes.get(node.name);
    const seconds = (node.details?.upMs - earlier?.details?.upMs) / 1000;
    const rate = name => Math.max(0, node.details[name] - earlier.details[name]) / seconds;
    // A restarted node counts from 0 again.
    if (seconds > 0) node.rates = { reads: rate('reads'), writes: rate('writes') };
    earlierNodes.set(node.name, node);
  }
}

function diskSpace({ details }) {
  if (!(details?.diskBytes > 0)) return null;
  const used = 1 - details.diskFreeBytes / details.diskBytes;
  return meter(used, `${bytes(details.diskFreeBytes)} free of ${bytes(details.diskBytes)}`, used > .9 && 'bad');
}

function nodesCard(cluster) {
  return card({ title: 'Nodes' }, table('nodes', cluster.nodes, node => node.name, [
    ['Node', node => linkTo('node', node.name)],
    ['State', nodeState],
    ['Machine', node => [node.details?.machine ?? dash, node.details?.zone && ` (${node.details.zone})`]],
    ['Version', versionOf],
    ['Uptime', node => duration(node.details?.upMs), 'number'],
    ['Reads/s', node => exact(node.rates?.reads), 'number'],
    ['Writes/s', node => exact(node.rates?.writes), 'number'],
    ['p99', node => micros(node.details?.latencyP99Us || null), 'number'],
    ['Disk sync', node => micros(node.details?.syncUs || null), 'number'],
    ['Memory', node => bytes(node.details?.memoryBytes), 'number'],
    ['Disk space', diskSpace, 'double'],
  ]));
}

function nodeFacts(node) {
  const { details } = node;
  if (!details) return facts([['State', nodeState(node)], ['Since', orDash(clock)(node.downSinceMs)]]);
  const { dataBytes, dataLimitBytes } = details;
  return facts([
    ['State', nodeState(node)],
    ['Version', versionOf(node)],
    ['Uptime', duration(details.upMs)],
    ['Machine', details.machine],
    ['Zone', details.zone],
    ['Memory', bytes(details.memoryBytes)],
    ['Data in memory', dataLimitBytes ? meter(dataBytes / dataLimitBytes, `${bytes(dataBytes)} of ${bytes(dataLimitBytes)}`) : null],
    ['Disk space', diskSpace(node)],
  ]);
}

function nodeView(cluster, name = '') {
  const node = cluster.nodes.find(one => one.name === name), title = 'Node ' + name;
  const events = recentEventsCard(event => event.node === name);
  if (!node) return [card({ title }, note('The cluster has no such node.')), events];
  const replicas = cluster.groups.flatMap(replicasOf).filter(replica => replica.node === name);
  return [
    card({ title, aside: pageOf(node) && h('a', { href: pageOf(node) }, `The cluster as ${name} sees it`) },
      nodeFacts(node), node.detail && note(node.detail), node.details && note('Data directory: ', h('code', node.details.dataDirectory))),
    chartsCard(['operations', 'latency', 'memory', 'disk']),
    card({ title: 'Replicas' }, replicaTable(replicas, ['Group', replica => linkTo('group', replica.group.name)])),
    events,
  ];
}
