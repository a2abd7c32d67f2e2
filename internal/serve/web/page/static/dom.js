// DOM helpers. Data from the node is always inserted as text, never as markup.

export const $ = id => document.getElementById(id);

function fill(element, attributes, children) {
  for (const name in attributes) {
    const value = attributes[name];
    if (value != null && value !== false) element.setAttribute(name, value);
  }
  element.append(...children.flat(Infinity));
  return element;
}

// h creates an HTML element, and s an SVG element.
export const h = (tag, attributes, ...children) =>
  fill(document.createElement(tag), attributes, children);
export const s = (tag, attributes, ...children) =>
  fill(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);

export const put = (id, ...children) => $(id).replaceChildren(...children.flat(Infinity));

// patch gives an element new children, but keeps the nodes that are unchanged. Their text thus
// stays selected while figures beside it change.
export function patch(element, children) {
  while (element.childNodes.length > children.length) element.lastChild.remove();
  children.forEach((child, i) => {
    const old = element.childNodes[i];
    if (!old) element.append(child);
    else if (old.cloneNode().isEqualNode(child.cloneNode())) patch(old, [...child.childNodes]);
    else old.replaceWith(child);
  });
}

// text sets an element's text only if it differs, so that screen readers do not repeat it.
export function text(id, value) {
  const element = $(id);
  if (element.textContent !== value) element.textContent = value;
}

// changed reports whether data differs from the last call with the same name.
const last = {};
export function changed(what, ...data) {
  const now = JSON.stringify(data);
  if (last[what] === now) return false;
  last[what] = now;
  return true;
}

export const still = matchMedia('(prefers-reduced-motion:reduce)');
