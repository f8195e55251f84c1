// The detail view of the selected user or thing.
'use strict';

/** @param {string} hash @returns {Piece[]} */
function followed(hash) {
  const { accounts, things, groups } = site(), choice = new URLSearchParams(hash.slice(1));
  const here = (/** @type {Thing | Group} */ x) => !choice.has('account') || accounts[x.account] === choice.get('account');
  const name = choice.get('user') ?? choice.get('group');
  for (const group of groups.filter(here)) {
    const member = group.members.find(m => m.name === name);
    if (member) return followUsers(group, choice.has('user') ? [member] : group.members);
  }
  const i = things.findIndex(thing => here(thing) && choice.get(thing.kind) === thing.name);
  return i < 0 ? [heading('This report has no such name.')] : followThing(i);
}

/** @param {string} text */
function heading(text) {
  return el('h1', { tabindex: '-1' }, text);
}

/** @param {string} text @returns {() => Branch} */
function remark(text) {
  return () => ({ end: label(text) });
}

/** @param {Line} line */
function arrowOf(line) {
  return line.means & (ITSELF | MANAGES) ? 'solid' : 'dashed';
}

/** The subjects of an edge in place of the word "part". @param {Edge} edge @param {number} account @param {Member} [member] */
function details(edge, account, member) {
  const { group, line } = edge, everything = group.everything && site().things[line.thing].account === group.account;
  const parts = nameList(line.parts ?? [], null, ([pattern, ...denied]) =>
    [el('code', {}, expand(denied.length ? `${pattern} without ${denied.join(', ')}` : pattern, member))]);
  const text = everything && line.means & DIRECT && !line.parts ? 'everything' : line.label?.replace(/^(own )?part( · )?/, '');
  return [...(parts.length ? [' ', ...parts] : []), ...edgeLabel(edge, account, text)];
}

/** @param {number} i @returns {Piece[]} */
function followThing(i) {
  const thing = site().things[i], name = thingLink(i).textContent ?? '';
  const [writers, readers] = [edgesTo(i, 'writes'), edgesTo(i, 'reads')]
    .map(edges => ranked(edges).sort((a, b) => Number(!a.group.everything) - Number(!b.group.everything)));
  const listed = new Set(writers.map(e => e.group));
  const copiers = thing.name ? wideEdges('copies', thing.account, 'writes').filter(e => !listed.has(e.group)) : [];
  const left = writers.map(e => () => userBranch(e)), right = readers.map(e => () => ({ ...userBranch(e), step: onward(e) }));
  if (copiers.length) {
    const end = [link(address('copies', '', thing.account), count(usersOf(copiers), `${left.length ? 'more ' : ''}${nounOf(copiers)}`))];
    left.push(() => ({ end: [...end, ...label('copies')], arrow: 'dashed' }));
  }
  const note = (/** @type {string=} */ text) => (text && !text.startsWith('only') ? [remark(text)] : []);
  return [
    heading(`${name}: ${thingSentence(thing, writers, readers)}`),
    el('p', { class: 'label' }, ...aboutThing(thing, writers)),
    flow({ title: 'can write it', branches: [...left, ...note(thing.writeNote)] }, name,
      { title: 'can read it', stepTitle: 'and can write that on to', branches: [...right, ...note(thing.readNote)] }),
    ...legend([...writers, ...readers, ...copiers], 'copies: not directly, but by having the server copy messages.'),
  ];
}

/** @param {Edge[]} edges */
function nounOf(edges) {
  return edges.length && edges.every(e => e.group.profile) ? 'profile' : 'user';
}

/** @param {Thing} thing @param {Edge[]} writers @param {Edge[]} readers */
function thingSentence(thing, writers, readers) {
  const noun = (site().unsure ? 'known ' : '') + nounOf([...writers, ...readers]);
  if (thing.kind === 'copies') return `${count(usersOf(writers), noun)} can have the server copy messages there`;
  const [write, read] = [writers, readers].map(edges => usersOf(edges.filter(e => e.line.means & ITSELF)));
  if (thing.name && !thing.subjects) return `${count(read, noun)} can read it; who can write it is not known`;
  return `${count(write, noun)} can write it, ${number(read)} can read it`;
}

/** @param {Thing} thing @param {Edge[]} writers @returns {Piece[]} */
function aboutThing(thing, writers) {
  const kind = thing.name ? `${thing.kind[0].toUpperCase()}${thing.kind.slice(1)}` : 'This also holds for what is added later';
  const keeps = thing.kind === 'stream' && thing.subjects
    ? [' that keeps what is sent to ', ...nameList(thing.subjects, null, subject => [el('code', {}, subject)])] : [];
  const who = (/** @type {number} */ means, /** @type {string} */ title) => {
    const edges = writers.filter(e => e.line.means & means);
    return edges.length ? [title, ...nameList(edges, null, e => [groupLink(e.group)]), '.'] : [];
  };
  return [`${kind} in ${site().accounts[thing.account]}`, ...keeps, '.',
    ...who(DELETES, ' Can delete from it: '), ...who(CHANGES, ' Can change it: ')];
}

/** @param {Edge} edge @returns {Branch} */
function userBranch(edge) {
  return { end: [groupLink(edge.group), ...details(edge, edge.group.account)], arrow: arrowOf(edge.line) };
}

/** Where a reader can write what it has read. @param {Edge} edge */
function onward({ group, line }) {
  const edges = shownEdges(group, 'writes').filter(e => e.line.means & DIRECT && e.line.thing !== line.thing);
  return nameList(edges, groupLink(group).getAttribute('href'), e => [thingLink(e.line.thing)]);
}

/** Explains the labels that occur. @param {Edge[]} edges @param {string} copies */
function legend(edges, copies) {
  /** @type {[number, string][]} */
  const meanings = [
    [COPIES, copies],
    [OVERHEARS, 'overhears: not directly, but by listening to the answers that other readers get.'],
    [SELECTED, 'by a consumer: it gets what a consumer on the server selects. No file says how much that is.'],
  ];
  return meanings.filter(([means]) => edges.some(e => e.line.means & means)).map(([, text]) => el('p', { class: 'label' }, text));
}

/** @param {Group} group @param {Member[]} members all, or one @returns {Piece[]} */
function followUsers(group, members) {
  const name = groupLink(group, members).textContent ?? '', account = site().accounts[group.account];
  if (group.refused) return [heading(`${name} cannot log in`), el('p', { class: 'label' }, `In ${account}. Why: ${members[0].why}.`)];
  const one = members.length === 1 ? members[0] : undefined, it = one ? 'it' : 'each';
  const reads = userEdges(group, 'reads'), writes = userEdges(group, 'writes');
  const branches = (/** @type {Edge[]} */ edges, /** @type {Direction} */ far) => (edges.length
    ? edges.map(e => () => thingBranch(e, members, far)) : [remark(group.unknown ? 'not known' : 'nothing listed here')]);
  const copies = writes.some(e => e.line.means & COPIES) ? `what it reads to any subject of ${account}` : 'messages';
  return [
    heading(userSentence(group, name, reads, writes)),
    el('p', { class: 'label' }, `${group.profile ? 'A profile in' : 'In'} ${account}. ${ending(members)}`,
      ...(members.length < group.members.length ? [' It is one of ', groupLink(group), '.'] : [])),
    flow({ title: `${it} can read`, stepTitle: 'who writes that', branches: branches(reads, 'writes') }, name,
      { title: `${it} can write`, stepTitle: 'who reads that', branches: branches(writes, 'reads') }),
    ...legend([...reads, ...writes], `copies: not directly. It can have the server copy ${copies}.`),
    ...(one ? [] : [memberList(group)]),
    ...(group.rights ? [entries(group.rights, one)] : []),
  ];
}

/** The edges of the selected user, with the exceptions from its rights to a whole account. @param {Group} group @param {Direction} dir */
function userEdges(group, dir) {
  const lines = (group[dir] ?? []).filter(line => !(group.everything && site().things[line.thing].kind === 'copies'));
  return ranked(lines.map(line => ({ group, line })));
}

/** @param {Group} group @param {string} name @param {Edge[]} reads @param {Edge[]} writes */
function userSentence(group, name, reads, writes) {
  if (group.everything) return `${name} may do everything${group.rights?.every(r => r.pubDeny ?? r.subDeny) ? ' that is not denied' : ''}`;
  if (group.unknown) return `What ${name} may do is not known`;
  const clause = (/** @type {string} */ verb, /** @type {Edge[]} */ edges, /** @type {number} */ means) => {
    const names = edges.filter(e => e.line.means & means && !e.line.hidden)
      .map(({ line }) => thingLink(line.thing).textContent + (line.label?.endsWith('with exceptions') ? ' with exceptions' : ''));
    return names.length ? [`${verb} ${names.length > 2 ? `${names[0]} and ${number(names.length - 1)} more` : names.join(' and ')}`] : [];
  };
  const can = [...clause('read', reads, ITSELF), ...clause('write', writes, DIRECT),
    ...clause('delete from', writes, DELETES), ...clause('change', writes, CHANGES)];
  if (!can.length) return `${name} has no direct access to what is listed here`;
  return `${name} can ${can.length > 1 ? `${can.slice(0, -1).join(', ')}, and ` : ''}${can.at(-1)}`;
}

/** @param {Edge} edge @param {Member[]} members @param {Direction} far what the users one step further do @returns {Branch} */
function thingBranch(edge, members, far) {
  const { line } = edge, thing = site().things[line.thing], name = thingLink(line.thing);
  if (!line.means) return { end: [name, ...label('is an exception: no access')] };
  const others = (thing.name && line.means & ITSELF ? ranked(edgesTo(line.thing, far)) : [])
    .filter(e => e.line.means & ITSELF && !(e.group.everything && e.group.account === thing.account))
    .map(e => ({ group: e.group, members: meeting(line, members, e) })).filter(found => found.members.length);
  const step = nameList(others, name.getAttribute('href'), found => [groupLink(found.group, found.members)]);
  const note = far === 'writes' ? thing.writeNote : thing.readNote;
  if (note === 'the server' || note?.startsWith('not known')) step.push(step.length ? '; ' : '', note.split(':')[0]);
  return { end: [name, ...details(edge, thing.account, members.length === 1 ? members[0] : undefined)], arrow: arrowOf(line), step };
}

/** @param {Member[]} members */
function ending(members) {
  const times = members.map(m => m.ends ?? 0), one = members.length === 1, endless = times.filter(t => !t).length;
  const first = times.filter(t => t > 0).reduce((a, b) => Math.min(a, b), Infinity);
  if (endless === members.length) return one ? 'Its credential never expires.' : 'Their credentials never expire.';
  if (first === Infinity) return 'It is not known when the credentials expire.';
  const day = 86400, days = Math.floor(first / day) - Math.floor(Date.parse(site().time) / 1000 / day);
  const date = new Date(first * 1000).toLocaleDateString('en-GB', { dateStyle: 'long', timeZone: 'UTC' });
  return `${one ? 'Its' : 'The first'} credential expires ${['today', 'tomorrow'][days] ?? `in ${count(days, 'day')}`}, on ${date}.`
    + (endless ? ` Never: ${count(endless, 'user')}.` : '');
}

/** @param {Group} group */
function memberList(group) {
  const rest = group.members.length - ROWS;
  return el('details', {}, el('summary', {}, `The ${count(group.members.length, 'user')}`),
    el('p', {}, ...commas(group.members.slice(0, ROWS), member => [groupLink(group, [member])]),
      rest > 0 ? ` and ${number(rest)} more, which the search finds.` : ''));
}

/** @param {Rights[]} rights @param {Member} [member] */
function entries(rights, member) {
  const list = (/** @type {string} */ title, /** @type {string[]=} */ texts) =>
    (texts ? [title, ...texts.map(text => `  ${expand(text, member)}`)] : []);
  return el('details', {}, el('summary', {}, 'The same as NATS says it'), ...rights.map(r => el('pre', {}, [
    ...list('publish allow', r.pub ?? ['(nothing)']), ...list('publish deny', r.pubDeny),
    ...list('subscribe allow', r.sub ?? ['(nothing)']), ...list('subscribe deny', r.subDeny), ...(r.responses ? ['allow_responses'] : []),
  ].join('\n'))));
}
