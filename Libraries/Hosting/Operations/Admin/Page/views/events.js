// The cluster's events, newest first.
const allEvents = () => feeds.events.data?.events ?? [];
const toneOfEvent = event => ({ error: 'bad', warning: 'warn' })[event.level] ?? 'idle';
const eventFilters = {
  All: () => true,
  Problems: event => event.level !== 'info',
  Leaders: event => event.kind.endsWith('leader'),
  Nodes: event => event.kind.startsWith('node-'),
  Shards: event => event.kind === 'shard-move',
};
let eventFilter = 'All';

// Turns the names of the event's node and group into links.
function eventText(event) {
  return event.text.split(/([\w-]+)/).map(word => {
    if (word === event.node) return linkTo('node', word);
    return word === event.group ? linkTo('group', word) : word;
  });
}

function missingEvents() {
  const missing = feeds.events.data?.missing ?? [];
  return missing.length > 0 && note(`Without the events that only ${sentenceList(missing)} recorded.`);
}

// One join moves dozens of shards, which would push all other events off the card. So moves without a long pause become one entry.
function foldMoves(events, waiting) {
  const longestPauseMs = 10 * 60 * 1000;
  const runs = [];
  for (const move of events.filter(eventFilters.Shards)) {
    if (runs.length === 0 || move.timeMs - runs.at(-1).at(-1).timeMs > longestPauseMs) runs.push([]);
    runs.at(-1).push(move);
  }

  const entries = runs.map(run => {
    const total = run.length + (run === runs.at(-1) ? waiting : 0);
    const groups = [...new Set(run.map(move => move.group))];
    const target = groups.length > 3 ? plural(groups.length, 'group') : sentenceList(groups);
    const moved = total > run.length ? `${run.length} of ${total}` : total;
    return total === 1 ? run[0] : { ...run.at(-1), id: run[0].id, text: `${moved} shards have moved to ${target}.` };
  });
  return [...events.filter(event => !eventFilters.Shards(event)), ...entries].sort((one, other) => one.timeMs - other.timeMs);
}

function recentEventsCard(isRelevant, most = 7) {
  const waiting = feeds.status.data.moves.filter(move => isRelevant({ group: move.to })).length;
  const events = foldMoves(allEvents().filter(isRelevant), waiting).slice(-most).reverse();
  const items = events.map(event =>
    h('li', { 'data-key': event.id }, h('time', state(toneOfEvent(event), clock(event.timeMs))), h('span', eventText(event))));
  return card({ title: 'Latest events', source: feeds.events, aside: h('a', { href: urlOf('events') }, 'All events') },
    h('ol.journal', items), items.length === 0 && (feeds.events.data ? note('None.') : pending(feeds.events)), missingEvents());
}

function eventsView() {
  const filters = Object.keys(eventFilters).map(name => choice(name, name === eventFilter, () => eventFilter = name));
  const omitted = feeds.events.data?.omitted;
  const list = table('events', allEvents().filter(eventFilters[eventFilter]).reverse(), event => event.id, [
    ['Time', event => clock(event.timeMs)],
    ['Kind', event => state(toneOfEvent(event), event.kind)],
    ['Event', eventText, 'text'],
    ['Seen by', event => event.seenBy.length > 3 ? plural(event.seenBy.length, 'node') : event.seenBy.join(', '), 'soft'],
  ]);
  return [
    chartsCard(['operations', 'nodes']),
    failuresCard(Infinity),
    card({ title: 'Events', source: feeds.events, aside: h('div.choices', filters) },
      feeds.events.data ? list : pending(feeds.events), missingEvents(),
      omitted > 0 && note(h('code', 'quorleans events'), ` can list ${plural(omitted, 'older event')}.`)),
  ];
}
