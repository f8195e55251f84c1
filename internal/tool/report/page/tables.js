// The rows that are drawn on demand. They equal those of tables.go; a browser test compares them.
'use strict';

/** @param {Edge[]} edges @param {HTMLElement} name of the row @param {string | undefined} note @param {(edge: Edge) => Piece[]} draw */
function cell(edges, name, note, draw) {
  const arrow = edges.some(e => e.line.means & (ITSELF | MANAGES)) ? 'solid' : 'dashed';
  const td = el('td', { class: edges.length ? arrow : '' }, ...nameList(ranked(edges), name.getAttribute('href'), draw));
  if (note) td.append(edges.length ? '; ' : '', el('span', { class: 'label' }, note));
  return td;
}

/** @param {number} i */
function thingRow(i) {
  const thing = site().things[i], name = thingLink(i);
  const side = (/** @type {Direction} */ dir, /** @type {string=} */ note) =>
    cell(site().edges[i][dir].filter(e => !e.line.hidden), name, note, e => [groupLink(e.group), ...edgeLabel(e, e.group.account)]);
  const head = el('th', { scope: 'row' }, name, ...label(thing.kind));
  return el('tr', {}, side('writes', thing.writeNote), head, side('reads', thing.readNote));
}

/** @param {number} i */
function groupRow(i) {
  const { things, groups } = site(), group = groups[i], name = groupLink(group);
  const side = (/** @type {Direction} */ dir) => {
    const edges = shownEdges(group, dir).filter(e => things[e.line.thing].kind !== 'copies');
    const note = group.unknown ? 'not known' : edges.length ? '' : 'nothing listed here';
    return cell(edges, name, note, e => [thingLink(e.line.thing), ...edgeLabel(e, things[e.line.thing].account)]);
  };
  return el('tr', {}, side('reads'), el('th', { scope: 'row' }, name, ...label(group.profile ? 'profile' : '')), side('writes'));
}

/** @param {HTMLElement} foot the paragraph below a table @param {number} most */
function moreRows(foot, most) {
  const { things, groups } = site(), account = Number(foot.dataset.account), drawn = Number(foot.dataset.drawn);
  const ofThings = foot.dataset.of === 'things';
  const all = ofThings
    ? [...things.keys()].filter(i => things[i].account === account && things[i].name)
    : [...groups.keys()].filter(i => groups[i].account === account && !groups[i].everything && !groups[i].refused);
  const rows = all.slice(drawn, drawn + most).map(ofThings ? thingRow : groupRow), left = all.length - drawn - rows.length;
  const body = foot.previousElementSibling?.querySelector('tbody');
  for (const row of rows) body?.append(row);
  foot.dataset.drawn = String(drawn + rows.length);
  foot.querySelector('.left-out')?.replaceChildren(count(left, 'more row'));
  if (!left) foot.remove();
  rows[0].querySelector('th')?.querySelector('a')?.focus();
}
