// The history of answers. Its filters are kept in the URL.
import { call } from './api.js';
import { el, icon } from './dom.js';
import { STATES } from './outcome.js';
import { address, desk, here, serverTime, state } from './state.js';
import { View, choice, heading, links, pane } from './view.js';
import { HOUR, clock, commandOf, count, manyParties, mono, partyOf, span } from './words.js';

const HASTY = 2000;

/** @typedef {{name: string, label: string, options: string[][]}} Menu  An option is a value and its label. */

/** @param {API.History} page @returns {Menu[]} */
function menus({ sessions = [], parties = [], owners = [] }) {
  const party = { name: 'party', label: 'Party', options: [['', 'All'], ...owners.map(owner => [owner, owner])] };
  return [
    { name: 'when', label: 'When', options: [['', 'Today'], ['hour', 'Last hour'], ['yesterday', 'Yesterday'], ['week', 'Last 7 days']] },
    ...manyParties(owners) || here().has('party') ? [party] : [],
    { name: 'session', label: 'Session', options: [['', 'All'], ...sessions.map(({ id, label }) => [id, label])] },
    { name: 'answer', label: 'Answer', options: [['', 'All'], ...Object.entries(STATES).map(([id, [label]]) => [id, label])] },
    { name: 'by', label: 'Answered by', options: [['', 'Anybody'], ...parties.map(party => [party, party]),
      ['_rule', 'A rule'], ['_terminal', 'The terminal'], ['_nobody', 'Nobody']] },
    { name: 'within', label: 'Answered within',
      options: [['', 'Any time'], ['2000', '2 seconds'], ['10000', '10 seconds'], ['60000', '1 minute']] },
  ];
}

/** @returns {{since: number, until?: number, words: string}} */
function period() {
  const now = serverTime(), midnight = (/** @type {number} */ days) => new Date(now).setHours(-24 * days, 0, 0, 0);
  switch (here().get('when')) {
    case 'hour': return { since: now - HOUR, words: 'in the last hour' };
    case 'yesterday': return { since: midnight(1), until: midnight(0), words: 'yesterday' };
    case 'week': return { since: now - 7 * 24 * HOUR, words: 'in the last 7 days' };
    default: return { since: midnight(0), words: 'today' };
  }
}

/** The address with other filters, at its first page. @param {Record<string, string>} changes an empty value drops the filter */
function changed(changes) {
  const parts = here();
  for (const [name, value] of Object.entries({ before: '', ...changes })) {
    if (value) parts.set(name, value);
    else parts.delete(name);
  }
  return address(parts);
}

export class HistoryView extends View {
  tab = 'history';
  /** @type {API.History | undefined} */
  page;
  expanded = false;

  async read() {
    const query = here(), { since, until } = period();
    for (const name of ['history', 'when']) query.delete(name);
    query.set('since', String(since));
    if (until) query.set('until', String(until));
    this.page = await call('GET', `history?${query}`);
  }

  /** Changes a filter without replacing the view, so that the focus stays. @param {string} name @param {string} value */
  #filter(name, value) {
    history.replaceState(null, '', changed({ [name]: value }));
    state.redraw();
    this.refresh();
  }

  draw() {
    const { page } = this;
    if (!page) return this.absent('No history');
    const rows = page.rows ?? [], many = manyParties(page.owners), failed = this.failure && el('p.pad.danger', {}, this.failure.message);
    const more = links(here().has('before') && el('a.link', { href: changed({}) }, 'Newest'),
      page.next && el('a.link', { href: changed({ before: page.next }) }, 'Older requests'));
    if (desk.matches) {
      return pane('table', '', el('div.unseen', {}, heading('History')), this.#filters(page), failed, summary(page),
        el('div.table', {}, rows.length > 0 && table(rows, many), more));
    }
    return pane('history', 'list',
      el('div.head', {}, heading('History'), this.#chips(page), this.expanded && this.#filters(page),
        el('p', {}, page.matched < page.total && `${page.matched} of `, `${count(page.total, 'request')} ${period().words}`)),
      failed, el('ul.rows', {}, rows.map(row => listRow(row, many))), el('div.pad', {}, more));
  }

  /** @param {API.History} page */
  #filters(page) {
    const parts = here();
    /** @param {string} name */
    const set = name => (/** @type {{target: HTMLInputElement}} */ { target }) => this.#filter(name, target.value);
    return el('div.filters', { 'data-key': 'filters', role: 'search' },
      menus(page).map(({ name, label, options }) => {
        const value = parts.get(name) ?? '', known = options.some(([id]) => id === value), look = name === 'session' && 'mono';
        return el('label.field', {}, el('span', {}, label), el('select', { name, class: Boolean(value) && look, onchange: set(name) },
          [...options, ...known ? [] : [[value, 'Another']]].map(([id, text]) =>
            el('option', { value: id, selected: id === value, class: Boolean(id) && look }, text))));
      }),
      el('label.field', {}, el('span', {}, 'Command has'),
        el('input', { type: 'search', value: parts.get('has') ?? '', autocapitalize: 'off', oninput: set('has') })),
      choice('checkbox', 'dangerous', parts.has('dangerous'), on => this.#filter('dangerous', on ? '1' : ''), 'Dangerous'));
  }

  /** @param {API.History} page */
  #chips(page) {
    const parts = here(), labels = new Map([['session', 'One session'], ['has', 'Some text'], ['dangerous', 'Dangerous']]);
    for (const { name, label, options } of menus(page)) {
      if (!labels.has(name)) labels.set(name, options.find(([id]) => id === parts.get(name))?.[1] ?? label);
    }
    const toggle = () => {
      this.expanded = !this.expanded;
      state.redraw();
    };
    return el('div.chips', {}, [...labels].filter(([name]) => parts.get(name)).map(([name, label]) =>
      el('button.button.low.main', { 'data-key': name, 'aria-label': `Drop the filter ${label}`, onclick: () => this.#filter(name, '') },
        label, icon('no'))),
    el('button.button.low', { 'aria-expanded': String(this.expanded), onclick: toggle }, this.expanded ? 'Fewer filters' : 'More filters'));
  }
}

/** @param {API.History} page */
function summary({ total, matched, rules, people, nobody, hasty }) {
  return el('p.pad', {}, el('b', {}, `${count(total, 'request')} ${period().words}.`),
    ` Rules answered ${rules}, people ${people}, nobody ${nobody}. `, matched < total && `The filters leave ${matched}. `,
    hasty > 0 && el('a', { href: changed({ answer: 'approved', within: String(HASTY) }) },
      `${hasty} ${hasty === 1 ? 'was' : 'were'} approved in under 2 seconds`));
}

/** @param {API.Row} row */
function by({ outcome }) {
  if (outcome?.via === 'rule') return outcome.by ? `rule of ${outcome.by}` : 'a rule';
  return { person: outcome?.by, terminal: 'at the terminal', agent: 'not proven' }[outcome?.via ?? ''] ?? 'nobody';
}

/** @param {API.Row} row */
function after({ outcome, asked, state: how }) {
  if (!outcome || outcome.via === 'rule') return undefined;
  const ms = outcome.at - asked;
  return how === 'approved' && outcome.via === 'person' && ms < HASTY ? el('b.soon', {}, span(ms)) : span(ms);
}

/** @param {API.Row} row */
const timeOf = row => clock(row.outcome?.at ?? row.asked);

/** @param {API.Row[]} rows @param {boolean} many parties */
function table(rows, many) {
  const columns = ['Time', 'Command', ...many ? ['Party'] : [], 'For', 'Answer', 'By', 'After'];
  return el('table', {}, el('thead', {}, el('tr', {}, columns.map(name => el('th', {}, name)))),
    el('tbody', {}, rows.map(row => el('tr', { 'data-key': row.key },
      el('td', { class: row.dangerous && 'striped' }, timeOf(row), row.dangerous && el('span.unseen', {}, ', dangerous')),
      el('td', {}, el('a', { href: address({ request: row.key }) }, commandOf(row))),
      many && el('td', {}, row.party), el('td', {}, mono(row.title)),
      el('td', {}, el('span.signed', {}, icon(STATES[row.state][1]), STATES[row.state][0])),
      el('td', {}, by(row)), el('td', {}, after(row))))));
}

/** @param {API.Row} row @param {boolean} many parties */
function listRow(row, many) {
  return el('li', { 'data-key': row.key, class: row.dangerous && 'striped' }, el('a.row', { href: address({ request: row.key }) },
    el('span', {}, row.dangerous && el('span.unseen', {}, 'Dangerous: '), commandOf(row)), el('small', {}, timeOf(row)),
    el('span.small', {}, many && partyOf(row), `${STATES[row.state][0]}, ${by(row)}`), el('small', {}, after(row))));
}
