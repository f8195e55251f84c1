// The buttons of a waiting request.
import { el } from './dom.js';
import { button, endSeen } from './guard.js';
import { address, serverTime, state } from './state.js';
import { bar, choice, go, links } from './view.js';
import { mono } from './words.js';

/** @typedef {import('./request.js').RequestView} RequestView */

const UNCONFIRMED = 10_000;

const FORM = 'This page shows no forms. Answer at the agent\'s terminal, or in a program that shows them.';

export const SCROLL = 'Scroll to the end of the command to approve it.';

/** @param {RequestView} view @param {API.Request} request */
export function answerBar(view, request) {
  const { may, warning } = request, { form } = view, agrees = may.allow || may.choose || may.write;
  const limit = request.kind === 'form' && request.limit !== 'look' ? FORM : request.why;
  if (!agrees && !may.deny) return bar(el('p', {}, limit ?? 'Answer this at the agent\'s terminal.'));

  const sent = sending(view, request), off = Boolean(state.lost || view.busy || sent.waits), unseen = !endSeen(request);
  const unready = off || unseen || form.explains || Boolean(warning && !form.ticked);
  const scroll = request.files ? 'Scroll to the end of the change to approve it.' : SCROLL;
  const hint = sent.says || view.note || limit || agrees && unseen && scroll;
  const deny = () => view.answer('deny', form.explains ? form.text.trim() : '');
  return bar(hint && el('p', { id: 'hint' }, hint),
    (form.explains || may.write) && textField(form, may.write ? 'Your answer' : 'Why? The agent reads this.'),
    may.choose && options(form, request),
    may.deny && button('button.deny', 'Deny', deny, { off, sign: 'no' }),
    warning && agrees && choice('checkbox', 'tick', form.ticked, on => form.ticked = on,
      `I know: ${warning.tick}`, warning.on && ' on ', mono(warning.on)),
    (may.allow || may.deny && !agrees) &&
      button('button.main', 'Approve once', () => view.answer('allow'), { off: unready || !may.allow, sign: 'yes', about: 'hint' }),
    may.choose && button('button.main', 'Send this choice', () => view.answer(form.option), { off: unready || !form.option }),
    may.write && button('button.main', 'Send', () => view.answer(undefined, form.text), { off: unready || !form.text.trim() }),
    state.lost ? reconnect() : sent.again ? links(sent.again) : further(view, request, off));
}

export const reconnect = () => links(el('button.link', { onclick: () => dispatchEvent(new Event('online')) }, 'Try to connect now'));

/** The status of the login's answer while the request is still waiting. @param {RequestView} view @param {API.Request} request */
function sending(view, { mine }) {
  const { tap } = view, says = 'Sent. The agent has not confirmed.';
  if (tap?.refused) return {};
  const stored = mine?.at === tap?.earlier ? undefined : mine, at = tap?.at ?? stored?.at;
  if (!at) return {};
  if (stored?.state === 'rejected') return { says: 'The agent refused your answer.' };
  if (view.busy) return { says: 'Sending…', waits: true };
  if (stored?.state === 'accepted') return { says: 'The agent has your answer.', waits: true };
  if (serverTime() - at < UNCONFIRMED) return { says, waits: true };
  return tap ? { says, waits: true, again: button('link', 'Send again', () => view.send(tap.answer)) } : { says };
}

/** @param {RequestView} view @param {API.Request} request @param {boolean} off */
function further(view, request, off) {
  const { may } = request, { form } = view;
  const explain = () => {
    form.explains = !form.explains;
    state.redraw();
  };
  return links(
    may.deny && !may.write && button('link', form.explains ? 'Drop the reason' : 'Deny and say why', explain, { off, key: 'why' }),
    may.rule && button('link', 'Approve for longer', () => go(address({ rule: request.key })), { off }),
    may.stop && !may.rule && view.order('link', request.session, 'stop'));
}

/** @param {RequestView['form']} form @param {string} label */
function textField(form, label) {
  /** @param {{target: HTMLTextAreaElement}} event */
  const oninput = ({ target }) => {
    form.text = target.value;
    state.redraw();
  };
  return el('label.field', { 'data-key': 'text' }, el('span', {}, label),
    el('textarea', { rows: 2, maxlength: 600, 'data-focus': form.explains, oninput }, form.text));
}

/** The labels are untrusted agent text, so they never appear in a button. @param {RequestView['form']} form @param {API.Request} request */
function options(form, { options = [] }) {
  return el('fieldset.field', {}, el('legend', {}, 'The agent offers'),
    options.map(({ id, label }) => choice('radio', 'option', form.option === id, () => form.option = id, mono(label || id))));
}
