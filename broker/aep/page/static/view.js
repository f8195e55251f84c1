// The base class of views, and the components that they share.
import { call, newID, pathOf } from './api.js';
import { say } from './calls.js';
import { el, icon } from './dom.js';
import { button } from './guard.js';
import { address, state } from './state.js';
import { clock, mono } from './words.js';

/** @typedef {import('./dom.js').Piece} Piece */
/** @typedef {import('./api.js').Failure} Failure */

const ORDERS = { stop: 'Stop this run', pause: 'Pause the agent', resume: 'Let it go on' }, ACK_WAIT = 10_000;

/** @type {Record<string, string>} */
const REASONS = {
  unsupported: 'it does not take this order', unauthorized: 'it takes no orders from your login', busy: 'it is busy',
  invalid: 'the order does not fit the session',
};

/** A view lives as long as its address is shown. The base class loads and draws nothing. */
export class View {
  /** The tab that the view belongs to. */
  tab = 'waiting';
  /** @type {{href: string, label?: string} | undefined} A view with a back link has no tabs, or is shown beside the list. */
  back;
  /** @type {Failure | undefined} The error of the last load. */
  failure;
  busy = false;
  #note = '';
  /** The agent's message about the last action. */
  #detail = '';
  #reading = false;
  #again = false;

  /** @param {string} key */
  constructor(key) {
    this.key = key;
  }

  /** The result of the last action. */
  get note() {
    return this.#note && el('span', {}, this.#note, this.#detail && ' It says: ', mono(this.#detail));
  }

  async read() {}

  /** @returns {Element | undefined} */
  draw() {
    return undefined;
  }

  /** Reloads the data. Only one load runs at a time. */
  async refresh() {
    this.#again = true;
    if (this.#reading) return;
    this.#reading = true;
    while (this.#again) {
      this.#again = false;
      this.failure = await this.read().then(() => undefined, error => error);
      state.redraw();
    }
    this.#reading = false;
  }

  /** Makes one change at a time, and notes why it failed. @param {() => Promise<string | void>} change may return a note to show */
  async act(change) {
    if (this.busy) return;
    this.busy = true;
    this.#detail = '';
    state.redraw();
    this.#note = await change().catch(error => error.message) ?? '';
    say(this.#note);
    this.busy = false;
    state.redraw();
    this.refresh();
  }

  /** @param {string} look @param {string} session @param {keyof typeof ORDERS} verb */
  order(look, session, verb) {
    const send = async () => {
      this.#note = `Waiting for the agent to answer the order to ${verb}…`;
      /** @type {API.Ack} */
      const { state: how, why = '', detail = '' } = await call('POST', `${pathOf('sessions', session)}/${verb}`, { id: newID() }, ACK_WAIT);
      this.#detail = detail;
      if (how === 'sent') return `No answer in 10 s to the order to ${verb}. The agent may still follow it.`;
      return `The agent ${how === 'accepted' ? how : 'refused'} the order to ${verb}${why in REASONS ? `: ${REASONS[why]}` : ''}.`;
    };
    return button(look, ORDERS[verb], () => this.act(send), { off: Boolean(state.lost || this.busy) });
  }

  /** The placeholder shown until the data is loaded. @param {string} unknown the heading if the server does not know the key */
  absent(unknown) {
    if (!this.failure) return pane('reading', '', el('p.pad.quiet', {}, 'Reading…'));
    const heading = this.failure.code === 'unknown' ? unknown : 'This cannot be shown';
    return pane('failed', '', head(heading, this.failure.message), bar(toList()));
  }
}

/** A pane with another key is drawn anew, from its top. @param {string} key @param {string} look @param {(Piece | Piece[])[]} children */
export const pane = (key, look, ...children) => el('section', { 'data-key': key, class: `pane ${look}` }, ...children);

/** @param {string} text the page's words */
export const heading = text => el('h1', { tabindex: -1 }, text);

/** @param {string} title @param {Piece[]} below */
export const head = (title, ...below) => el('div.head', { 'data-key': 'head' }, heading(title), below.some(Boolean) && el('p', {}, below));

/** @param {(Piece | Piece[])[]} children */
export const bar = (...children) => el('div.bar', { 'data-key': 'bar' }, ...children);

/** @param {Piece[]} children */
export const links = (...children) => children.some(Boolean) && el('div.links', {}, children);

/** @param {string} label @param {Record<string, string>} to */
export const link = (label, to) => el('a.link', { href: address(to) }, label);

/** @param {string} href */
export const go = href => location.hash = href;

export const toList = () => button('button.main', 'Back to the list', () => go('#'));

/** @param {string} look @param {import('./dom.js').Icon} sign @param {Piece[]} children */
export function notice(look, sign, ...children) {
  return el('div.notice', { class: look, 'data-key': `notice ${sign}` }, icon(sign), el('div', {}, children));
}

/**
 * @param {'checkbox' | 'radio'} type @param {string} name @param {boolean} checked
 * @param {(checked: boolean) => unknown} set @param {Piece[]} label
 */
export function choice(type, name, checked, set, ...label) {
  /** @param {{target: HTMLInputElement}} event */
  const onchange = ({ target }) => {
    set(target.checked);
    state.redraw();
  };
  return el('label.choice', {}, el('input', { type, name, checked, onchange }), el('span', {}, label));
}

/** The warning shown after five fast approvals in a row. @param {Piece[]} offers */
export function hasty(...offers) {
  const { hasty: n = 0, party = '' } = state.now?.me ?? {};
  return n >= 5 && notice('', 'clock', el('b', {}, `You approved ${n} requests in under 2 seconds each`),
    el('p', {}, 'Check what you let through, or make a rule for such commands.'),
    links(link('Look at them again', { history: '', when: 'hour', answer: 'approved', by: party }), ...offers));
}

/** Each piece of a fact has a line of its own. Empty facts are omitted. @param {Record<string, Piece | Piece[]>} all */
export function facts(all) {
  return el('dl.facts', {}, Object.entries(all).map(([term, value]) => {
    const lines = [value].flat().filter(Boolean);
    return lines.length > 0 && el('div', {}, el('dt', {}, term), el('dd', {}, lines.map(line => el('div', {}, line))));
  }));
}

/** @param {{at: number, what: Piece[]}[]} lines */
export function timeline(lines) {
  return el('ol.facts', {}, lines.map(({ at, what }) => el('li', {}, el('time', {}, clock(at, true)), el('span', {}, what))));
}
