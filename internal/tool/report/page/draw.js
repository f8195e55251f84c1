// Builds small DOM elements. Names are only ever inserted as text nodes.
'use strict';

/** @typedef {Node | string} Piece */

const NAMES_IN_CELL = 3, NAMES_IN_PRINT = 30, ROWS = 60;

/** @param {string} id */
function byId(id) {
  return /** @type {HTMLElement} */ (document.getElementById(id));
}

/** @param {string} tag @param {Record<string, string>} attributes @param {Piece[]} children */
function el(tag, attributes, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(...children);
  return element;
}

/** @param {number} n */
function number(n) {
  return String(n).replace(/\B(?=(\d{3})+$)/g, ',');
}

/** @param {number} n @param {string} noun */
function count(n, noun) {
  return `${number(n)} ${noun}${n === 1 ? '' : 's'}`;
}

/** @param {string} [text] @returns {Piece[]} */
function label(text) {
  return text ? [' ', el('span', { class: 'label' }, text)] : [];
}

/** @param {string} kind @param {string} name @param {number} account */
function address(kind, name, account) {
  const choice = new URLSearchParams({ [kind]: name });
  if (site().accounts.length > 1) choice.set('account', site().accounts[account]);
  return `#${choice}`.replaceAll('*', '%2A').replaceAll('%7E', '~'); // as Go escapes it
}

/** @param {string} href @param {string} text @param {string} [n] */
function link(href, text, n) {
  return el('a', { href }, el('bdi', {}, text), ...(n ? ['\u00a0', el('span', { class: 'count' }, `(${n})`)] : []));
}

/** @param {number} i */
function thingLink(i) {
  const { kind, name, account } = site().things[i];
  const whole = { copies: 'any subject', streams: 'every stream', subjects: 'every subject' }[kind];
  return link(address(kind, name, account), name || `${whole} in ${site().accounts[account]}`);
}

/** Names a group, or some of its members. @param {Group} group @param {Member[]} members */
function groupLink(group, members = group.members) {
  if (members.length === 1) return link(address('user', members[0].name, group.account), members[0].name);
  const all = number(group.members.length), some = members.length < group.members.length && `${number(members.length)} of ${all}`;
  return link(address('group', members[0].name, group.account), group.name, some || (group.count ? all : ''));
}

/** The label after the name at one end of an edge. @param {Edge} edge @param {number} account of that end @param {string} [text] */
function edgeLabel({ group, line }, account, text = line.label) {
  const abroad = site().things[line.thing].account !== group.account && `in ${site().accounts[account]}`;
  return [...label([abroad, text].filter(Boolean).join(' · ')), ...(line.new ? [' ', el('span', { class: 'new' }, 'new')] : [])];
}

/** @template T @param {T[]} items @param {(item: T) => Piece[]} draw @returns {Piece[]} */
function commas(items, draw) {
  return items.flatMap((item, i) => (i ? [', ', ...draw(item)] : draw(item)));
}

/** The first names and "and 2 more". @template T @param {T[]} items @param {string | null} href @param {(item: T) => Piece[]} draw */
function nameList(items, href, draw) {
  if (items.length <= NAMES_IN_CELL + 1) return commas(items, draw);
  const more = `${number(items.length - NAMES_IN_CELL)}\u00a0more`;
  const beyond = items.length > NAMES_IN_PRINT ? ` and ${number(items.length - NAMES_IN_PRINT)}\u00a0more` : '';
  return [
    ...commas(items.slice(0, NAMES_IN_CELL), draw),
    el('span', { class: 'scripted' }, ' and ', href ? el('a', { href }, more) : el('button', { class: 'unfold' }, more)),
    el('span', { class: 'rest' }, ', ', ...commas(items.slice(NAMES_IN_CELL, NAMES_IN_PRINT), draw), beyond),
  ];
}

/** Replaces "and 2 more" with the remaining names. @param {Element} button */
function unfold(button) {
  const rest = button.parentElement?.nextElementSibling;
  rest?.classList.remove('rest');
  rest?.querySelector('a')?.focus();
  button.parentElement?.remove();
}
