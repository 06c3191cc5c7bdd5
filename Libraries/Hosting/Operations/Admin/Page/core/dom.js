// Builds and updates elements. Text from the cluster goes only into text nodes and attribute values, never into markup.
const byId = id => document.getElementById(id);
const svgTags = new Set(['svg', 'g', 'line', 'circle', 'text', 'path']);
const isAbsent = value => value === null || value === undefined || value === false;

// h('a.soft', { href }, 'text', [children]). The attributes are optional. Absent attributes and children are left out.
function h(selector, ...children) {
  const [tag, ...classes] = selector.split('.');
  const element = svgTags.has(tag) ? document.createElementNS('http://www.w3.org/2000/svg', tag) : document.createElement(tag);
  const { onclick = null, class: more, ...attributes } = children[0]?.constructor === Object ? children.shift() : {};
  attributes.class = classes.concat(more).filter(Boolean).join(' ') || null;
  for (const [name, value] of Object.entries(attributes)) {
    if (!isAbsent(value)) element.setAttribute(name, value);
  }
  element.onclick = onclick;
  element.append(...children.flat(Infinity).filter(child => !isAbsent(child)));
  return element;
}

// Changes only what differs, so that the focus, a selection and open details survive.
function update(parent, content) {
  patchChildren(parent, h('div', [content]));
}

function patchChildren(parent, model) {
  const keyOf = node => node.nodeName + ' ' + (node.id || node.dataset?.key || '');
  const spare = groupBy([...parent.childNodes].reverse(), keyOf);
  const children = [...model.childNodes].map(wanted => {
    const existing = spare.get(keyOf(wanted))?.pop();
    if (existing && !existing.isEqualNode(wanted)) patch(existing, wanted);
    return existing ?? wanted;
  });
  for (const unused of [...spare.values()].flat()) unused.remove();
  children.forEach((child, index) => {
    if (parent.childNodes[index] !== child) parent.insertBefore(child, parent.childNodes[index] ?? null);
  });
}

function patch(node, model) {
  if (node.nodeType === Node.TEXT_NODE) {
    node.data = model.data;
    return;
  }
  for (const name of node.getAttributeNames()) {
    if (!model.hasAttribute(name) && name !== 'open') node.removeAttribute(name);
  }
  for (const { name, value } of model.attributes) {
    if (node.getAttribute(name) !== value) node.setAttribute(name, value);
  }
  node.onclick = model.onclick;
  // The chart library owns the children of a chart.
  if (!node.dataset.chart) patchChildren(node, model);
}

function groupBy(items, keyOf) {
  const groups = new Map();
  for (const item of items) {
    const key = keyOf(item);
    if (!groups.has(key)) groups.set(key, []);
    groups.get(key).push(item);
  }
  return groups;
}
