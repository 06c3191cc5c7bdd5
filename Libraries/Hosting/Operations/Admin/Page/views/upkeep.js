// The overview's smaller cards: grain states, the autopilot, backups and the archive.
function grainsCard() {
  const { types, omitted, countedMs, problem } = feeds.grains.data ?? {};
  return card({ title: 'Grain states', source: feeds.grains, aside: types?.length > 0 && 'Counted at ' + clock(countedMs) },
    types?.length > 0 && table('grains', types, type => JSON.stringify([type.service, type.prefix, type.type]), [
      ['Type', type => type.type, 'text'],
      ['Service', type => type.service + (type.prefix ? ', prefix ' + type.prefix : ''), 'text'],
      ['Grains', type => exact(type.grains), 'number'],
      ['States', type => exact(type.states), 'number'],
      ['Cleared', type => exact(type.cleared), 'number'],
      ['Size', type => bytes(type.bytes), 'number'],
    ]),
    types?.length === 0 && note('No grain states.'),
    !types && !problem && note('Counting…'),
    omitted > 0 && note(`Not listed: ${plural(omitted, 'smaller type')}.`),
    problem && h('details', h('summary', 'The last count failed'), h('pre', problem)));
}

function autopilotCard(pilot) {
  if (!pilot) return null;
  const lists = [
    ['note', pilot.warnings], [pilot.state === 'on' ? 'next' : 'would', pilot.steps], ['later', pilot.waits],
    ['done', [...pilot.recent].reverse()], ['departed', pilot.departed],
  ];
  const lines = lists.flatMap(([when, texts]) => texts.map(text => ({ when, text })));
  const isIdle = pilot.planner && pilot.steps.length + pilot.waits.length === 0;
  return card({ title: 'Autopilot' },
    note(`It is ${pilot.state}${isIdle ? ', and has nothing to do' : ''}. `, withCode(pilot.detail)),
    lines.length > 0 && table('steps', lines, (_, index) => index, [
      ['When', line => line.when],
      ['Step and reason', line => withCode(line.text), 'text'],
    ]));
}

function backupCard(cluster) {
  const [last] = cluster.nodes.map(node => node.details?.backup).filter(Boolean).sort((one, other) => one.ageMs - other.ageMs);
  if (!last) return null;
  if (!last.file) return card({ title: 'Backups' }, note('No backup yet.'));
  return card({ title: 'Last good backup' },
    facts([['Age', duration(last.ageMs)], ['Keys', exact(last.keys)], ['Size', bytes(last.bytes)], ['Node', linkTo('node', last.node)]]),
    note(h('code', last.file)));
}

function archivePeriods(times) {
  const periods = [];
  for (const { fromMs, toMs } of times.sort((one, other) => one.fromMs - other.fromMs)) {
    const end = periods.at(-1)?.to ?? fromMs;
    if (fromMs > end) periods.push({ from: end, to: fromMs, isGap: true });
    periods.push({ from: Math.max(fromMs, end), to: Math.max(toMs, end) });
  }
  return periods;
}

// These times are in UTC, as the commands of the archive print them.
function showArchive({ times, problem }) {
  if (!times) return;
  const utc = ms => new Date(ms).toISOString().slice(0, 19).replace('T', ' ') + ' UTC';
  const name = ({ from, to }) => utc(from) + ' to ' + utc(to);
  const periods = archivePeriods(times), gaps = periods.filter(period => period.isGap);
  update(byId('times'), periods.map(period => h('i', {
    class: period.isGap && 'outage',
    style: `flex:${period.to - period.from + 1} 1 0`,
    title: (period.isGap ? 'Gap from ' : 'Restorable from ') + name(period),
  })));
  update(byId('restorable'),
    periods.length ? `Restorable from ${name({ from: periods[0].from, to: periods.at(-1).to })}.` : 'No restore point yet.');
  const heading = gaps.length > 5 ? gaps.length + ' gaps; the last five: ' : 'Not restorable: ';
  update(byId('gaps'), [gaps.length > 0 && heading + gaps.slice(-5).map(name).join('; ') + '. ', problem]);
}
