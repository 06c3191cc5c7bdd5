// What failed, when, and for how long. An event that ends a failure has its duration; current failures come from the status.
const nodeFailure = (node, fromMs, toMs) => ({ key: 'node ' + node, tone: 'warn', view: 'node', names: [node], fromMs, toMs });
const groupFailure = (group, fromMs, toMs) => ({ key: 'leader', tone: 'bad', view: 'group', names: [group], fromMs, toMs });

// These alarms only repeat that a node was down, or that a group had no leader.
const derivedAlarms = ['no-controller', 'no-spare-vote'];
const startOf = event => event.timeMs - event.durationMs;

// After a crash, a node knows only the time of its last sample. A peer that saw it go knows the exact time.
function isSeenByPeer(start) {
  const samplePeriodMs = 10000;
  return allEvents().some(event => event.kind === 'node-up' && event.node === start.node
    && event.timeMs >= start.timeMs && startOf(event) <= Math.min(start.timeMs, startOf(start) + samplePeriodMs));
}

function endedFailures() {
  return allEvents().filter(event => event.durationMs > 0).flatMap(event => {
    const { alarm, group, node, timeMs: toMs } = event, fromMs = startOf(event);
    if (derivedAlarms.includes(alarm) || (event.kind === 'node-start' && isSeenByPeer(event))) return [];
    if (alarm) return { key: `${alarm} ${node}`, tone: 'warn', alarm, names: [node], fromMs, toMs };
    // A shorter time is a planned transfer or a quick election, which the list of events shows.
    if (group) return event.durationMs >= 1000 ? groupFailure(group, fromMs, toMs) : [];
    return node ? nodeFailure(node, fromMs, toMs) : [];
  });
}

function currentFailures(cluster) {
  const lastOf = group => allEvents().findLast(event => event.group === group.name && event.kind.endsWith('leader'));
  const losses = cluster.groups.filter(group => !group.leader).map(lastOf).filter(event => event?.kind === 'no-leader');
  return [
    ...cluster.nodes.filter(node => !isUp(node) && node.downSinceMs).map(node => nodeFailure(node.name, node.downSinceMs, Infinity)),
    ...losses.map(event => groupFailure(event.group, event.timeMs, Infinity)),
  ];
}

// A node and its peers each report its absence, and several groups lose their leader at once. Each becomes one row.
function mergeOverlapping(failures) {
  const merged = [];
  for (const failure of failures.sort((one, other) => one.fromMs - other.fromMs)) {
    const same = merged.findLast(earlier => earlier.key === failure.key && failure.fromMs <= earlier.toMs);
    if (!same) {
      merged.push(failure);
      continue;
    }
    same.toMs = Math.max(same.toMs, failure.toMs);
    same.names = [...new Set([...same.names, ...failure.names])].sort(byName);
  }
  return merged;
}

function describeFailure({ view, names, alarm, toMs }) {
  const links = names.filter(Boolean).map((name, index) => [index > 0 && ', ', linkTo(view ?? 'node', name)]);
  if (view === 'node') return [links, toMs === Infinity ? ' is down' : ' was down'];
  return view === 'group' ? ['No leader in ', links] : ['Alarm ', alarm, links.length > 0 && ' on ', links];
}

// The failures are sorted newest first. If not all fit, current ones stay, then past outages, and then past alarms.
function mostImportant(failures, most) {
  const rank = failure => failure.toMs === Infinity ? 0 : failure.alarm ? 2 : 1;
  const chosen = [...failures].sort((one, other) => rank(one) - rank(other)).slice(0, most);
  return failures.filter(failure => chosen.includes(failure));
}

function failuresCard(most) {
  const cluster = feeds.status.data, nowMs = cluster.clockMs;
  const sinceMs = most === Infinity ? 0 : nowMs - chartMinutes * 60000;
  const all = mergeOverlapping([...endedFailures(), ...currentFailures(cluster)]).filter(failure => failure.toMs > sinceMs).reverse();
  if (all.length === 0) return null;
  const shown = mostImportant(all, most), firstMs = shown.at(-1).fromMs;
  const lengthOf = failure => Math.min(failure.toMs, nowMs) - failure.fromMs;
  const spanMs = Math.max(...shown.map(failure => failure.fromMs + lengthOf(failure))) - firstMs;
  const place = failure => `left:${percent((failure.fromMs - firstMs) / spanMs)};width:${percent(lengthOf(failure) / spanMs)}`;
  const aside = all.length > most && h('a', { href: urlOf('events') }, plural(all.length - most, 'more failure'));
  return card({ title: 'Failures', source: feeds.events, aside },
    table('failures', shown, failure => failure.key + failure.fromMs, [
      ['Failure', failure => state(failure.tone, describeFailure(failure)), 'text'],
      ['From', failure => clock(failure.fromMs)],
      ['Until', failure => failure.toMs === Infinity ? 'now' : clock(failure.toMs)],
      ['Duration', failure => duration(lengthOf(failure)), 'number'],
      ['Sequence', failure => h('div.period', h('i', { class: failure.tone, style: place(failure) })), 'wide'],
    ]));
}
