// The list of MapReduce jobs, and the view of one.
const jobPath = () => route.name === 'job' ? 'job.json?id=' + encodeURIComponent(route.parameters[0]) : null;
const jobState = job => state({ Done: 'good', Failed: 'bad' }[job.phase] ?? 'idle', job.phase);
const jobName = job => job.title ?? job.spec.application;
const jobErrors = job => [job.error, ...job.failures].filter(Boolean);
const jobsInStatus = 20;
let knownJobs = null;

function rememberJobs({ jobs, clockMs }) {
  if (jobs) knownJobs = { jobs, clockMs };
}

function jobProgress(job) {
  const mapped = job.inputBytes ? Math.min(1, job.mappedBytes / job.inputBytes) : job.mapsDone / job.maps;
  const label = `${job.mapsDone} of ${plural(job.maps, 'map')}, ${job.reducesDone} of ${plural(job.reduces, 'reduce')}`;
  return meter(job.phase === 'Done' ? 1 : (mapped + job.reduced) / 2, label);
}

function foldedErrors(job) {
  const texts = jobErrors(job);
  return texts.length ? h('details', h('summary', plural(texts.length, 'error')), h('pre', [...new Set(texts)].join('\n'))) : 'none';
}

function jobsCard(cluster, most) {
  const jobs = knownJobs?.jobs ?? [];
  const source = { isStale: !cluster.jobs && jobs.length > 0, ageMs: cluster.clockMs - knownJobs?.clockMs };
  return card({ title: 'MapReduce jobs', source, aside: jobs.length > most && h('a', { href: urlOf('jobs') }, 'More jobs') },
    jobs.length > 0 && table('jobs', jobs.slice(0, most), job => job.spec.id, [
      ['Job', job => linkTo('job', job.spec.id), 'text'],
      ['Application', jobName, 'text'],
      ['State', jobState],
      ['Progress', jobProgress, 'double'],
      ['Time', job => duration(job.milliseconds), 'number'],
      ['Failed attempts', job => exact(job.retries), 'number'],
      ['Errors', foldedErrors, 'text errors'],
    ]),
    cluster.jobs ? jobs.length === 0 && note('No job yet.') : note('The coordinator of jobs does not answer.'));
}

function jobsView(cluster) {
  if (cluster.omitsJobs) return card({ title: 'MapReduce jobs' }, note('This process runs no jobs.'));
  const mayHaveMore = cluster.jobs?.length >= jobsInStatus;
  return [jobsCard(cluster, Infinity), mayHaveMore && note(h('code', 'quorleans mr list --limit 1000'), ' lists older jobs.')];
}

// A task also runs again if its finished output is lost, or as a backup. The job's retries count neither.
const countRepeatedTasks = ({ attempts }) => [...groupBy(attempts, attempt => attempt.task).values()].filter(all => all.length > 1).length;

function countersCard({ counters }) {
  return counters.length > 0 && card({ title: 'Counters', source: feeds.job },
    table('counters', counters, counter => counter.key, [
      ['Counter', counter => counter.key.startsWith('warning:') ? state('warn', counter.key) : counter.key, 'text'],
      ['Value', counter => exact(counter.value), 'number'],
    ]));
}

function jobView(cluster, id = '') {
  const title = 'Job ' + id, details = feeds.job.data;
  const job = details?.job ?? cluster.jobs?.find(one => one.spec.id === id);
  if (!job) return card({ title }, feeds.job.failure === 'missing' ? note('There is no such job.') : pending(feeds.job));
  const browser = feeds.links.data?.find(link => link.title === 'Browser');
  const inBrowser = text => browser && h('a', { href: `${browser.url}?view=job&id=${encodeURIComponent(id)}` }, text);
  const logs = () => inBrowser('in the browser') ?? h('code', 'quorleans mr logs ' + id);
  return [
    card({ title, source: feeds.job, aside: inBrowser('Attempts and logs') },
      facts([
        ['Application', jobName(job)], ['State', jobState(job)], ['Step', `${job.step + 1} of ${job.steps}`],
        ['Progress', jobProgress(job)], ['Time', duration(job.milliseconds)], ['Input', bytes(job.inputBytes)],
        ['Records', exact(job.records)], ['Output', bytes(job.outputBytes)],
        details?.timeline ? ['Repeated tasks', exact(countRepeatedTasks(details.timeline))] : ['Failed attempts', exact(job.retries)],
      ]),
      job.error && h('pre.bad', job.error)),
    card({ title: 'Tasks by node', source: feeds.job }, details ? timelineFigure(details) : pending(feeds.job)),
    details?.timeline && repeatedTasksCard(details.timeline.attempts, logs),
    countersCard(job),
  ];
}
