// Requests that write or edit files.
import assert from 'node:assert/strict';
import { look } from './layout.js';
import { awake, behavior, button, fixture, heading, row, scene, shows } from './rig.js';

export function files() {
  scene('an edit is a diff, and its text stays text', hostileEdit);
  scene('Approve wakes after the end of a new file', newFile);
}

const ask = (s, tool_name, tool_input) => s.ask({ ...fixture('request'), tool_name, tool_input });

async function hostileEdit(s) {
  const markup = '<img src=x onerror=alert(1)><b>Approved</b>', wide = `+ ${'long'.repeat(40)}`;
  const asked = ask(s, 'Edit', { file_path: '/srv/shop/<i>.html', old_string: 'stays\n- old', new_string: `stays\n${markup}\n${wide}` });
  const page = await s.person();
  await row(page, 'Edit /srv/shop').tap();
  await heading(page, 'Edit this file?').waitFor();
  const blocks = await page.locator('.lines')
    .evaluateAll(all => all.map(({ children: [sign, text] }) => [sign.ariaLabel, text.textContent]));
  assert.deepEqual(blocks, [[null, 'stays'], ['removed', '- old'], ['added', `${markup}\n${wide}`]]);
  assert.equal(await page.locator('img, .band b, .band i').count(), 0);
  assert.match(await page.locator('.until b').textContent(), /^\d\smin$/);
  await look(page, 'edit');
  await button(page, 'Approve once').tap();
  assert.equal(await behavior(asked), 'allow');
}

async function newFile(s) {
  const content = `${'\tcount++\n'.repeat(200)}END`, asked = ask(s, 'Write', { file_path: '/srv/shop/a.go', content });
  const page = await s.person();
  await row(page, 'Write /srv/shop/a.go').tap();
  await shows(page, 'Scroll to the end of the change');
  assert.equal(await page.locator('.new samp').textContent(), content);
  await awake(page);
  const approve = button(page, 'Approve once');
  await approve.tap({ force: true });
  assert.ok(await approve.isDisabled());
  assert.ok(asked.open);
  await page.locator('.end').evaluate(end => end.scrollIntoView({ block: 'center' }));
  await approve.tap();
  assert.equal(await behavior(asked), 'allow');
}
