// Loads and queries the data of the page. All script files are concatenated and share one scope.
'use strict';

/**
 * @typedef {string[]} Part A pattern, followed by the patterns that are denied in it.
 * @typedef {{thing: number, means: number, parts?: Part[], label?: string, hidden?: boolean, new?: boolean}} Line
 * @typedef {{account: number, kind: string, name: string, subjects?: string[], writeNote?: string, readNote?: string}} Thing
 * @typedef {{name: string, ends?: number, why?: string, own?: Record<string, string>}} Member
 * @typedef {{pub?: string[], pubDeny?: string[], sub?: string[], subDeny?: string[], responses?: boolean}} Rights
 * @typedef {{account: number, name: string, count?: number, profile?: boolean, everything?: boolean, unknown?: boolean,
 *   refused?: boolean, members: Member[], rights?: Rights[], writes?: Line[], reads?: Line[]}} Group
 * @typedef {{time: string, unsure?: boolean, accounts: string[], things: Thing[], groups: Group[]}} Data
 * @typedef {'writes' | 'reads'} Direction
 * @typedef {{group: Group, line: Line}} Edge
 * @typedef {Data & {edges: Record<Direction, Edge[]>[], wide: Map<string, number>}} Site
 */

const DIRECT = 1, SELECTED = 2, DELETES = 4, CHANGES = 8, COPIES = 16, OVERHEARS = 32;
const ITSELF = DIRECT | SELECTED, MANAGES = DELETES | CHANGES;

/** @type {Site | undefined} */
let parsed;

/** Reads the data when it is first needed, so that a large page opens at once. */
function site() {
  if (parsed) return parsed;
  /** @type {Data} */
  const data = JSON.parse(byId('data').textContent ?? '');
  parsed = { ...data, edges: data.things.map(() => ({ writes: [], reads: [] })), wide: new Map() };
  for (const [i, thing] of data.things.entries()) {
    if (!thing.name) parsed.wide.set(thing.kind + thing.account, i);
  }
  for (const group of data.groups) {
    for (const line of group.writes ?? []) parsed.edges[line.thing].writes.push({ group, line });
    for (const line of group.reads ?? []) parsed.edges[line.thing].reads.push({ group, line });
  }
  return parsed;
}

/** The edges of a row about a whole account. @param {string} kind @param {number} account @param {Direction} dir */
function wideEdges(kind, account, dir) {
  return site().edges[site().wide.get(kind + account) ?? -1]?.[dir] ?? [];
}

/** All edges to a thing, including account-wide rights. @param {number} i @param {Direction} dir @returns {Edge[]} */
function edgesTo(i, dir) {
  const thing = site().things[i], own = site().edges[i][dir], listed = new Set(own.map(e => e.group));
  const wide = thing.name ? wideEdges(thing.kind === 'subject' ? 'subjects' : 'streams', thing.account, dir) : [];
  const inherited = wide.filter(e => !listed.has(e.group)).map(({ group, line }) => {
    const parts = thing.subjects ? undefined : line.parts;
    return { group, line: { thing: i, means: line.means, parts, label: line.label?.replace(/( · )?with exceptions$/, '') } };
  });
  return [...own.filter(e => e.line.means), ...inherited];
}

/** @param {Group} group @param {Direction} dir @returns {Edge[]} */
function shownEdges(group, dir) {
  return (group[dir] ?? []).filter(line => !line.hidden).map(line => ({ group, line }));
}

/** Sorts important edges first, so that "and 2 more" does not hide them. @param {Edge[]} edges */
function ranked(edges) {
  const rank = (/** @type {Line} */ l) => [l.means & MANAGES, l.new, l.means & ITSELF && !l.parts, l.means & ITSELF, 1].findIndex(Boolean);
  return [...edges].sort((a, b) => rank(a.line) - rank(b.line) || b.group.members.length - a.group.members.length);
}

/** @param {Edge[]} edges */
function usersOf(edges) {
  return edges.reduce((n, e) => n + e.group.members.length, 0);
}

/** Fills in a member's own names. @param {string} text @param {Member} [member] */
function expand(text, member) {
  return Object.entries(member?.own ?? {}).reduce((done, [slot, value]) => done.split(`{${slot}}`).join(value), text);
}

/** The subjects that both patterns match. @param {string[]} a @param {string[]} b @returns {string[] | null} */
function intersect(a, b) {
  const both = [];
  for (let i = 0; i < a.length && i < b.length; i++) {
    if (a[i] === '>' || b[i] === '>') return [...both, ...(a[i] === '>' ? b : a).slice(i)];
    if (a[i] !== b[i] && a[i] !== '*' && b[i] !== '*') return null;
    both.push(a[i] === '*' ? b[i] : a[i]);
  }
  return a.length === b.length ? both : null;
}

/** Whether some subject is in both parts and denied in neither. A placeholder matches any name. @param {Part} a @param {Part} b */
function overlap(a, b) {
  const tokens = (/** @type {string} */ pattern) => pattern.split('.').map(token => (token.includes('{') ? '*' : token));
  const both = intersect(tokens(a[0]), tokens(b[0]));
  if (!both) return false;
  // A space stands for a token that no deny names. Below a final ">", every length up to that of the longest deny is tried.
  const denies = [...a.slice(1), ...b.slice(1)].map(deny => deny.split('.'));
  const subject = both.map(token => (token === '*' || token === '>' ? ' ' : token));
  while (denies.some(deny => intersect(deny, subject))) {
    if (both.at(-1) !== '>' || denies.every(deny => deny.length < subject.length)) return false;
    subject.push(' ');
  }
  return true;
}

/** The members of an edge whose subjects overlap those of a line. @param {Line} line @param {Member[]} from @param {Edge} other */
function meeting(line, from, other) {
  const partsOf = (/** @type {Line} */ l, /** @type {Member=} */ member) =>
    (l.parts && !(l.means & SELECTED) ? l.parts.map(part => part.map(text => expand(text, member))) : [['>']]);
  const meet = (/** @type {Part[]} */ a, /** @type {Part[]} */ b) => a.some(p => b.some(q => overlap(p, q)));
  if (!line.parts || !other.line.parts) return other.group.members;
  // Two large groups are compared by their common pattern, not member by member.
  const ours = from.length * other.group.members.length > 50000 ? partsOf(line, undefined) : from.flatMap(member => partsOf(line, member));
  return other.group.members.filter(member => meet(ours, partsOf(other.line, member)));
}
