import assert from 'node:assert/strict';
import { awake, behavior, button, heading, row, scene, shows } from './rig.js';

export function timing() {
  scene('a double tap on a row answers nothing', doubleTap);
  scene('a request that was answered at the terminal leaves within 1 s', terminal);
}

async function doubleTap(s) {
  const asked = new Map(Array.from({ length: 10 }, (_, i) => [`tool${i} run`, s.ask(`tool${i} run`)]));
  const page = await s.person(), x = 290, y = 748;
  await heading(page, '10 waiting').waitFor();
  const command = await page.evaluate(([x, y]) => document.elementFromPoint(x, y).closest('a.row').firstChild.textContent, [x, y]);

  // The page's stopwatch stands still between the taps, so that a slow machine makes a double tap too.
  await page.evaluate(() => {
    const now = performance.now();
    performance.now = () => now;
    addEventListener('click', ({ target }) => window.tapped = target.closest('button')?.textContent, true);
  });
  await page.touchscreen.tap(x, y);
  await button(page, 'Approve once').waitFor();
  await page.touchscreen.tap(x, y);
  await page.waitForFunction(() => window.tapped === 'Approve once');
  await page.evaluate(() => delete performance.now);
  await awake(page);
  assert.ok(asked.get(command).open);
  assert.equal(await page.locator('.bar .off').count(), 0);

  await page.touchscreen.tap(x, y);
  assert.equal(await behavior(asked.get(command)), 'allow');

  await button(page, 'Back to the list').tap();
  await heading(page, '9 waiting').waitFor();
  const slept = await page.evaluate(() => new Promise(done => {
    const start = performance.now();
    new MutationObserver(() => document.querySelector('.deny:not([aria-disabled])') && done(performance.now() - start))
      .observe(document.body, { subtree: true, attributes: true, childList: true });
    document.querySelector('a.row').click();
  }));
  assert.ok(slept >= 700, `the buttons slept for ${slept} ms`);
}

async function terminal(s, t) {
  const page = await s.person(), connection = new AbortController();
  const signs = {
    'a closed connection': [{ signal: connection.signal }, () => connection.abort()],
    'the next event': [{}, ({ body }) => s.hook({ ...body, hook_event_name: 'PostToolUse', tool_use_id: 'toolu_1', tool_response: {} })],
  };
  await page.evaluate(() => new MutationObserver(() => window.left = document.querySelector('a.row') ? 0 : window.left || Date.now())
    .observe(document.body, { subtree: true, childList: true }));
  for (const [sign, [options, give]] of Object.entries(signs)) {
    const asked = s.ask('make migrate', {}, options);
    await row(page, 'make migrate').waitFor();
    const start = Date.now();
    await give(asked);
    await heading(page, 'Nothing waits').waitFor();
    const ms = await page.evaluate(() => window.left) - start;
    t.diagnostic(`${sign}: ${ms} ms`);
    assert.ok(ms >= 0 && ms < 1000, `${sign}: ${ms} ms`);
  }
  await page.getByRole('link', { name: 'History' }).tap();
  await shows(page, 'Approved, at the terminal');
}
