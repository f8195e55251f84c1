// Builds elements and updates the DOM. Strings always become text nodes, never markup.

/** @typedef {Node | string | false | 0 | null | undefined} Piece  Falsy pieces are skipped. */
/** @typedef {Record<string, string | number | boolean | undefined | ((event: any) => unknown)>} Attributes */

const SVG = new Set(['svg', 'path', 'rect']), HANDLERS = /** @type {const} */ (['onclick', 'oninput', 'onchange', 'onsubmit']);

/** @param {string} name a tag with its classes, as "p.quiet" @param {Attributes} attributes @param {(Piece | Piece[])[]} children */
export function el(name, attributes = {}, ...children) {
  const [tag, ...classes] = name.split('.');
  const element = SVG.has(tag) ? document.createElementNS('http://www.w3.org/2000/svg', tag) : document.createElement(tag);
  for (const [key, value] of Object.entries(attributes)) {
    if (typeof value === 'function') Object.assign(element, { [key]: value });
    else if (value !== false && value !== undefined) element.setAttribute(key, String(value));
  }
  if (classes.length) element.classList.add(...classes);
  for (const child of children.flat()) if (child) element.append(child);
  return element;
}

const ICONS = {
  back: 'M14 4l-8 8 8 8',
  yes: 'M4 13l5 5L20 6',
  no: 'M5 5l14 14M19 5L5 19',
  gone: 'M5 12h14',
  clock: 'M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18M12 7v5l3 2',
  said: 'M4 5h16v11H10l-6 4z',
  stop: 'M8 2h8l6 6v8l-6 6H8l-6-6V8zM10.7 6v7.5h2.6V6zM10.7 15.5V18h2.6v-2.5z',
  offline: 'M3 3l18 18M2 9a15 15 0 0 1 3-2M10 5a15 15 0 0 1 12 4M6 13a9 9 0 0 1 3-2M16 11l2 2M9 16a5 5 0 0 1 5-1M12 20v.1',
  waiting: 'M3 13l3-9h12l3 9v7H3zM3 13h5a4 3.5 0 0 0 8 0h5',
  sessions: 'M2 13h4l3-8 5 14 3-6h5',
  history: 'M4 6h16M4 12h16M4 18h10',
  rules: 'M3 7l2 2 4-4M13 7h8M3 17l2 2 4-4M13 17h8',
};

/** @typedef {keyof typeof ICONS} Icon */

/** @param {Icon} name */
export function icon(name) {
  return el(name === 'stop' ? 'svg.icon.stop' : 'svg.icon', { viewBox: '0 0 24 24', 'aria-hidden': true }, el('path', { d: ICONS[name] }));
}

/** @param {Node} node */
const identity = node => node.nodeName + (node instanceof Element ? node.getAttribute('data-key') ?? '' : '');

/**
 * Updates the children of `live` to match `fresh`. Nodes with the same tag and data-key are reused,
 * so focus, selection and scrolling survive.
 * @param {Node} live @param {Node} fresh
 */
export function patch(live, fresh) {
  /** @type {Map<string, ChildNode[]>} */
  const spare = new Map();
  for (const node of [...live.childNodes].reverse()) {
    const id = identity(node);
    if (!spare.get(id)?.push(node)) spare.set(id, [node]);
  }
  const children = [...fresh.childNodes].map(node => {
    const kept = spare.get(identity(node))?.pop();
    if (kept) update(kept, node);
    return kept ?? node;
  });
  for (const node of [...spare.values()].flat()) node.remove();
  let next = live.firstChild;
  for (const node of children) {
    if (node === next) next = node.nextSibling;
    else live.insertBefore(node, next);
  }
}

/** @param {Node} live @param {Node} fresh */
function update(live, fresh) {
  if (!(live instanceof Element && fresh instanceof Element)) {
    if (live.nodeValue !== fresh.nodeValue) live.nodeValue = fresh.nodeValue;
    return;
  }
  for (const name of live.getAttributeNames()) if (!fresh.hasAttribute(name)) live.removeAttribute(name);
  for (const { name, value } of fresh.attributes) if (live.getAttribute(name) !== value) live.setAttribute(name, value);
  if (live instanceof HTMLElement && fresh instanceof HTMLElement) {
    for (const name of HANDLERS) if (live[name] !== fresh[name]) Object.assign(live, { [name]: fresh[name] });
  }
  const { value, checked } = /** @type {HTMLInputElement} */ (fresh);
  patch(live, fresh);
  if (live instanceof HTMLInputElement) live.checked = checked;
  if (live.matches('select, input[type=search]') && live !== document.activeElement) Object.assign(live, { value });
}
