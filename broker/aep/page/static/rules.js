// The list of active rules, and the form for a new rule.
import { SCROLL } from './answer.js';
import { call, newID, pathOf } from './api.js';
import { el } from './dom.js';
import { button, endOf, endSeen } from './guard.js';
import { address, serverTime, state } from './state.js';
import { View, bar, choice, go, hasty, head, heading, pane } from './view.js';
import { DAY, HOUR, count, mono, span, whole } from './words.js';

/** @param {{command?: string, more?: boolean}} rule */
const pattern = ({ command, more }) => `${command}${more ? ' …' : ''}`;

const IDLE = 'It approves nothing: its command or folder is redacted, so requests cannot be told apart. Make it again.';

export class RulesView extends View {
  tab = 'rules';
  /** @type {API.Rules | undefined} */
  rules;

  async read() {
    this.rules = await call('GET', 'rules');
  }

  draw() {
    if (!this.rules) return this.absent('No rules');
    const { list = [], by_rules: answered } = this.rules;
    const intro = list.length ? `${list.length === 1 ? 'It' : 'They'} answered ${count(answered, 'request')} in the last hour.`
      : '"Approve for longer" on a request makes one.';
    return pane('rules', 'list rules',
      head(list.length ? count(list.length, 'rule') : 'No rules', intro, ' Dangerous requests always come to a person.'),
      el('ul.rows', {}, list.map(rule => this.#row(rule))), this.note && el('p.pad', {}, this.note), hasty());
  }

  /** @param {API.Rule} rule */
  #row(rule) {
    const takeBack = () => this.act(() => call('DELETE', pathOf('rules', rule.key)).then(() => 'The rule is taken back.'));
    const who = rule.scope === 'session' ? [`One session of ${rule.party}`, rule.title && ': ', mono(rule.title)]
      : [`All sessions of ${rule.party}`];
    const scope = [...who, rule.cwd && ' in ', mono(rule.cwd), rule.host && ' on ', mono(rule.host)];
    const about = `rule-${rule.key}`;
    return el('li.rule', { 'data-key': rule.key },
      el('div', { id: about }, rule.command ? mono(pattern(rule)) : el('span.quiet', {}, 'Command not visible'), el('small', {}, scope),
        rule.idle ? el('small.soon', {}, IDLE) : rule.also && el('small', {}, rule.also),
        el('small', {}, `By ${rule.by}, ${span(rule.ends - serverTime())} left, ${rule.used ? count(rule.used, 'time') : 'not used yet'}`)),
      rule.remove && button('button.low', 'Take back', takeBack, { off: Boolean(state.lost), about }));
  }
}

export class NewRuleView extends View {
  back = { href: address({ request: this.key }), label: 'Request' };
  /** @type {API.Request | undefined} */
  request;
  /** @type {API.Offer | undefined} Loaded once, so that the choices do not change during a tap. */
  offer;
  /** @type {API.Choice | undefined} */
  chosen;
  lasts = 8 * HOUR;

  async read() {
    this.request = await call('GET', pathOf('requests', this.key));
    this.offer ??= await call('GET', `${pathOf('requests', this.key)}/rule`);
    this.chosen ??= this.offer?.choices[0];
  }

  draw() {
    const { request, offer, chosen } = this;
    if (!request || !offer || !chosen) return this.absent('This request is not known');
    const waits = request.state === 'waiting', unseen = waits && !endSeen(request), hint = this.note || unseen && SCROLL;
    const make = () => this.act(async () => {
      const rule = { id: newID(), seen: request.seen, more: chosen.more, scope: chosen.scope, seconds: this.lasts / 1000 };
      await call('POST', `${pathOf('requests', this.key)}/rule`, rule);
      location.replace('#rules');
      return 'The rule is made.';
    });
    return pane(`rule ${this.key}`, '',
      el('div.question', {}, heading('Approve for longer'),
        el('p.quiet', {}, 'A rule answers in your name. You can take it back at any time.')),
      el('div.band', {}, whole([{ text: pattern(chosen) }]),
        el('small', {}, chosen.also ?? 'Exactly this command')),
      el('div.pad.stack', {}, offer.note && el('p', {}, offer.note),
        waits && el('div', {}, el('small', {}, 'It also approves the request that waits:'), whole(request.command), endOf(request)),
        this.#wider(offer, chosen), this.#scopes(request, offer, chosen), this.#ends(chosen)),
      bar(el('p.notice.preview', {}, `In the last 24 hours it would have answered ${chosen.would} of ${count(offer.total, 'request')}. `,
        `It ends within ${span(this.lasts)}.`),
        hint && el('p', { id: 'hint' }, hint), button('button', 'Cancel', () => go(this.back.href)),
        button('button.main', 'Make the rule', make, { off: Boolean(state.lost || this.busy || unseen), about: 'hint' })));
  }

  /** @param {API.Request} request @param {API.Offer} offer @param {API.Choice} chosen */
  #scopes({ title, cwd, host, party }, offer, chosen) {
    /** @type {Record<string, import('./dom.js').Piece[]>} */
    const labels = {
      session: ['This session', cwd && ' in ', mono(cwd), el('small', {}, mono(title))],
      folder: ['All sessions in ', mono(cwd), ` of ${party}`],
      party: [`All sessions of ${party}, in any folder`],
    };
    const where = () => host && el('small', {}, 'Only on the host ', mono(host));
    return fieldset('For whom', offer.choices.filter(({ more }) => more === chosen.more)
      .map(one => choice('radio', 'scope', one === chosen, () => this.chosen = one, ...labels[one.scope], where())));
  }

  /** @param {API.Offer} offer @param {API.Choice} chosen */
  #wider(offer, chosen) {
    const other = offer.choices.find(one => one.scope === chosen.scope && one !== chosen);
    return other && choice('checkbox', 'more', Boolean(chosen.more), () => this.chosen = other, 'Also with other arguments');
  }

  /** @param {API.Choice} chosen */
  #ends({ scope }) {
    const day = new Date(serverTime() + 7 * DAY).toLocaleDateString('en-GB', { weekday: 'long', day: 'numeric', month: 'long' });
    /** @param {number} ms @param {import('./dom.js').Piece[]} label */
    const end = (ms, ...label) => choice('radio', 'lasts', this.lasts === ms, () => this.lasts = ms, ...label);
    return fieldset('Until', [end(8 * HOUR, scope === 'session' ? 'The session ends, at most 8 hours' : '8 hours from now'),
      end(7 * DAY, day, el('small', {}, `7 days, the longest there is${scope === 'session' ? ', or the session ends' : ''}`))]);
  }
}

/** @param {string} legend @param {Element[]} choices */
const fieldset = (legend, choices) => el('fieldset', { 'data-key': legend }, el('legend', {}, legend), choices);
