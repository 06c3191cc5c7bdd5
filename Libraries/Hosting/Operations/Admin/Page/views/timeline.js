// A job's attempts on a timeline, with a lane for each node.
const attemptStates = {
  Running: { tone: 'idle', text: 'Running' },
  Done: { tone: 'good', text: 'Done' },
  Failed: { tone: 'bad', text: 'Failed', sign: '✕ ' },
  Lost: { tone: 'warn', text: 'Lost', sign: '? ', reason: 'Its node stopped reporting it.' },
  OutputLost: { tone: 'warn', text: 'Output lost', sign: '? ', reason: 'It succeeded, but its output became unavailable.' },
  Stopped: { tone: 'idle', text: 'Stopped', reason: 'Another attempt was faster, or the job ended.' },
};
const endOf = attempt => attempt.startMs + attempt.milliseconds;

// Puts attempts that ran at the same time on different tracks.
function packTracks(attempts) {
  const tracks = [];
  for (const attempt of attempts) {
    const free = tracks.find(track => endOf(track.at(-1)) <= attempt.startMs);
    if (free) free.push(attempt);
    else tracks.push([attempt]);
  }
  return tracks;
}

function attemptBar(attempt, totalMs, isRepeat) {
  const { text, sign } = attemptStates[attempt.state];
  return h('span.attempt', {
    class: [attempt.kind, attempt.state],
    style: `left:${percent(attempt.startMs / totalMs)};width:${percent(attempt.milliseconds / totalMs)}`,
    title: `${attempt.task}/${attempt.attempt}: ${text}, ${duration(attempt.milliseconds)}\n${attempt.error ?? ''}`.trim(),
  }, sign ?? (isRepeat && '↻ '), h('span', attempt.task));
}

function timelineFigure({ job, timeline }) {
  if (!timeline) return note('A coordinator before version 0.9 records no attempts.');
  const { attempts, omitted } = timeline, ticks = 5;
  if (attempts.length === 0) return note('No task has begun.');
  const lengthMs = Math.max(job.milliseconds, ...attempts.map(endOf), ticks);
  const unitMs = 10 ** Math.floor(Math.log10(lengthMs / ticks)) / 2, tickMs = Math.ceil(lengthMs / ticks / unitMs) * unitMs;
  const ofNode = groupBy(attempts, attempt => attempt.node), ofTask = groupBy(attempts, attempt => attempt.task);
  const bar = attempt => attemptBar(attempt, ticks * tickMs, ofTask.get(attempt.task)[0] !== attempt);
  const lane = node => [
    linkTo('node', node), h('div.lane', { 'data-key': node }, packTracks(ofNode.get(node)).map(track => h('div', track.map(bar)))),
  ];
  return [
    h('div.lanes', { id: 'timeline' }, [...ofNode.keys()].sort(byName).map(lane),
      h('span'), h('div.scale', Array.from({ length: ticks }, (_, index) => h('span', index && micros(1000 * index * tickMs))))),
    legend([
      ['attempt Plan', 'plan'], ['attempt Map', 'map'], ['attempt Reduce', 'reduce'], ['attempt Map Running', 'running'],
      ['attempt Failed', '✕ failed'], ['attempt Lost', '? lost'], ['attempt Stopped', 'stopped'], ['attempt Map', '↻ repeated'],
    ]),
    omitted > 0 && note(`Not recorded: ${plural(omitted, 'shorter attempt')}.`),
    job.generation > 1 && note('The coordinator has changed during the job. Attempts that were lost before that are unknown.'),
  ];
}

// An application's status page gets no errors, so logs() tells where they are.
function repeatedTasksCard(attempts, logs) {
  const isUnusual = all => all.length > 1 || attemptStates[all[0].state].sign;
  const rows = [...groupBy(attempts, attempt => attempt.task).values()].filter(isUnusual).flat();
  const reasonOf = attempt => {
    if (attempt.state !== 'Failed') return attemptStates[attempt.state].reason;
    return attempt.error ? h('pre', attempt.error) : logs();
  };
  return rows.length > 0 && card({ title: 'Failed and repeated tasks', source: feeds.job },
    table('attempts', rows, attempt => attempt.task + '/' + attempt.attempt, [
      ['Task', attempt => attempt.task],
      ['Attempt', attempt => attempt.attempt + (attempt.isBackup ? ', backup' : '')],
      ['Node', attempt => linkTo('node', attempt.node)],
      ['State', attempt => state(attemptStates[attempt.state].tone, attemptStates[attempt.state].text)],
      ['Start', attempt => duration(attempt.startMs), 'number'],
      ['Time', attempt => duration(attempt.milliseconds), 'number'],
      ['Error', reasonOf, 'text wide'],
    ]));
}
