import assert from 'node:assert/strict';
import { FIRST, SECOND, awake, behavior, button, desk, fixture, heading, row, scene, shot, shows, spoken } from './rig.js';

export function answering() {
  scene('a hook is allowed, and denied with a reason, from a phone', allowAndDeny);
  scene('a danger needs its tick, by keyboard alone', keyboard);
  scene('Approve wakes after the end of 10,000 characters', longCommand);
  scene('of two answers at two instances one counts', twoAnswers, 'shop-team');
  scene('hostile text stays text', hostile);
  scene('each of a group gets its own answer, and none joins unseen', group);
  scene('a rule is made, answers, and is taken back', rule);
  scene('a rule is exact unless the person widens it', exactRule);
  scene('a request expires, its agent goes, or its run is stopped', ends);
  scene('after five fast approvals the page offers to look again', haste);
}

async function allowAndDeny(s) {
  const page = await s.person(), first = s.ask(fixture('request'));
  await row(page, 'make migrate DB=staging').tap();
  await heading(page, 'Run this command?').waitFor();
  await shows(page, 'Add the new order table on staging');
  assert.equal(await page.title(), '(1) Agents at work');
  assert.match(await page.locator('#icon').getAttribute('href'), /^data:.*%3E1%3C/);
  await spoken(page, '1 waiting');
  await button(page, 'Approve once').tap();
  assert.deepEqual(await first.answer, fixture('answer'));
  await heading(page, 'You approved this').waitFor();
  await spoken(page, 'You approved this');

  const second = s.ask(fixture('request'));
  await page.getByRole('link', { name: '1 waiting' }).waitFor();
  assert.ok(await heading(page, 'You approved this').isVisible(), 'no next request opens by itself');
  await button(page, 'Back to the list').tap();
  await row(page, 'make migrate').tap();
  await button(page, 'Deny and say why').tap();
  await page.getByLabel('Why?').fill('Run it after the backup.');
  await shot(page, 'reason');
  await button(page, 'Deny').tap();
  const { decision } = (await second.answer).hookSpecificOutput;
  assert.equal(decision.behavior, 'deny');
  assert.match(decision.message, /Run it after the backup\./);
  await heading(page, 'You denied this').waitFor();
}

async function keyboard(s) {
  const asked = s.ask(fixture('dangerous-request')), page = await s.person({ viewport: desk });
  const focused = () => page.evaluate(() => (document.activeElement.closest('label') ?? document.activeElement).textContent);
  const press = key => page.keyboard.press(key).then(focused);
  await heading(page, '1 waiting').waitFor();
  assert.match(await press('Tab'), /^git push --force/);
  await press('Enter');
  await page.locator('.dangerous h1:focus').waitFor();
  await awake(page);
  for (const key of ['Enter', 'y', 'a']) await press(key);
  assert.equal(await press('Tab'), 'Deny');
  assert.match(await press('Tab'), /^I know: /);
  assert.equal(await press('Tab'), 'Approve once');
  await press('Enter');
  assert.ok(await button(page, 'Approve once').isDisabled());
  await press('Shift+Tab');
  await press('Space');
  await page.locator('.main:not([aria-disabled])').waitFor();
  assert.ok(asked.open);
  await press('Tab');
  await press('Enter');
  assert.equal(await behavior(asked), 'allow');
  await page.locator('.outcome h1:focus').waitFor();
}

async function longCommand(s) {
  const command = `echo ${'one more word '.repeat(714)}`.slice(0, 9996) + ' END', asked = s.ask(command), page = await s.person();
  await row(page, 'echo one').tap();
  await awake(page);
  assert.equal(await page.locator('.band samp').textContent(), command);
  const approve = button(page, 'Approve once');
  await approve.tap({ force: true });
  await shot(page, 'long');

  // The end is within the window, but behind the buttons.
  const scroll = below => page.evaluate(below => new Promise(done => {
    const top = selector => document.querySelector(selector).getBoundingClientRect().y;
    scrollBy(0, top('.end') - top('.bar') - below);
    requestAnimationFrame(() => requestAnimationFrame(() => setTimeout(done, 20)));
  }), below);
  await scroll(30);
  assert.ok(await approve.isDisabled());
  assert.ok(asked.open);
  await scroll(-30);
  await approve.tap();
  assert.equal(await behavior(asked), 'allow');
}

async function twoAnswers(s) {
  s.expected = /409/;
  const asked = s.ask('psql -h db-2 -d shop -f migrations/0042_price.sql');
  const fast = await s.person({ name: 'db-owner' }), slow = await s.person({ at: SECOND });
  for (const page of [fast, slow]) await row(page, 'psql').tap();
  await button(fast, 'Deny and say why').tap();
  await fast.getByLabel('Why?').fill('Run it after the backup at 15:00.');
  await awake(slow);

  // The slow page hears of the first answer only after its own tap.
  const tapped = slow.waitForResponse(/answer$/);
  await slow.route(/requests\/[^/]+$/, route => tapped.then(() => route.continue()));
  await button(fast, 'Deny').tap();
  assert.equal(await behavior(asked), 'deny');
  await button(slow, 'Approve once').tap();
  await heading(slow, 'db-owner denied this').waitFor();
  await shows(slow, 'Your Approve was not used.');
  await shows(slow, 'Run it after the backup at 15:00.');
  await heading(fast, 'You denied this').waitFor();
  await awake(slow);
  await shot(slow, '4-answered-by-other');
}

async function hostile(s) {
  const markup = '<img src=x onerror=alert(1)>', command = `<b>Approved by on-call</b> cat ~/sh\u043ep/notes.txt${' '.repeat(412)}`;
  const tool_input = { command: `echo '${command}'; rm -rf ~/shop \u202e# txt.nur-yrd`, description: markup };
  await s.hook({ ...fixture('request'), hook_event_name: 'UserPromptSubmit', prompt: markup });
  const asked = s.ask({ ...fixture('request'), cwd: `/srv/${markup}`, tool_input }), page = await s.person();
  await row(page, 'rm -rf').tap();
  await heading(page, 'This can only be denied').waitFor();
  await shows(page, 'The text has control or direction marks');
  await awake(page);
  await shot(page, '7-hidden-text');
  assert.deepEqual(await page.locator('.band mark').allTextContents(), ['Cyrillic o', '412 spaces', 'right-to-left mark']);
  assert.ok(await button(page, 'Approve once').isDisabled());
  assert.equal(await page.locator('img, .band b').count(), 0);
  const places = await page.evaluate(() => [...document.querySelectorAll('*')].flatMap(element => [...element.childNodes])
    .filter(node => node.nodeType === Node.TEXT_NODE && /<|onerror|Approved by/.test(node.data))
    .map(({ parentElement }) => Boolean(parentElement.closest('samp')) && !parentElement.closest('h1, h2, button, title')));
  assert.deepEqual([...new Set(places)], [true], 'the agent\'s words stand in mono type, and in no heading, button or title');
  s.expected = /TrustedHTML/;
  await assert.rejects(page.evaluate(() => document.body.insertAdjacentHTML('beforeend', '<b>')), /TrustedHTML/);
  await button(page, 'Deny').tap();
  assert.equal(await behavior(asked), 'deny');
}

async function group(s) {
  const [a, b, c] = ['./a', './b', './c'].map(path => s.ask(`go test ${path}`)), page = await s.person();
  await row(page, '3 times go test').tap();
  await page.getByLabel('go test ./b').uncheck();
  const late = s.ask('go test ./late');
  await page.getByRole('link', { name: '4 waiting' }).waitFor();
  await button(page, 'Approve 2').tap();
  assert.deepEqual([await behavior(a), await behavior(c)], ['allow', 'allow']);
  await page.getByLabel('go test ./b').check();
  await button(page, 'Deny 1').tap();
  assert.equal(await behavior(b), 'deny');
  await shows(page, 'You denied this');
  assert.ok(late.open);
}

async function rule(s) {
  const session = { session_id: 'with-a-rule' }, first = s.ask('go test ./...', session), page = await s.person();
  await row(page, 'go test').tap();
  await button(page, 'Approve for longer').tap();
  await shows(page, /it would have answered \d of 1 request/);
  await page.getByLabel('Also with other arguments').check();
  await shows(page, 'It also approves further arguments');
  await button(page, 'Make the rule').tap();
  assert.equal(await behavior(first), 'allow');
  await heading(page, '1 rule').waitFor();
  assert.equal(await behavior(s.ask('go test ./cart', session)), 'allow');
  await shows(page, /, \d times?$/);

  const piped = s.ask('go test ./cart | tee out', session);
  await page.getByRole('link', { name: 'Waiting (1)' }).waitFor();
  await button(page, 'Take back').tap();
  await heading(page, 'No rules').waitFor();
  const later = s.ask('go test ./cart', session);
  await page.getByRole('link', { name: 'Waiting (2)' }).waitFor();
  assert.ok(piped.open && later.open);

  await page.getByRole('link', { name: 'History' }).tap();
  await button(page, 'More filters').tap();
  await page.getByLabel('Command has').fill('cart');
  await shows(page, '1 of 2 requests');
  assert.match(page.url(), /#history&has=cart$/);
  await page.reload();
  await row(page, 'go test ./cart').tap();
  await heading(page, `A rule of ${s.party}-on-call approved this`).waitFor();
}

async function exactRule(s) {
  const session = { session_id: 'with-an-exact-rule' }, first = s.ask('make test', session), page = await s.person();
  await row(page, 'make test').tap();
  await button(page, 'Approve for longer').tap();
  await shows(page, 'Exactly this command');
  assert.equal(await page.getByLabel('Also with other arguments').isChecked(), false);
  await button(page, 'Make the rule').tap();
  assert.equal(await behavior(first), 'allow');
  assert.equal(await behavior(s.ask('make test', session)), 'allow');
  const others = ['make test deploy', 'make test -j4'].map(command => s.ask(command, session));
  await page.getByRole('link', { name: 'Waiting (2)' }).waitFor();
  assert.ok(others.every(({ open }) => open));
}

async function ends(s) {
  const page = await s.person(), stopped = s.ask('rm -rf build');
  await row(page, 'rm -rf').tap();
  await button(page, 'Stop this run').tap();
  assert.equal((await stopped.answer).hookSpecificOutput.decision.interrupt, true);
  await shows(page, 'The agent accepted the order to stop.');

  await page.goBack();
  const { body } = s.ask('make migrate', {}, { limit: 66 });
  await row(page, 'make migrate').tap();
  await spoken(page, 'seconds left');
  await s.hook({ ...body, hook_event_name: 'SessionEnd' });
  await heading(page, 'The agent is gone').waitFor();

  await s.ask('make late', {}, { limit: 0.5 }).answer;
  await page.goto(`${FIRST}/#history&answer=expired`);
  await row(page, 'make late').tap();
  await heading(page, 'Too late: nobody answered').waitFor();
}

async function haste(s) {
  for (let i = 0; i < 6; i++) s.ask(`tool${i} run`);
  const token = await s.login('hasty'), page = await s.open(`${FIRST}/#token=${token}`);
  const headers = { Authorization: `Bearer ${token}`, 'Content-Type': 'application/json' };
  const api = async (path, body) => (await fetch(`${FIRST}/inbox/${path}`, { headers, method: body ? 'POST' : 'GET', body })).json();
  await heading(page, '6 waiting').waitFor();
  const keys = (await api('now')).single.map(({ key }) => key);
  assert.equal(await page.getByText('Look at them again').count(), 0);
  for (const [i, key] of keys.entries()) {
    const { seen } = await api(`requests/${key}`);
    assert.equal((await api(`requests/${key}/answer`, JSON.stringify({ id: `fast-tap-${i}`, option: 'allow', seen }))).error, undefined);
  }
  await shows(page, /You approved [56] requests in under 2 seconds each/);
  await page.goto(`${FIRST}/#request=${keys[5]}`);
  await page.getByRole('link', { name: 'Make a rule' }).waitFor();
  await shot(page, 'haste');
  await page.getByRole('link', { name: 'Look at them again' }).tap();
  await shows(page, '6 requests in the last hour');
}
