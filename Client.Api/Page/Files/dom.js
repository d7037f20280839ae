// Views say what is to be seen, and `show` changes what is there into that, so that focus, selection and scrolling stay.
// Whatever comes from the cluster or its users becomes a text node or an attribute: nothing here reads markup.

import { keepingFocus } from './focus.js';

const CONTROLS = 'a, button, label';
const HANDLERS = ['onclick', 'oninput', 'onsubmit'];

/** Makes an element. Children that are null or false are left out. */
export const el = (name, properties, ...children) => fill(document.createElement(name), properties, children);

/** Makes an element of a drawing. */
export const svg = (name, properties, ...children) =>
  fill(document.createElementNS('http://www.w3.org/2000/svg', name), properties, children);

/** Text of users, which may run from right to left, and whose spaces count. */
export const their = text => el('bdi', { class: 'their' }, text);

/** Has an element contain these children, and nothing else. */
export const show = (parent, ...children) =>
  keepingFocus(parent, () => changeChildren(parent, fill(document.createElement('div'), null, children)));

function fill(node, properties, children) {
  node.append(...children.flat(Infinity).filter(child => child !== null && child !== undefined && child !== false));
  for (const [name, value] of Object.entries(properties ?? {})) {
    if (HANDLERS.includes(name)) node[name] = value;
    else if (name === 'value') node.value = node.wantedValue = value;
    else if (value === true) node.setAttribute(name, '');
    else if (value !== false && value !== null && value !== undefined) node.setAttribute(name, value);
  }
  return node;
}

/** An element is reused only for one of the same identity. So a button never turns into another when something appears above it. */
function identityOf(node) {
  if (node.nodeType === Node.TEXT_NODE) return node.nodeName;
  const control = ['A', 'BUTTON', 'LABEL'].includes(node.nodeName)
    ? node
    : ['FORM', 'LI', 'P', 'TR'].includes(node.nodeName) && node.querySelector(CONTROLS);
  const name = control && (control.getAttribute('href') ?? control.firstChild?.data ?? control.textContent);
  const kind = node.nodeName === 'DIV' ? node.classList[0] : node.nodeName === 'SECTION' && node.getAttribute('aria-label');
  return `${node.nodeName}/${node.id || name || kind}`;
}

function changeChildren(parent, wanted) {
  const unused = Map.groupBy([...parent.childNodes].reverse(), identityOf);
  const children = [...wanted.childNodes].map(child => {
    const present = unused.get(identityOf(child))?.pop();
    if (present) change(present, child);
    return present ?? child;
  });
  for (const child of [...unused.values()].flat()) child.remove();
  let next = parent.firstChild;
  for (const child of children) {
    // An element that is moved loses the focus, so the others move around it.
    if (child === next || child.contains(document.activeElement)) next = child.nextSibling;
    else parent.insertBefore(child, next);
  }
}

function change(present, wanted) {
  if (present.nodeType === Node.TEXT_NODE) {
    if (present.data !== wanted.data) present.data = wanted.data;
    return;
  }
  for (const { name } of [...present.attributes])
    if (!wanted.hasAttribute(name) && name !== 'tabindex') present.removeAttribute(name);
  for (const { name, value } of wanted.attributes) if (present.getAttribute(name) !== value) present.setAttribute(name, value);
  for (const handler of HANDLERS) present[handler] = wanted[handler];
  changeChildren(present, wanted);
  // What somebody types stays, unless the view says what is to be there.
  present.wantedValue = wanted.wantedValue;
  if (wanted.wantedValue !== undefined && present.value !== String(wanted.wantedValue)) present.value = wanted.wantedValue;
}
