// Where is the data? Each group has a row of cells, one for each of its shards.
const hueOf = group => '--hue:' + [217, 168, 268, 195, 310, 110][(parseInt(group?.slice(1)) - 1) % 6 || 0];
const groupLink = name => name ? linkTo('group', name) : 'none';
const shardOrders = {
  Number: shard => shard.shard,
  Size: shard => -shard.bytes,
  Load: shard => -shard.opsPerSecond,
};
let shardOrder = 'Number';

function shardCell(shard, largest, move) {
  const title = `Shard ${shard.shard}: ${plural(shard.keys, 'key')}, ${bytes(shard.bytes)}, ${count(shard.opsPerSecond)} operations/s`;
  const looks = [shard.isHot && 'hot', move && 'leaving', move?.begun && 'moving'];
  return h('span.shard', { 'data-key': shard.shard, class: looks, title, style: '--fill:' + percent(shard.bytes / largest) },
    shard.shard, move && h('small', '→' + move.to));
}

function shardRow(cluster, name, largest) {
  const shards = cluster.shardMap.filter(shard => shard.group === name);
  const total = figure => sum(shards.map(shard => shard[figure]));
  const moves = new Map(cluster.moves.map(move => [move.shard, move]));
  const arriving = cluster.moves.filter(move => move.to === name);
  const isServed = cluster.groups.some(group => group.name === name && group.leader);
  const figures = `${bytes(total('bytes'))} · ${exact(total('opsPerSecond'))} ops/s`;
  return h('div.shelf', { 'data-key': name, style: hueOf(name), class: !isServed && 'unserved' },
    h('div', groupLink(name), ' ', plural(shards.length, 'shard'), h('div.soft', isServed ? figures : state('bad', 'no leader'))),
    h('div.cells',
      shards.map(shard => shardCell(shard, largest, moves.get(shard.shard))),
      arriving.map(move => h('span.shard.arriving', { title: `Shard ${move.shard} will come from ${move.from}` }, move.shard))));
}

function shardSummary({ shards, moves, shardMap }) {
  const staleMap = shardMap.length ? ' This is its last known map.' : '';
  if (shards === 0) return 'The shard controller does not answer, so it is unknown which shards are moving.' + staleMap;
  return `${plural(shards, 'shard')}, ${moves.length || 'none'} on ${moves.length > 1 ? 'their' : 'its'} way to another group`;
}

function shardMapCard(cluster) {
  const owners = new Set([...cluster.shardMap.map(shard => shard.group), ...cluster.moves.map(move => move.to)]);
  const largest = Math.max(0, ...cluster.shardMap.map(shard => shard.bytes ?? 0));
  const hot = cluster.shardMap.filter(shard => shard.isHot).map(shard => `shard ${shard.shard} with ${exact(shard.opsPerSecond)} ops/s`);
  return card({ title: 'Shards', aside: h('span', { id: 'shards' }, shardSummary(cluster)) },
    [...owners].sort((one, other) => byName(one ?? '', other ?? '')).map(name => shardRow(cluster, name, largest)),
    legend([
      ['shard', largest ? `size; a full cell is ${bytes(largest)}` : 'size'], ['shard leaving', 'moves'],
      ['shard hot', hot.length ? 'hot: ' + sentenceList(hot) : 'hot'],
    ]));
}

function shardsView(cluster) {
  const orders = Object.keys(shardOrders).map(name => choice(name, name === shardOrder, () => shardOrder = name));
  const rank = shardOrders[shardOrder];
  return [
    shardMapCard(cluster),
    cluster.moves.length > 0 && card({ title: 'Moves' }, table('moves', cluster.moves, move => move.shard, [
      ['Shard', move => move.shard],
      ['From', move => groupLink(move.from)],
      ['To', move => groupLink(move.to)],
      ['State', move => move.begun ? 'moving' : 'waits'],
    ])),
    card({ title: 'All shards', aside: ['Sort by', h('div.choices', orders)] },
      table('shard-list', [...cluster.shardMap].sort((one, other) => rank(one) - rank(other)), shard => shard.shard, [
        ['Shard', shard => shard.shard],
        ['Group', shard => groupLink(shard.group)],
        ['Keys', shard => exact(shard.keys), 'number'],
        ['Size', shard => bytes(shard.bytes), 'number'],
        ['Operations/s', shard => [shard.isHot && state('warn', 'hot '), count(shard.opsPerSecond)], 'number'],
      ])),
  ];
}
