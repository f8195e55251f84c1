// Formats numbers, times and agent text.
import { el } from './dom.js';
import { serverTime, state } from './state.js';

export const MINUTE = 60_000, HOUR = 60 * MINUTE, DAY = 24 * HOUR;

/** @param {number} n @param {string} noun */
export const count = (n, noun) => `${n} ${noun}${n === 1 ? '' : 's'}`;

/** @param {number} n */
const two = n => String(n).padStart(2, '0');

/** Formats as 14:28, with the day if that is not today. @param {number} time */
export function clock(time, seconds = false) {
  const at = new Date(time), today = at.toDateString() === new Date(serverTime()).toDateString();
  const day = today ? '' : `${at.toLocaleDateString('en-GB', { day: 'numeric', month: 'short' })} `;
  return `${day}${at.getHours()}:${two(at.getMinutes())}${seconds ? `:${two(at.getSeconds())}` : ''}`;
}

/** Formats as "41 s", "3 min", "6 days". @param {number} ms */
export function span(ms) {
  if (ms < MINUTE) return `${Math.max(0, Math.floor(ms / 1000))}\u00a0s`;
  if (ms < HOUR) return `${Math.floor(ms / MINUTE)}\u00a0min`;
  return ms < 2 * DAY ? `${Math.round(ms / HOUR)}\u00a0h` : count(Math.round(ms / DAY), 'day');
}

/** Formats a time left as "9 min", or as "95 s" when it is short. 9:42 would look like a time of day. @param {number} ms */
export const timer = ms => ms < 2 * MINUTE ? `${Math.max(0, Math.floor(ms / 1000))}\u00a0s` : span(ms);

/** The time left of a row. @param {number | undefined} expires */
export function left(expires) {
  if (state.lost || !expires) return el('span.left', {}, !expires && 'no limit');
  const ms = expires - serverTime();
  return el('span.left', {}, el('b', { class: ms < 2 * MINUTE && 'soon' }, timer(ms)), ' left');
}

/** @param {string | undefined} text an agent's */
export const mono = text => text ? el('samp', {}, text) : undefined;

/** Whether the login sees more than one party, counting active sessions and `more`. @param {string[]} more */
export function manyParties(more = []) {
  const { sessions, dangerous = [], single = [], alike = [] } = state.now ?? {};
  const parties = [...more, ...[...sessions?.list ?? [], ...dangerous, ...single, ...alike].map(({ party }) => party)];
  return parties.some(party => party !== parties[0]);
}

/** The party at the start of a row. Its name is trusted, so it uses the page's normal font. @param {{party: string}} row */
export const partyOf = ({ party }) => el('span.party', {}, `${party} `);

/** A browser would break "-rf" after the hyphen, so such a word is a box of its own. @param {string} text */
function words(text) {
  return text.split(/([ \t]+|\n)/).flatMap(word => {
    if (word === '\n') return [el('span.newline', { 'aria-hidden': true }), word];
    return /^[\w \t]*$/.test(word) ? word : el('span.word', {}, word);
  });
}

/** @param {API.Part} part @param {(text: string) => import('./dom.js').Piece[]} split */
function piece({ text = '', danger, label, cut }, split) {
  if (label) return [el('mark', { role: 'img', 'aria-label': `marked: ${label}` }, label)];
  if (cut) return [el('span.cut', { role: 'img', 'aria-label': 'text left out' }, '…')];
  return danger ? [el('strong', {}, split(text))] : split(text);
}

/** An agent's text within a line. @param {API.Part[] | undefined} parts */
export const inline = (parts = []) => el('samp', {}, parts.flatMap(part => piece(part, words)));

/** An agent's text with every space and line of it. @param {API.Part[] | undefined} parts */
export const whole = (parts = []) => el('samp.whole', {}, parts.flatMap(part => piece(part, words)));

/** Lines of a file. They stay one node, because a file can have many words. @param {API.Part[] | undefined} parts */
export const code = (parts = []) => el('samp.whole', {}, parts.flatMap(part => piece(part, text => [text])));

/** @param {API.Row} row */
export const commandOf = row => row.hidden ? el('span.quiet', {}, 'Command not visible') : inline(row.command);
