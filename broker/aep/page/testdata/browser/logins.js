import assert from 'node:assert/strict';
import { FIRST, RIG, awake, behavior, button, heading, narrow, rig, row, scene, shot, shows } from './rig.js';

export function logins() {
  scene('below a proxy, a link opens its request after sign-in, until the login is revoked', signIn);
  scene('a login sees and does what its grants allow', grants);
  scene('without a connection the buttons are off', silence);
  scene('a hidden tab leaves the feed to a newer one, and takes it back', tabs);
}

async function signIn(s) {
  s.expected = /401/;
  s.ask('make migrate');
  const token = await s.login('visitor'), page = await s.open(`${RIG}/agents/#token=${token}`);
  const link = `${RIG}/agents/${await row(page, 'make migrate').getAttribute('href')}`;
  assert.equal(page.url(), `${RIG}/agents/`);
  await page.getByRole('link', { name: 'visitor' }).tap();
  await button(page, 'Sign out').tap();
  await heading(page, 'Sign in').waitFor();
  assert.equal(await page.evaluate(() => localStorage.length), 0);

  await page.goto('about:blank');
  await page.goto(link);
  await page.getByLabel('Token').fill('not-the-token');
  await page.keyboard.press('Enter');
  await shows(page, 'This token was refused.');
  await shot(page, 'sign-in');
  await page.getByLabel('Token').fill(s.token);
  await page.keyboard.press('Enter');
  await shows(page, `The login ${s.party} may see no events.`);
  await shot(page, 'no-events');
  await page.getByLabel('Token').fill(token);
  await page.keyboard.press('Enter');
  await heading(page, 'Run this command?').waitFor();

  await rig('revoke', { name: 'visitor' });
  await shows(page, 'Your login has ended.');
  assert.doesNotMatch(await page.content(), /migrate/);
  assert.equal(await page.evaluate(() => localStorage.length), 0);
}

async function grants(s) {
  const asked = s.ask('make migrate'), looks = await s.person({ name: 'looks', verbs: '' });
  await row(looks, 'make migrate').tap();
  await shows(looks, 'Your login may look, not answer.');
  assert.equal(await looks.getByRole('button').count(), 0);

  const blind = await s.person({ name: 'blind', capture: 'metadata' });
  await row(blind, 'Command not visible').tap();
  await shows(blind, 'Your login may not see the command.');
  await awake(blind);
  await shot(blind, 'metadata');
  assert.doesNotMatch(await blind.content(), /migrate/);
  assert.ok(await button(blind, 'Approve once').isDisabled());
  await button(blind, 'Deny').tap();
  assert.equal(await behavior(asked), 'deny');
  await heading(looks, 'blind denied this').waitFor();
  await parties(s, looks);
}

/** A login that sees two parties gets their names, and `one`, which sees one, does not. */
async function parties(s, one) {
  const token = await rig('add', { name: 'payments', profile: 'emitter', params: 'emits: [{capture: full}]' });
  const params = `views: [${[s.party, 'payments'].map(party => `{party: ${party}, capture: redacted, history: true}`)}]`;
  const page = await s.open(`${FIRST}/#token=${await rig('add', { name: 'lead', profile: 'consumer', params })}`, narrow);
  await s.ask('make migrate', {}, { token, limit: 0.5 }).answer;
  for (const options of [{}, { token }]) s.ask('make release', {}, options);
  for (const party of [s.party, 'payments']) await page.locator('a.row .party', { hasText: party }).waitFor();
  await shot(page, 'parties-waiting');
  await page.goto(`${FIRST}/#history`);
  await row(page, `${s.party} Denied`).waitFor();
  await shot(page, 'parties-history');
  await button(page, 'More filters').tap();
  await page.getByLabel('Party').selectOption('payments');
  await shows(page, '1 of 2 requests');
  assert.match(page.url(), /#history&party=payments$/);
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), narrow.width);
  await one.goto(`${FIRST}/#waiting`);
  assert.doesNotMatch(await row(one, 'make release').locator('small').first().innerHTML(), /class="party"/);
}

async function silence(s) {
  s.expected = /ERR_FAILED/;
  const asked = s.ask('psql -h db-2 -d shop -f migrations/0042_price.sql'), page = await s.open(`${RIG}/elsewhere`);
  await page.clock.install();
  await page.goto(`${FIRST}/#token=${await s.login('traveller')}`);
  await row(page, 'psql').tap();
  await awake(page);
  await page.route('**/inbox/feed', route => route.abort());
  while (!await page.getByText('Answers are not kept for later.').isVisible()) await page.clock.fastForward(46_000);
  await shows(page, 'Time left is unknown');
  await shot(page, '7-no-connection');
  await button(page, 'Approve once').tap({ force: true });
  await page.unroute('**/inbox/feed');
  await button(page, 'Deny').tap();
  assert.equal(await behavior(asked), 'deny');
}

async function tabs(s) {
  s.ask('make migrate');
  const older = await s.person(), titled = title => older.waitForFunction(title => document.title === title, title, { polling: 50 });
  await titled('(1) Agents at work');
  await older.evaluate(() => Object.defineProperty(document, 'hidden', { value: true }));
  const newer = await older.context().newPage();
  await newer.goto(FIRST);
  await heading(newer, '1 waiting').waitFor();
  await titled('Agents at work');
  await newer.goto('about:blank');
  await titled('(1) Agents at work');
}
