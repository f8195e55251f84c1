// The diagram of the selected name: two lists, connected to the name by lines.
'use strict';

/**
 * @typedef {{end: Piece[], arrow?: 'solid' | 'dashed', step?: Piece[]}} Branch
 * @typedef {{title: string, stepTitle?: string, branches: (() => Branch)[]}} Side
 */

/** @param {Side} left @param {string} name @param {Side} right */
function flow(left, name, right) {
  const svg = document.createElementNS('http://www.w3.org/2000/svg', 'svg');
  svg.setAttribute('aria-hidden', 'true');
  const centre = el('div', { class: 'centre', 'aria-hidden': 'true' }, name);
  const long = Math.max(left.branches.length, right.branches.length) > 12;
  const box = el('div', { class: long ? 'flow long' : 'flow' }, sideList(left, 'in'), centre, sideList(right, 'out'), svg);
  const observer = new ResizeObserver(() => (box.isConnected ? drawLines(box, centre, svg) : observer.disconnect()));
  for (const part of [box, ...box.querySelectorAll('ul')]) observer.observe(part);
  return box;
}

/** @param {Side} side @param {'in' | 'out'} place */
function sideList({ title, stepTitle = '', branches }, place) {
  const list = el('ul', {}), stepHead = el('span', { 'aria-hidden': 'true' }, stepTitle);
  const extend = (/** @type {number} */ from) => {
    list.append(...branches.slice(from, from + ROWS).map(make => branchItem(make(), stepTitle)));
    stepHead.hidden = !list.querySelector('.step');
    if (branches.length <= from + ROWS) return;
    const button = el('button', {}, `and ${number(branches.length - from - ROWS)} more`), item = el('li', {}, el('div', {}, button));
    list.append(item);
    button.addEventListener('click', () => {
      item.remove();
      extend(from + ROWS);
      list.children[from + ROWS].querySelector('a')?.focus();
    });
  };
  extend(0);
  return el('section', { class: `side ${place}` }, el('div', { class: 'heads' }, el('h2', {}, title), stepHead), list);
}

/** @param {Branch} branch @param {string} stepTitle */
function branchItem({ end, arrow, step }, stepTitle) {
  const item = el('li', arrow ? { 'data-arrow': arrow } : {}, el('div', { class: 'end' }, ...end));
  if (step?.length) item.append(el('div', { class: 'step' }, el('span', { class: 'caption' }, `${stepTitle}: `), ...step));
  return item;
}

/** @param {HTMLElement} box @param {HTMLElement} centre @param {SVGElement} svg */
function drawLines(box, centre, svg) {
  const origin = box.getBoundingClientRect(), hub = centre.getBoundingClientRect(), gap = 6;
  const middle = (/** @type {DOMRect} */ r) => r.top + r.height / 2 - origin.top;
  const path = (/** @type {string} */ d, /** @type {string} */ style) => {
    const line = document.createElementNS(svg.namespaceURI, 'path');
    line.setAttribute('d', d);
    line.setAttribute('class', style);
    return line;
  };
  svg.replaceChildren(...[...box.querySelectorAll('[data-arrow]')].flatMap(item => {
    const rect = item.getBoundingClientRect(), [from, to] = item.closest('.in') ? [rect, hub] : [hub, rect];
    const x1 = from.right + gap - origin.left, x2 = to.left - gap - origin.left, y1 = middle(from), y2 = middle(to), x = (x1 + x2) / 2;
    // In a long list curves would run into each other, so the lines share one trunk.
    const d = box.matches('.long') ? `M${x1} ${y1}H${x}V${y2}H${x2}` : `M${x1} ${y1}C${x} ${y1} ${x - 8} ${y2} ${x2 - 8} ${y2}H${x2}`;
    return [path(d, item.getAttribute('data-arrow') ?? ''), path(`M${x2 - 6} ${y2 - 4}l6 4l-6 4`, '')];
  }));
}
