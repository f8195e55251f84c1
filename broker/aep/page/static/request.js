// One request: what runs, where, for whom, and the answer to it.
import { answerBar } from './answer.js';
import { call, newID, pathOf } from './api.js';
import { say } from './calls.js';
import { el, icon } from './dom.js';
import { changes, fileQuestion } from './files.js';
import { endOf } from './guard.js';
import { outcomePane, unseen, verdict } from './outcome.js';
import { serverTime, state } from './state.js';
import { View, bar, facts, head, heading, pane, timeline } from './view.js';
import { clock, count, inline, mono, span, timer, whole } from './words.js';

/** @typedef {import('./dom.js').Piece} Piece */
/** @typedef {{answer: API.Answer, at: number, earlier?: number, refused?: string}} Sending  `earlier`: the login's previous answer. */

export class RequestView extends View {
  back = { href: '#' };
  /** @type {API.Request | undefined} */
  request;
  /** @type {Sending | undefined} The last tap on this page. */
  tap;
  /** @type {API.File | undefined} */
  file;
  /** The user's input. */
  form = { ticked: false, explains: false, text: '', option: '' };
  #left = Infinity;

  async read() {
    const before = this.request?.state;
    /** @type {API.Request} */
    const request = this.request = await call('GET', pathOf('requests', this.key));
    if (before === 'waiting' && request.state !== 'waiting') say(verdict(request));
  }

  /** @param {string | undefined} option @param {string} text */
  answer(option, text = '') {
    const last = this.tap, unsure = last?.refused === 'unavailable' && last.answer.option === option && last.answer.text === text;
    this.send({ id: unsure ? last.answer.id : newID(), option, text, seen: this.request?.seen, ticked: this.form.ticked });
  }

  /** @param {API.Answer} answer */
  send(answer) {
    this.act(async () => {
      /** @type {Sending} */
      const tap = this.tap = { answer, at: serverTime(), earlier: this.request?.mine?.at };
      await call('POST', `${pathOf('requests', this.key)}/answer`, answer).catch(failure => {
        tap.refused = failure.code;
        if (failure.code !== 'closed' && failure.code !== 'no-route') throw failure;
      });
    });
  }

  draw() {
    const { request, file } = this;
    if (!request) return this.absent('This request is not known');
    if (request.state !== 'waiting') return outcomePane(this, request);
    if (this.tap?.refused === 'no-route') return outcomePane(this, { ...request, state: 'gone' });
    this.#warn(request);
    if (file) return this.#filePane(file);
    return pane(`request ${this.key}`, request.warning ? 'dangerous' : '',
      request.warning && el('div.stripes', { 'data-key': 'stripes' }), meter(request), question(request), band(request),
      answerBar(this, request), this.#facts(request), this.#before(request));
  }

  /** @param {API.Request} request */
  #warn({ expires }) {
    if (!expires || state.lost) return;
    const left = (expires - serverTime()) / 1000, passed = [15, 60].find(mark => left <= mark && this.#left > mark);
    if (passed && left > 0) say(`${count(Math.ceil(left), 'second')} left`);
    this.#left = left;
  }

  /** @param {API.Request} request */
  #facts(request) {
    const written = request.before?.filter(step => step.named).at(-1), names = named(request.names ?? []);
    const atWork = request.started && `, at work for ${span(serverTime() - request.started)}`;
    return facts({
      Tool: !request.shell && request.kind === 'permission' && mono(request.tool),
      Where: [mono(request.host), mono(request.cwd)],
      For: [mono(request.title), el('small', {}, mono(request.agent) ?? 'An agent', ` of ${request.party}`, atWork)],
      Names: names.length > 0 && [el('span', {}, names),
        written && el('small', {}, 'The agent wrote the file. ', this.#show(written, 'Show it')),
        el('small', {}, 'It may touch more than it names.')],
      'Agent says': request.says && whole(request.says),
    });
  }

  /** @param {API.Request} request */
  #before({ before = [] }) {
    const lines = before.map(step => ({
      at: step.at,
      what: [`${step.verb} `, inline(step.text), step.by && `, approved by ${step.by}`, ' ', this.#show(step, 'Show the file')],
    }));
    return lines.length > 0 && el('div.before', { 'data-key': 'before' }, el('h2', {}, 'Before this request'), timeline(lines));
  }

  /** @param {API.Step} step @param {string} label */
  #show({ file }, label) {
    const read = async () => void (this.file = await call('GET', `${pathOf('requests', this.key)}/${pathOf('steps', file ?? '')}`));
    return file && el('button.within', { type: 'button', onclick: () => this.act(read) }, label);
  }

  /** @param {API.File} file */
  #filePane(file) {
    const onclick = () => {
      this.file = undefined;
      state.redraw();
    };
    return pane('file', '', head('What the agent wrote', mono(file.path), '. The file may have changed since.'),
      el('div.pad.small', {}, whole(file.text)), bar(el('button.button', { type: 'button', onclick }, 'Back to the request')));
  }
}

/** @param {API.Request} request */
function meter({ asked, expires }) {
  if (!expires || state.lost) return undefined;
  const share = Math.min(1, Math.max(0, (expires - serverTime()) / Math.max(1, expires - asked)));
  return el('svg.meter', { 'aria-hidden': true }, el('rect', { width: `${(100 * share).toFixed(1)}%`, height: '100%' }));
}

/** @type {Record<string, string>} */
const QUESTIONS = {
  permission: 'Allow this?', input: 'Answer this question?', auth: 'The agent needs a sign-in',
  review: 'Review this?', form: 'Fill in a form?',
};
const THEN = { deny: ', then it is denied', ask: ', then it is asked at the terminal' };

/** @param {API.Request} request */
function question(request) {
  const { asked, expires, warning, shell, kind, may, else: then } = request;
  const denyOnly = may.deny && !may.allow && request.limit && 'This can only be denied';
  const silence = (then === 'deny' || then === 'ask') && THEN[then];
  const left = expires ? [el('b', {}, timer(expires - serverTime())), ' left', silence] : 'No time limit';
  return el('div.question', { 'data-key': 'question' },
    state.lost ? el('p.until', {}, 'Time left is unknown') : el('p.until', {}, `Asked at ${clock(asked)}. `, left),
    warning && el('p.signed.danger', {}, icon('stop'), `Dangerous: ${warning.sign}`),
    heading(denyOnly || warning?.question || fileQuestion(request) ||
      (shell ? 'Run this command?' : QUESTIONS[kind] ?? 'The agent asks for you')));
}

/** @param {API.Request} request */
function band(request) {
  const { labels = 0, hidden, shell, command } = request;
  if (hidden) return el('p.notice', {}, unseen(request));
  const marked = labels === 1 ? '1 place hides something or pretends to be something else. It is marked yellow.'
    : `${labels} places hide something or pretend to be something else. They are marked yellow.`;
  return el('div.band', { 'data-key': 'band', class: shell && 'shell' },
    whole(command), changes(request), endOf(request), labels > 0 && el('small', {}, marked));
}

/** For example "Branch main on origin, 1 file". @param {API.Name[]} names @returns {Piece[]} */
function named(names) {
  const files = names.filter(name => name.kind === 'file').length, others = names.filter(name => name.kind !== 'file');
  const pieces = others.flatMap(({ kind, text }, i) => {
    if (i === 0) return [`${kind[0].toUpperCase()}${kind.slice(1)} `, mono(text)];
    return [kind === 'remote' && others[i - 1].kind === 'branch' ? ' on ' : `, ${kind} `, mono(text)];
  });
  return files ? [...pieces, others.length > 0 && ', ', count(files, 'file')] : pieces;
}
