// The files that a request writes or edits: a new file as code, and an edit as a diff.
import { el } from './dom.js';
import { code, mono } from './words.js';

/** @type {Record<string, string[]>} The sign and the name of each kind of block. */
const KINDS = { added: ['+', 'added'], removed: ['−', 'removed'], gap: ['⋮', 'lines left out'], unknown: ['?', 'added or removed'] };

/** The sign stands in a column of its own, which the agent's text cannot reach. @param {API.Block} block */
function lines({ kind = '', text }) {
  const [sign, name] = KINDS[kind] ?? [];
  return el('div.lines', { class: sign && kind }, el('span', { role: sign && 'img', 'aria-label': name }, sign), code(text));
}

/** @param {API.Request} request */
export function changes({ files = [] }) {
  return files.filter(file => file.blocks).map(({ path, verb, blocks = [] }) =>
    el('div.file', { class: verb === 'Write' && 'new' }, files.length > 1 && el('p', {}, mono(path)), blocks.map(lines)));
}

/** @param {API.Request} request */
export function fileQuestion({ files = [] }) {
  if (files.length > 1) return 'Change these files?';
  return files.length === 1 && `${files[0].verb} this file?`;
}
