// The two pictures of a group: its replicas with their links, and the ends of their logs.
const logCells = 30;

function groupDiagram(group) {
  const total = group.replicas.length, radius = total === 1 ? 0 : Math.max(88, 19 * total);
  const places = group.replicas.map((replica, index) => {
    const angle = 2 * Math.PI * index / total;
    return { replica, x: radius * Math.sin(angle), y: -radius * Math.cos(angle) };
  });
  const leader = places.find(place => place.replica.node === group.leader);
  const senders = leader ? [leader] : places.filter(place => place.replica.role.endsWith('Candidate'));
  const links = senders.flatMap(from => places.filter(to => to !== from).map(to => diagramLink(group, from, to)));
  const half = Math.max(radius, 88) + 48, top = -radius - 52, height = Math.max(0, ...places.map(place => place.y)) + 54 - top;
  return h('svg.diagram', { viewBox: `${-half} ${top} ${2 * half} ${height}`, role: 'img', 'aria-label': explainGroup(group) },
    links, places.map(diagramReplica));
}

function diagramLink(group, from, to) {
  const length = Math.hypot(to.x - from.x, to.y - from.y), degrees = Math.atan2(to.y - from.y, to.x - from.x) * 180 / Math.PI;
  const isDown = group.leader ? isLinkDown(group, to.replica.node) : !to.replica.raft;
  const cross = `M${length / 2 - 6} -6l12 12m0 -12l-12 12`, arrow = `M${length - 43} -5l7 5l-7 5`;
  return h('g.link', { class: [isDown && 'down', !group.leader && 'vote'], transform: `translate(${from.x} ${from.y}) rotate(${degrees})` },
    h('line', { x1: 36, x2: length - 36 }), h('path', { d: isDown ? cross : arrow }));
}

function diagramReplica({ replica, x, y }) {
  // Generated names, such as those of pods, differ at their ends.
  const name = replica.node.length > 7 ? '…' + replica.node.slice(-6) : replica.node;
  return h('g.member', { 'data-key': replica.node, class: replica.raft ? replica.role : 'silent', transform: `translate(${x} ${y})` },
    h('circle', { r: 30 }),
    h('text.who', { y: replica.raft ? -1 : 5 }, name),
    h('text.term', { y: 14 }, replica.raft && 'term ' + replica.raft.term),
    h('text.role', { y: y < 0 ? -38 : 46 }, replica.raft ? replica.role : replica.state));
}

function entryLook({ raft, logEnd }, index) {
  if (isAbsent(raft?.lastIndex)) return index <= logEnd ? 'matched' : 'unknown';
  if (index <= raft.snapshotIndex) return 'snapshot';
  if (index <= raft.commitIndex) return 'committed';
  return index <= raft.lastIndex ? 'appended' : 'absent';
}

function logFigure(group) {
  const ends = group.replicas.map(replica => replica.logEnd).filter(end => end !== null);
  const last = Math.max(1, ...ends), gap = last - Math.min(last, ...ends);
  // A cell stands for as many entries as it takes to keep the end of the shortest log in view.
  let size = 1;
  while (gap > size * (logCells - 8)) size *= 2;
  const firstCell = Math.max(0, Math.ceil((last / size - logCells + 1) / 5) * 5);
  const indexes = Array.from({ length: logCells }, (_, cell) => (firstCell + cell) * size + 1);
  const row = replica => [
    linkTo('node', replica.node),
    h('div.entries', indexes.map(index => h('i.entry', { class: entryLook(replica, index), title: 'Index ' + exact(index) }))),
    h('span.soft', logPosition(replica, last)),
  ];
  return h('figure',
    h('figcaption', h('h3', 'Logs'), h('span.soft', 'a cell is ' + plural(size, 'entry', 'entries'))),
    h('div.logs', group.replicas.map(row),
      h('span'), h('div.scale', indexes.filter((_, cell) => cell % 10 === 0).map(index => h('span', exact(index))))),
    legend([
      ['entry snapshot', 'in the snapshot'], ['entry committed', 'committed'], ['entry appended', 'not known as committed'],
      ['entry matched', 'last known'],
    ]));
}

function logPosition(replica, last) {
  const end = replica.logEnd;
  if (replica.loadsSnapshot && replica.raft) return 'snapshot: ' + bytes(replica.snapshotBytes);
  if (end === null) return 'unknown';
  return end < last ? exact(last - end) + ' behind' : 'ends at ' + exact(end);
}
