// The frame around a view: header, tabs, side panes on wide screens, and the offline notice.
import { reconnect } from './answer.js';
import { soundOn } from './calls.js';
import { el, icon } from './dom.js';
import { sessionsPane } from './sessions.js';
import { desk, state, wide } from './state.js';
import { notice, pane } from './view.js';
import { waitingPane } from './waiting.js';
import { clock } from './words.js';

/** @typedef {import('./view.js').View} View */

const brand = () => el('b', {}, 'Agents at work');

/** The page before a login is known. @param {Element} content */
export const bare = content => el('div', {}, el('header', {}, brand()), el('main', {}, current(content)));

export function connecting() {
  const lost = state.lost && notice('fault', 'offline', el('b', {}, 'No connection'), reconnect());
  return pane('connecting', '', lost || el('p.pad.quiet', {}, 'Connecting…'));
}

/** @param {View} view @param {API.Now} now */
export function framed(view, now) {
  const tab = wide.matches && view.tab === 'sessions' ? 'waiting' : view.tab, back = !desk.matches && view.back;
  return el('div', {},
    el('header', {},
      back ? el('a.back', { href: back.href, 'data-key': 'back' }, icon('back'), back.label ?? `${now.count} waiting`) : brand(),
      desk.matches && tabs(tab, now), login(now)),
    state.lost && notice('fault', 'offline', el('b', {}, `No connection since ${clock(state.lost)}`),
      el('p', {}, 'This may be old. Answers are not kept for later.')),
    el('main', {}, panes(view, tab, now)),
    !desk.matches && !back && tabs(tab, now));
}

/** Marks the pane whose heading gets the focus. @param {Element} element */
function current(element) {
  element.classList.add('current');
  return element;
}

/** @param {View} view @param {string} tab @param {API.Now} now */
function panes(view, tab, now) {
  if (!desk.matches || tab !== 'waiting') return [current(view.draw() ?? waitingPane(now))];
  const list = waitingPane(now), opened = view.back && view.draw();
  current(opened ?? list);
  return [wide.matches && sessionsPane(now.sessions), list,
    opened ?? pane('none', 'empty', el('p.quiet', {}, now.count ? 'Choose a request to read and answer it.' : ''))];
}

/** @param {API.Now} now */
function login({ me }) {
  const name = me.anonymous ? 'not signed in' : me.party;
  const status = state.lost ? 'no connection' : desk.matches ? `Live${soundOn() ? ', sound on' : ''}` : name;
  return el('a.login', { href: '#login' }, !state.lost && el('span.dot'), status, desk.matches && el('b', {}, name));
}

/** @param {string} chosen @param {API.Now} now */
function tabs(chosen, now) {
  /** @param {import('./dom.js').Icon} name @param {string} label @param {number} n */
  const tab = (name, label, n = 0) =>
    el('a', { href: `#${name}`, 'aria-current': name === chosen && 'page' }, icon(name), n > 0 ? `${label} (${n})` : label);
  return el('nav', {}, tab('waiting', wide.matches ? 'Now' : 'Waiting', now.count), !wide.matches && tab('sessions', 'Sessions'),
    tab('history', 'History'), tab('rules', 'Rules', desk.matches ? now.rules : 0));
}
