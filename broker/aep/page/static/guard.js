// Prevents accidental answers: disables buttons briefly after they move, and tracks whether the end of a command was visible.
import { el, icon } from './dom.js';
import { state } from './state.js';

const SLEEP = 700, HOLD = 500;

let wakes = 0, pressedAsleep = false, heldUntil = 0;
/** @type {Set<string>} */
const endsSeen = new Set();

const asleep = () => performance.now() < wakes;

export function sleep() {
  wakes = performance.now() + SLEEP;
  setTimeout(state.redraw, SLEEP + 5);
}

/** Redrawing pauses briefly while a finger is down. */
export const held = () => performance.now() < heldUntil;

addEventListener('pointerdown', () => {
  pressedAsleep = asleep();
  heldUntil = performance.now() + HOLD;
}, true);
for (const type of ['click', 'pointercancel']) addEventListener(type, () => heldUntil = 0, true);

/**
 * A button that ignores taps briefly after it appears or moves. It stays in the tab order while it is disabled.
 * @param {string} look its classes @param {string} label the page's words @param {() => unknown} act
 * @param {{off?: boolean, sign?: import('./dom.js').Icon, key?: string, about?: string}} options
 */
export function button(look, label, act, { off = false, sign, key = label, about } = {}) {
  /** @param {MouseEvent} event */
  const onclick = event => off || asleep() || event.detail > 0 && pressedAsleep || act();
  const attributes = { type: 'button', class: off && 'off', 'data-key': key, 'data-sleeps': true, 'aria-describedby': about };
  return el(`button.${look}`, { ...attributes, 'aria-disabled': off || asleep(), onclick }, sign && icon(sign), label);
}

/** The current positions of the guarded buttons. */
export function places() {
  return new Map([...document.querySelectorAll('[data-sleeps]')].map(element => {
    const { x, y } = element.getBoundingClientRect();
    return [element, `${Math.round(x)} ${Math.round(y)}`];
  }));
}

/** @param {API.Request} request */
const endName = request => `${request.key} ${request.seen}`;

/** A marker placed after the last line of a command. @param {API.Request} request */
export const endOf = request => el('span.end', { 'data-end': endName(request) });

/** @param {API.Request} request */
export const endSeen = request => endsSeen.has(endName(request));

export const forgetEnds = () => endsSeen.clear();

/** Records the end markers that are visible and not covered. Returns true if one was seen for the first time. */
export function noteEnds() {
  const before = endsSeen.size;
  for (const end of document.hidden ? [] : document.querySelectorAll('[data-end]')) {
    const name = end.getAttribute('data-end') ?? '';
    if (endsSeen.has(name)) continue;
    const { x, y, width, height } = end.getBoundingClientRect();
    if (document.elementFromPoint(x + width / 2, y + height / 2) === end) endsSeen.add(name);
  }
  return endsSeen.size > before;
}
