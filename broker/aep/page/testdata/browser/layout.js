// Every view with the requests of a busy day: at each size nothing sticks out, and every control has a name and room for a finger.
import assert from 'node:assert/strict';
import { SHOTS, awake, behavior, button, desk, fixture, heading, narrow, phone, row, scene, shot } from './rig.js';

export function layout() {
  scene('every view fits from 320 px to a desk, also with large text', everyView, 'release-team');
}

const WORK = {
  'Clean up the history': ['git push --force origin main'],
  'Grow the queue': ['terraform destroy -auto-approve'],
  'Deploy the web shop': ['docker compose up -d'],
  'Fix the price import': ['psql -h db-2 -d shop -f migrations/0042_price.sql'],
  'Smaller pictures': ['npm install sharp@0.34'],
  'Cart totals': ['go test ./...', 'go test ./internal/cart -run TestTotals -count=1', 'go test ./internal/price'],
  'Stock alarm': ['go test ./internal/stock', 'go test ./cmd/...', 'go test ./internal/stock -exec ./wrap.sh', 'go test ./web'],
  'Search by colour': [],
};

async function busyDay(s) {
  for (const [i, [prompt, commands]] of Object.entries(WORK).entries()) {
    const session = { ...fixture('request'), session_id: `session-${i}`, cwd: '/home/agent/shop/api', permission_suggestions: undefined };
    const options = { host: ['build-7', 'ops-1', 'build-7', 'build-7', 'build-9'][i], limit: [280, 440, 260][i] };
    await s.hook({ ...session, hook_event_name: 'UserPromptSubmit', prompt }, options);
    for (const [tool_name, tool_input] of [['Read', { file_path: 'migrations/0041_price.sql' }],
      ['Write', { file_path: 'migrations/0042_price.sql', content: 'alter table price add column net numeric;\n' }]]) {
      for (const hook_event_name of ['PreToolUse', 'PostToolUse']) {
        await s.hook({ ...session, hook_event_name, tool_name, tool_input, tool_use_id: `toolu_${tool_name}` }, options);
      }
    }
    const description = i === 3 ? 'Adds the column for net prices' : undefined;
    for (const command of commands) s.ask({ ...session, tool_input: { command, description } }, {}, options);
  }
}

/** Runs in the page, and lists what is wrong with it. */
function faults() {
  const all = selector => [...document.querySelectorAll(selector)], named = why => element => `${why}: ${element.outerHTML.slice(0, 120)}`;
  const controls = all('a, button, input, select, textarea'), target = control => control.closest('label') ?? control;
  return [
    ...all('html, .pane').filter(element => element.scrollWidth > element.clientWidth).map(named('sticks out')),
    ...controls.filter(control => !target(control).textContent.trim()).map(named('has no name')),
    ...controls.filter(control => !control.closest('p, small, .facts') && target(control).offsetHeight < 44).map(named('is too low')),
    ...all('#page *').filter(element => parseFloat(getComputedStyle(element).fontSize) < 14 && element.textContent).map(named('is small')),
    ...all('.bar').filter(bar => getComputedStyle(bar).position === 'sticky' && bar.clientHeight > innerHeight / 3).map(named('floats')),
  ];
}

export async function look(page, name) {
  if (SHOTS && await page.locator('[data-sleeps]').count()) await awake(page);
  for (const [size, viewport, text] of [['320', narrow], ['large', narrow, '200%'], ['900', { width: 900, height: 700 }], ['desk', desk],
    ['390', phone]]) {
    await page.setViewportSize(viewport);
    await page.evaluate(text => new Promise(done => {
      document.documentElement.style.fontSize = text ?? '';
      dispatchEvent(new Event('resize'));
      setTimeout(done);
    }), text);
    let found = await page.evaluate(faults);
    // The page may put off drawing, so a fault counts only if it stays.
    if (found.length) found = await page.waitForTimeout(600).then(() => page.evaluate(faults));
    assert.deepEqual(found, [], `${name} at ${size}`);
    if (!SHOTS) continue;
    if (await page.locator('[data-sleeps]').count()) await awake(page);
    for (const colorScheme of size === '390' || size === 'desk' ? ['dark', 'light'] : ['light']) {
      await page.emulateMedia({ colorScheme });
      await shot(page, `${name}-${size}-${colorScheme}`);
    }
  }
}

async function everyView(s) {
  const page = await s.person({ name: 'on-call' }), tab = name => page.getByRole('link', { name }).first().click();
  const visit = async (name, step, title) => {
    await step;
    await heading(page, title).waitFor({ state: 'attached' });
    await look(page, name);
  };
  await visit('3-waiting', busyDay(s), '12 waiting');
  await visit('2-dangerous', row(page, 'git push').click(), 'Overwrite a shared branch?');
  await button(page, 'Deny').click();
  await visit('outcome', undefined, 'You denied this');
  await visit('1-request', page.goBack().then(() => row(page, 'psql').click()), 'Run this command?');
  await visit('file', button(page, 'Show it').click(), 'What the agent wrote');
  await visit('7-alike', page.goBack().then(() => row(page, 'times go test').click()), /requests are alike/);
  await visit('7-new-rule', button(page, 'Approve for longer').click(), 'Approve for longer');
  await visit('7-wide-rule', page.getByLabel('Also with other arguments').check(), 'Approve for longer');
  assert.equal(await page.getByLabel('Only on the host build-7').count(), 3);
  await page.getByLabel('All sessions in').check();
  await page.getByText('It also approves the request').scrollIntoViewIfNeeded();
  await visit('7-rules', button(page, 'Make the rule').click(), '1 rule');
  assert.equal(await behavior(s.ask('go test ./mail', { cwd: '/home/agent/shop/api' })), 'allow');
  await visit('6-history', tab('History'), 'History');
  await visit('7-sessions', tab('Sessions'), /sessions/);
  await visit('session', tab('Search by colour'), 'A session of release-team');
  await visit('login', tab('on-call'), 'Signed in as on-call');
}
