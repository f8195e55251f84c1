// The search field.
'use strict';

/** @typedef {{name: string, kind: string, account: number, link: () => HTMLElement}} Entry */

const RESULTS = 10;

/** @type {Entry[] | undefined} */
let searchable;

/** Exact names come first, then those that begin with the text. @param {string} text */
function matches(text) {
  const { things, groups } = site();
  searchable ??= [
    ...things.map((thing, i) => ({ ...thing, link: () => thingLink(i) })),
    ...groups.filter(g => g.count).map(g => ({ name: g.name, kind: 'users', account: g.account, link: () => groupLink(g) })),
    ...groups.flatMap(g => g.members.map(m =>
      ({ name: m.name, kind: g.profile ? 'profile' : 'user', account: g.account, link: () => groupLink(g, [m]) }))),
  ];
  const lower = text.toLowerCase();
  const rank = (/** @type {Entry} */ { name }) =>
    [name === text, name.toLowerCase() === lower, name.toLowerCase().startsWith(lower), true].indexOf(true);
  return searchable.filter(entry => entry.name.toLowerCase().includes(lower)).sort((a, b) => rank(a) - rank(b));
}

/** Shows the results for a text, or closes them for "". @param {string} text */
function search(text) {
  const found = text ? matches(text) : [];
  byId('found').replaceChildren(...found.slice(0, RESULTS).map((entry, i) => {
    const option = entry.link(), { accounts } = site();
    option.append(...label(accounts.length > 1 ? `${entry.kind} in ${accounts[entry.account]}` : entry.kind));
    option.setAttribute('role', 'option');
    return Object.assign(option, { id: `found-${i}`, tabIndex: -1 });
  }));
  const more = found.length > RESULTS ? `and ${number(found.length - RESULTS)} more` : '';
  byId('results').hidden = !text;
  byId('status').textContent = found.length ? more : 'No such name in this report.';
  byId('search').setAttribute('aria-expanded', String(Boolean(text)));
  selectResult(0);
}

/** @param {number} at */
function selectResult(at) {
  const options = [...byId('found').children], chosen = options.at(at % options.length);
  for (const option of options) option.setAttribute('aria-selected', String(option === chosen));
  byId('search').setAttribute('aria-activedescendant', chosen?.id ?? '');
}

function startSearch() {
  const input = /** @type {HTMLInputElement} */ (byId('search'));
  const update = () => search(input.value.trim());
  const clear = () => search(input.value = '');
  input.addEventListener('input', update);
  input.addEventListener('focus', update);
  input.addEventListener('blur', () => search(''));
  byId('results').addEventListener('mousedown', event => event.preventDefault()); // losing the focus would close the list before the click
  byId('found').addEventListener('click', clear);
  input.addEventListener('keydown', event => {
    const options = [...byId('found').querySelectorAll('a')], at = options.findIndex(o => o.matches('[aria-selected=true]'));
    const action = {
      ArrowDown: () => selectResult(at + 1), ArrowUp: () => selectResult(at - 1), Enter: () => options[at]?.click(), Escape: clear,
    }[event.key];
    if (!action || !input.value || event.isComposing) return;
    event.preventDefault();
    event.stopPropagation();
    action();
  });
  update();
}
