// The charts of the history that the nodes keep. A view leaves an empty element for each, and drawCharts fills it.
const darkMode = matchMedia('(prefers-color-scheme: dark)');
const chartKinds = {
  operations: { title: 'Operations per second', format: count, series: { readsPerSecond: 'reads', writesPerSecond: 'writes' } },
  latency: { title: 'Latency', format: micros, series: { latencyP99Us: '99th percentile', syncUs: 'disk sync' } },
  refusals: { title: 'Refusals per second', format: count, series: { refusedPerSecond: 'load shedding' } },
  nodes: { title: 'Nodes up', format: count, series: { nodesUp: 'nodes' }, isStepped: true },
  memory: { title: 'Memory', format: bytes, series: { memoryBytes: 'process' }, steps: powersOfTwo() },
  disk: { title: 'Disk space', format: bytes, series: { diskFreeBytes: 'free' }, steps: powersOfTwo() },
};
const decimalSteps = Array.from({ length: 30 }, (_, index) => [1, 2, 5][index % 3] * 10 ** Math.floor(index / 3));
const chartRanges = [[10, '10 min'], [60, '1 h'], [360, '6 h']];
const plots = new Map();
const colour = name => getComputedStyle(document.documentElement).getPropertyValue('--' + name);
let chartMinutes = 60;

function powersOfTwo() {
  return Array.from({ length: 50 }, (_, power) => 2 ** power);
}

function historyPath() {
  if (!views.get(route.name).hasCharts) return null;
  return 'history.json?minutes=' + chartMinutes + (route.name === 'node' ? '&node=' + encodeURIComponent(route.parameters[0]) : '');
}

function chartsCard(names) {
  const past = feeds.history.data;
  const ranges = chartRanges.map(([minutes, label]) => choice(label, minutes === chartMinutes, () => chartMinutes = minutes));
  // Most clusters never refuse anything, and an empty chart would only take room.
  const shown = past?.refusedPerSecond?.some(Boolean) ? [...names, 'refusals'] : names;
  return card({ title: 'History', source: feeds.history, aside: h('div.choices', ranges) },
    past ? h('div.charts', shown.map(name => chartFigure(name, past))) : pending(feeds.history),
    legend([['outage', 'outage'], ['degraded', 'a node was down'], ['mark', 'event']]),
    past?.missing.length > 0 && note(`Without the figures of ${sentenceList(past.missing)}.`));
}

function chartFigure(name, past) {
  const { title, format, series } = chartKinds[name];
  const newest = column => format(past[column].at(-1));
  const entries = Object.entries(series).map(([column, label], index) => ['line' + index, [label, ' ', h('b', newest(column))]]);
  return h('figure', { 'data-key': name },
    h('figcaption', h('h3', title), legend(entries)), h('div', { 'data-chart': name, role: 'img', 'aria-label': title }));
}

function drawCharts() {
  for (const [element, { plot, isDark }] of plots) {
    if (element.isConnected && isDark === darkMode.matches) continue;
    plot.destroy();
    plots.delete(element);
  }
  for (const element of document.querySelectorAll('[data-chart]')) {
    const kind = chartKinds[element.dataset.chart], past = feeds.history.data;
    if (!plots.has(element)) plots.set(element, { plot: createPlot(element, kind), isDark: darkMode.matches });
    const shown = plots.get(element);
    if (shown.plot.width !== element.clientWidth) shown.plot.setSize({ width: element.clientWidth, height: element.clientHeight });
    if (shown.past === past && shown.events === feeds.events.data) continue;
    shown.past = past;
    shown.events = feeds.events.data;
    shown.plot.setData([past.timeMs.map(ms => ms + past.stepMs / 2), ...Object.keys(kind.series).map(column => past[column])]);
  }
}

// The records of a young cluster fill the chart, instead of its last few pixels.
function timeRange() {
  const past = feeds.history.data;
  if (!past) return [0, 1];
  const firstMs = past.timeMs[past.state.findIndex(known => known !== 'unknown')] ?? past.clockMs;
  const lastMs = (past.timeMs.at(-1) ?? past.clockMs) + past.stepMs / 2;
  return [Math.min(firstMs, lastMs - 120000), lastMs];
}

function createPlot(element, kind) {
  const font = '11px ' + getComputedStyle(element).fontFamily, tip = h('div.tip', { hidden: true });
  const axis = { stroke: colour('soft'), font, ticks: { show: false }, grid: { stroke: colour('faint'), width: 1 } };
  const times = (_, ticks) => ticks.map(ms => timeOfDay(ms).slice(0, ticks[1] - ticks[0] < 60000 ? 8 : 5));
  // An idle chart has no scale, so only its zero is labelled.
  const hasScale = plot => plot.data.slice(1).some(values => values.some(Boolean));
  const values = (plot, ticks) => ticks.map(value => value === 0 || hasScale(plot) ? kind.format(value) : '');
  const plot = new uPlot({
    width: element.clientWidth, height: element.clientHeight, ms: 1, padding: [10, 20, 0, 0], legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    scales: { x: { range: timeRange }, y: { range: (_, __, most) => [0, 1.12 * Math.max(1, most)] } },
    axes: [{ ...axis, size: 22, space: 75, values: times }, { ...axis, size: 56, space: 22, values, incrs: kind.steps ?? decimalSteps }],
    series: [{}, ...Object.keys(kind.series).map((_, index) => seriesLook(kind, index))],
    hooks: { drawAxes: [drawTroubles], draw: [drawMarks], setCursor: [self => showTip(self, kind, tip)] },
  }, undefined, element);
  plot.over.append(tip);
  return plot;
}

function seriesLook(kind, index) {
  const stroke = colour(index === 0 ? 'accent' : 'second');
  // A sample between two gaps has no line.
  const lone = (plot, series) => plot.data[series].flatMap((value, at, all) =>
    !isAbsent(value) && isAbsent(all[at - 1]) && isAbsent(all[at + 1]) ? [at] : []);
  return {
    stroke, width: 1.75, points: { show: false, size: 4, fill: stroke, filter: lone },
    paths: kind.isStepped ? uPlot.paths.stepped({ align: 1 }) : uPlot.paths.linear(),
    ...index === 0 ? { fill: stroke + '1c' } : { dash: [5 * devicePixelRatio, 2 * devicePixelRatio] },
  };
}

function drawTroubles(plot) {
  const { ctx, bbox } = plot, past = feeds.history.data, unit = devicePixelRatio, bottom = bbox.top + bbox.height;
  if (!past) return;
  const x = ms => Math.round(Math.min(bbox.left + bbox.width, Math.max(bbox.left, plot.valToPos(ms, 'x', true))));
  ctx.save();
  ctx.fillStyle = colour('warn-back');
  for (const ms of past.timeMs.filter((_, index) => past.state[index] === 'degraded')) {
    ctx.fillRect(x(ms), bbox.top, Math.max(1, x(ms + past.stepMs) - x(ms)), bbox.height);
  }
  ctx.beginPath();
  for (const { fromMs, toMs } of past.outages) ctx.rect(x(fromMs), bbox.top, Math.max(3 * unit, x(toMs) - x(fromMs)), bbox.height);
  ctx.fillStyle = colour('bad-back');
  ctx.fill();
  ctx.clip();
  ctx.beginPath();
  for (let left = bbox.left - bbox.height; left < bbox.left + bbox.width; left += 7 * unit) {
    ctx.moveTo(left, bottom);
    ctx.lineTo(left + bbox.height, bbox.top);
  }
  ctx.setLineDash([]);
  ctx.lineWidth = unit;
  ctx.strokeStyle = colour('bad') + '99';
  ctx.stroke();
  ctx.restore();
}

function drawMarks(plot) {
  const { ctx, bbox } = plot, size = 4 * devicePixelRatio;
  const shown = allEvents().filter(event => event.timeMs >= plot.scales.x.min && event.timeMs <= plot.scales.x.max);
  ctx.save();
  // Errors are drawn last, so that no other mark covers them.
  for (const [level, name] of [['info', 'soft'], ['warning', 'warn'], ['error', 'bad']]) {
    ctx.beginPath();
    for (const event of shown.filter(one => one.level === level)) {
      const x = plot.valToPos(event.timeMs, 'x', true);
      ctx.moveTo(x, bbox.top);
      ctx.lineTo(x - size, bbox.top - 1.7 * size);
      ctx.lineTo(x + size, bbox.top - 1.7 * size);
    }
    ctx.fillStyle = colour(name);
    ctx.fill();
  }
  ctx.restore();
}

function showTip(plot, kind, tip) {
  const { idx: index, left } = plot.cursor, past = feeds.history.data, mostEvents = 4;
  tip.hidden = isAbsent(index) || !past;
  if (tip.hidden) return;
  const trouble = { degraded: 'a node was down', down: 'a group had no leader', off: 'no node ran' }[past.state[index]];
  const near = allEvents().filter(event => Math.abs(plot.valToPos(event.timeMs, 'x') - left) < 6);
  tip.classList.toggle('left', left > plot.over.clientWidth / 2);
  update(tip, [
    h('b', clock(past.timeMs[index]), trouble && ': ' + trouble),
    Object.entries(kind.series).map(([column, label]) => h('div', `${label} ${kind.format(past[column][index])}`)),
    near.slice(0, mostEvents).map(event => h('div.soft', `${timeOfDay(event.timeMs)} ${event.text}`)),
    near.length > mostEvents && h('div.soft', `and ${near.length - mostEvents} more`),
  ]);
}
