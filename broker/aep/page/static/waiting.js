// The list of waiting requests. It has no answer buttons.
import { el, icon } from './dom.js';
import { address, here } from './state.js';
import { hasty, head, pane } from './view.js';
import { commandOf, count, left, manyParties, mono, partyOf } from './words.js';

/** @typedef {import('./dom.js').Piece} Piece */

/** @param {API.Now} now */
export function waitingPane(now) {
  const { dangerous = [], single = [], alike = [] } = now, many = manyParties();
  const more = now.count - alike.reduce((sum, group) => sum + group.count, dangerous.length + single.length);
  const byRules = now.by_rules > 0 && `Rules answered ${now.by_rules}${now.count ? ' more' : ''} in the last hour`;
  return pane('waiting', 'list',
    head(now.count ? `${now.count} waiting` : 'Nothing waits', byRules || !now.count && 'Requests of agents appear here by themselves.'),
    part('dangerous', el('span.signed.danger', {}, icon('stop'), 'Dangerous'), dangerous.map(one => requestRow(one, many))),
    part('single', 'One by one', single.map(one => requestRow(one, many))),
    part('alike', 'Alike', alike.map(one => groupRow(one, many))),
    more > 0 && el('p.pad.quiet', {}, `${more} more appear when these are answered.`),
    hasty());
}

/** @param {string} key @param {Piece} title @param {Element[]} rows */
function part(key, title, rows) {
  return rows.length > 0 && el('div', { 'data-key': key }, el('h2.part', {}, title), el('ul.rows', {}, rows));
}

/** @param {string} kind @param {string} key @param {string} look @param {Piece[]} cells */
function row(kind, key, look, ...cells) {
  return el('li', { 'data-key': key, class: look },
    el('a.row', { href: address({ [kind]: key }), 'aria-current': here().get(kind) === key }, cells));
}

/** @param {API.Row} request @param {boolean} many parties */
function requestRow(request, many) {
  return row('request', request.key, request.dangerous ? 'striped' : '', el('span', {}, commandOf(request)), left(request.expires),
    el('small.line', {}, many && partyOf(request), mono(request.title)), el('small.line', {}, mono(request.host)));
}

/** @param {API.Alike} group @param {boolean} many parties */
function groupRow(group, many) {
  return row('group', group.key, 'pile', el('span', {}, el('b', {}, `${group.count} times `), mono(group.program)), left(group.expires),
    el('small.line', {}, many && partyOf(group), count(group.sessions, 'session'), group.cwd && ' in ', mono(group.cwd)),
    el('small.line', {}, mono(group.host)));
}
