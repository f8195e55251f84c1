// The list of sessions active in the last 30 minutes, and the view of one session.
import { el } from './dom.js';
import { address, serverTime, state } from './state.js';
import { View, bar, facts, head, link, links, pane, toList } from './view.js';
import { count, manyParties, mono, partyOf, span, timer } from './words.js';

/** @param {API.Working | undefined} working */
export function sessionsPane({ count: n, list = [] } = { count: 0 }) {
  const many = manyParties();
  return pane('sessions', 'list',
    head(n ? count(n, 'session') : 'No sessions', 'The last 30 minutes. Bars are tool calls, ',
      el('span.key', { role: 'img', 'aria-label': 'a full block' }), ' is waiting for a person.'),
    el('ul.rows', {}, list.map(one => sessionRow(one, many))),
    n > list.length && el('p.pad.quiet', {}, `${n - list.length} more are not shown.`));
}

/** @param {API.Session} session @param {boolean} many parties */
function sessionRow(session, many) {
  const href = address(session.request ? { request: session.request } : { session: session.key });
  return el('li', { 'data-key': session.key }, el('a.session', { href },
    el('div', {}, el('span.line', {}, mono(session.title)), status(session)),
    el('div', {}, el('small.line', {}, many && partyOf(session), mono(session.agent), session.host && ' on ', mono(session.host)),
      bars(session.bars))));
}

/** @param {API.Session} session */
function status(session) {
  const since = serverTime() - session.since;
  if (session.state === 'waits') return el('b.soon', {}, state.lost ? 'Waits' : `Waits ${timer(since)}`);
  if (session.state === 'silent') return el('b.danger', {}, `Silent for ${span(since)}`);
  return el('b.quiet', {}, session.state.replace(/^./, first => first.toUpperCase()));
}

/** @param {number[]} minutes */
function bars(minutes) {
  const most = Math.max(5, ...minutes), calls = minutes.reduce((sum, n) => sum + Math.max(n, 0), 0);
  const label = `${count(calls, 'tool call')}, waited in ${count(minutes.filter(n => n < 0).length, 'minute')}`;
  const tools = minutes.map((n, i) => n > 0 ? `M${i * 6 + 1} 20v-${3 + Math.round(15 * n / most)}h4V20z` : '');
  const waits = minutes.map((n, i) => n < 0 ? `M${i * 6} 0h6v20h-6z` : '');
  return el('svg.bars', { viewBox: `0 0 ${minutes.length * 6} 20`, preserveAspectRatio: 'none', role: 'img', 'aria-label': label },
    el('path', { d: tools.join('') }), el('path.waited', { d: waits.join('') }));
}

export class SessionsView extends View {
  tab = 'sessions';

  draw() {
    return sessionsPane(state.now?.sessions);
  }
}

export class SessionView extends View {
  back = { href: '#sessions', label: 'Sessions' };

  draw() {
    const session = state.now?.sessions?.list?.find(({ key }) => key === this.key);
    const requests = link('Its requests', { history: '', when: 'week', session: this.key });
    if (!session) return pane('session', '', head('This session is no longer at work'), bar(toList(), links(requests)));
    const verbs = /** @type {const} */ (['pause', 'resume', 'stop']).filter(verb => session.may[verb]);
    return pane('session', '', head(`A session of ${session.party}`, status(session)),
      facts({ For: mono(session.title), Agent: mono(session.agent), Where: mono(session.host), '30 minutes': bars(session.bars) }),
      bar(this.note && el('p', {}, this.note), verbs.map(verb => this.order('button', session.key, verb)),
        links(session.request && link('What it asks', { request: session.request }), requests)));
  }
}
