// The elements that all views share.
const urlOf = (...parts) => '#/' + parts.map(encodeURIComponent).join('/');
const linkTo = (view, name) => h('a.name', { href: urlOf(view, name) }, name);
const note = (...content) => h('p.note', content);

// The server's texts have commands between backticks.
const withCode = text => text?.split(/`([^`]+)`/).map((part, index) => index % 2 ? h('code', part) : part);

// Each tone (good, warn, bad, idle) has a shape as well as a colour.
const state = (tone, text) => h('span.state', { class: tone }, text);
const legend = entries => h('div.legend', entries.map(([look, text]) => h('span', h('i', { class: look }), text)));
const facts = entries => h('dl.facts', entries.map(([title, value]) => h('div', h('dt', title), h('dd', value ?? dash))));
const meter = (share, label, tone) => h('span.meter', { class: tone }, label, h('span', h('i', { style: 'width:' + percent(share) })));

// A card is grey, and shows the age of its content, while its source is stale.
function card({ title, aside, source }, ...body) {
  const age = source?.isStale && h('span.age', duration(source.ageMs) + ' old');
  return h('section', { 'data-key': title, class: age && 'stale' }, h('div.head', h('h2', title), age, h('div.aside', [aside])), body);
}

// Each column is [heading, cell of an item, class], so a value cannot stand under another column's heading.
function table(id, items, keyOf, columns) {
  const headings = columns.map(([heading, , look]) => h('th', { scope: 'col', class: look }, heading));
  const cells = item => columns.map(([heading, cellOf, look]) => {
    const cell = h('td', { 'data-label': heading, class: look }, [cellOf(item) ?? dash]);
    cell.classList.toggle('empty', cell.textContent === dash);
    return cell;
  });
  const rows = items.map((item, index) => h('tr', { 'data-key': keyOf(item, index) }, cells(item)));
  return h('div.rows', h('table', { id: id + '-table' }, h('thead', h('tr', headings)), h('tbody', { id }, rows)));
}

// A button that changes what the page shows.
function choice(label, isChosen, choose) {
  const onclick = () => {
    choose();
    tick();
  };
  return h('button', { 'aria-pressed': String(isChosen), onclick }, label);
}

const pending = feed => note(feed.failure ? 'No answer. The page keeps asking.' : 'Loading…');
