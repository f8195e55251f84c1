// A closed request: who answered, when and why, and whether this page's answer was used.
import { el } from './dom.js';
import { changes } from './files.js';
import { state } from './state.js';
import { bar, facts, hasty, heading, link, notice, pane, timeline, toList } from './view.js';
import { MINUTE, count, mono, span, whole } from './words.js';

/** @typedef {import('./request.js').RequestView} RequestView */

/** @type {Record<string, [string, import('./dom.js').Icon]>} */
export const STATES = {
  approved: ['Approved', 'yes'], denied: ['Denied', 'no'], answered: ['Answered', 'said'],
  expired: ['Expired', 'clock'], gone: ['Agent gone', 'gone'],
};

/** @param {string | undefined} party */
const who = party => party === state.now?.me.party ? 'You' : party;

/** @param {API.Row} row */
export function verdict({ state: how, outcome }) {
  if (how === 'expired') return 'Too late: nobody answered';
  if (how === 'gone') return 'The agent is gone';
  if (outcome?.via === 'terminal') return `${STATES[how][0]} at the terminal`;
  if (outcome?.via === 'rule') return outcome.by ? `A rule of ${outcome.by} ${how} this` : `A rule ${how} this`;
  return outcome?.via === 'person' ? `${who(outcome.by)} ${how} this` : `The agent says that this was ${how}`;
}

/** @param {string | undefined} option */
const buttonOf = option => option === 'allow' ? 'Approve' : option === 'deny' ? 'Deny' : '';

/** @param {RequestView} view @param {API.Request} request */
function fateOfTap({ tap }, { mine, outcome, state: how, else: then }) {
  const last = tap?.refused ? { at: tap.at, option: tap.answer.option, used: tap.refused === 'unavailable' && mine?.used } : mine;
  if (last?.used) return 'The agent took your answer.';
  if (how === 'gone') return last && 'Your answer started nothing.';
  const unused = last && `Your ${buttonOf(last.option) || 'answer'} was not used.`;
  if (how === 'expired') return [then === 'ask' && 'The agent asks at its terminal.', unused].filter(Boolean).join(' ');
  const lead = last && outcome ? last.at - outcome.at : 0;
  if (lead < 1000) return unused && `A moment before your answer came. ${unused}`;
  return `${lead < MINUTE ? count(Math.round(lead / 1000), 'second') : span(lead)} before you tapped. ${unused}`;
}

/** @param {RequestView} view @param {API.Request} request */
export function outcomePane(view, request) {
  const { outcome, may } = request, fate = fateOfTap(view, request), chosen = request.state === 'answered' && outcome?.option;
  return pane(`outcome ${request.key}`, '',
    notice('outcome', STATES[request.state][1], heading(verdict(request)), fate && el('p', {}, fate)),
    chosen && [el('p.caption', {}, 'The choice'),
      el('p.said', {}, mono(request.options?.find(({ id }) => id === chosen)?.label || chosen))],
    outcome?.reason && [el('p.caption', {}, `${who(outcome.by) ?? 'The answer'} wrote`),
      el('p.said', {}, whole([{ text: outcome.reason }]))],
    el('p.caption', {}, request.hidden ? unseen(request) : `The ${request.shell ? 'command' : 'request'} was`),
    !request.hidden && el('div.band', { class: request.shell && 'shell' }, whole(request.command), changes(request)),
    timeline(moments(view, request)),
    !request.mine && !view.tap &&
      facts({ Where: [mono(request.host), mono(request.cwd)], For: [mono(request.title), el('small', {}, request.party)] }),
    request.mine?.used && hasty(may.rule && link('Make a rule', { rule: request.key }),
      (may.pause || may.stop) && view.order('link', request.session, may.pause ? 'pause' : 'stop')),
    bar(view.note && el('p', {}, view.note), toList()));
}

/** @param {RequestView} view @param {API.Request} request */
function moments({ tap }, request) {
  const all = request.timeline ?? [], byPerson = all.some(moment => moment.used);
  const lines = all.filter(({ what }) => !(byPerson && what === request.state))
    .map(moment => ({ at: moment.at, what: [el(moment.used || moment.what in STATES ? 'b' : 'span', {}, told(moment, request))] }));
  if (tap?.refused !== 'closed' && tap?.refused !== 'no-route') return lines;
  const why = { expired: 'too late', gone: 'the agent is gone' }[request.state] ?? 'already answered';
  return [...lines, { at: tap.at, what: [`You tapped ${buttonOf(tap.answer.option) || 'Send'}. Refused: ${why}`] }];
}

/** @param {API.Moment} moment @param {API.Request} request */
function told({ what, by, option, why, mine, used }, request) {
  switch (what) {
    case 'asked': return 'The agent asked';
    case 'called': return `Called ${by || 'a person'}`;
    case 'accepted': return 'The agent took the answer';
    case 'rejected': return `The agent refused ${mine ? 'your answer' : `the answer of ${by}`}${why ? `: ${why}` : ''}`;
    case 'answer': return used ? `${who(by)} ${request.state}` : `${who(by)} sent ${buttonOf(option) || 'an answer'}`;
    default: return verdict(request);
  }
}

/** Why a request has no command. @param {API.Request} request */
export const unseen = ({ limit }) => limit === 'uncaptured' ? 'The command was not stored.' : 'Your login may not see the command.';
