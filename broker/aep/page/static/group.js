// A group of similar requests. Each is shown whole and gets its own answer.
import { reconnect } from './answer.js';
import { call, newID, pathOf } from './api.js';
import { el } from './dom.js';
import { button, endOf, endSeen } from './guard.js';
import { verdict } from './outcome.js';
import { address, state } from './state.js';
import { View, bar, go, head, links, pane, toList } from './view.js';
import { count, mono, whole } from './words.js';

const SCROLL = 'Scroll through all commands to approve them.';

export class GroupView extends View {
  back = { href: '#' };
  /** @type {API.Group | undefined} Keeps the members of the first load, so that none is added unseen and no row moves. */
  group;
  /** @type {Set<string>} */
  unticked = new Set();
  /** @type {Map<string, string>} The result of each answer, by request key. */
  sent = new Map();

  async read() {
    /** @type {API.Group} */
    const fresh = await call('GET', pathOf('groups', this.key));
    const { members = [] } = this.group ??= fresh;
    for (const [i, member] of members.entries()) {
      if (member.state !== 'waiting') continue;
      members[i] = fresh.members?.find(({ key }) => key === member.key) ?? await call('GET', pathOf('requests', member.key));
    }
  }

  /** @param {API.Request} member */
  #open(member) {
    return member.state === 'waiting' && !member.alone && Boolean(member.may.allow) && !this.sent.has(member.key);
  }

  /** @param {string} option @param {API.Request[]} chosen */
  #answer(option, chosen) {
    this.act(async () => {
      const members = chosen.map(({ key, seen }) => ({ key, seen }));
      /** @type {API.GroupSent} */
      const { sent, refused = {} } = await call('POST', 'answers', { id: newID(), option, members });
      for (const { key } of chosen) this.sent.set(key, refused[key]?.detail ?? 'Sent. The agent has not confirmed.');
      return `${count(sent, 'answer')} sent${sent < chosen.length ? `, ${chosen.length - sent} refused` : ''}.`;
    });
  }

  draw() {
    if (!this.group) return this.absent('These requests no longer wait');
    const { members = [], program, cwd, host, party } = this.group;
    if (!members.length) return pane('none', '', head('These requests no longer wait'), bar(toList()));
    return pane(`group ${this.key}`, '',
      head(members.length === 1 ? '1 request is left' : `${members.length} requests are alike`,
        'All run ', mono(program), cwd && ' in ', mono(cwd), host && ' on ', mono(host), `, for ${party}`),
      el('ul.rows', {}, members.map(member => this.#row(member))), this.#bar(members));
  }

  /** @param {API.Request} member */
  #row(member) {
    const { key } = member, open = this.#open(member);
    const onchange = () => {
      if (!this.unticked.delete(key)) this.unticked.add(key);
      state.redraw();
    };
    const why = this.sent.get(key) ?? (member.alone && `${member.alone}.`);
    const alone = !open && [why, ' ', el('a', { href: address({ request: key }) }, 'Open it alone')];
    const status = member.state === 'waiting' ? alone : verdict(member);
    return el('li', { 'data-key': key }, el('label.choice.member', {},
      el('input', { type: 'checkbox', checked: open && !this.unticked.has(key), disabled: !open, onchange }),
      el('span.shell', {}, whole(member.command), endOf(member), el('small', { class: open && 'line' }, status || mono(member.title)))));
  }

  /** @param {API.Request[]} members */
  #bar(members) {
    const open = members.filter(member => this.#open(member)), chosen = open.filter(({ key }) => !this.unticked.has(key));
    const note = this.note || members.every(({ limit }) => limit === 'look') && 'Your login may look, not answer.';
    if (!open.length) return bar(note && el('p', {}, note), toList());
    const off = Boolean(state.lost || this.busy || !chosen.length), unseen = !chosen.every(endSeen), hint = note || unseen && SCROLL;
    const model = chosen.find(({ may }) => may.rule);
    return bar(hint && el('p', { id: 'hint' }, hint),
      button('button.deny', `Deny ${chosen.length}`, () => this.#answer('deny', chosen), { off, sign: 'no', key: 'deny' }),
      button('button.main', `Approve ${chosen.length}`, () => this.#answer('allow', chosen),
        { off: off || unseen, sign: 'yes', key: 'allow', about: 'hint' }),
      state.lost ? reconnect() : links(model && button('link', 'Approve for longer', () => go(address({ rule: model.key })))));
  }
}
