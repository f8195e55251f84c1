// The pages come from TestBrowser in browser_test.go.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { after, test } from 'node:test';
import { desk, launch, names, phone, urlOf } from './browser.js';

const browser = await launch();
after(() => browser.close());

/** Every such test also fails on a request, a dialog, or an error in the page. */
function onPage(title, name, options, body) {
  test(title, async () => {
    const page = await browser.newPage({ viewport: desk, ...options }), faults = [];
    page.on('request', request => request.url().startsWith(urlOf(name)) || faults.push(request.url()));
    page.on('pageerror', error => faults.push(error.message));
    page.on('console', message => message.type() === 'error' && faults.push(message.text()));
    page.on('dialog', dialog => faults.push(dialog.message()) && dialog.dismiss());
    await page.goto(urlOf(name));
    await body(page);
    await page.close();
    assert.deepEqual(faults, []);
  });
}

const plain = text => text.replace(/\s+/g, ' ').trim();
const texts = async (page, selector) => (await page.locator(selector).allInnerTexts()).map(plain);
const shows = (page, name) => page.getByRole('heading', { level: 1, name, exact: true }).waitFor();
const focused = page => page.evaluate(() => document.activeElement.id || document.activeElement.textContent);
const go = (page, hash) => page.evaluate(to => new Promise(done => {
  addEventListener('hashchange', () => done(), { once: true });
  location.hash = to;
}), hash);
const first = '1 of 5 users has unrestricted access.', billing = 'billing can read ORDERS, and write INVOICES';

onPage('a name is followed, the address holds it, and Back works', 'shop', {}, async page => {
  await page.locator('#groups th').getByText('billing').click();
  await shows(page, billing);
  assert.match(page.url(), /#user=billing$/);
  assert.deepEqual(await texts(page, '.step a'), ['orders', 'web (2)']);
  await page.locator('.flow path.dashed').waitFor({ state: 'attached' });
  await page.getByText('The same as NATS says it').click();
  assert.match(await page.innerText('pre'), /billing\.events\.\*\.invoiced/);
  await page.getByRole('link', { name: 'ORDERS', exact: true }).click();
  await shows(page, 'ORDERS: 2 users can write it, 2 can read it');
  await page.goBack();
  await shows(page, billing);
  await page.reload();
  await shows(page, billing);
  await page.goBack();
  await shows(page, first);
  await go(page, '#user=%zz');
  await shows(page, 'This report has no such name.');
});

onPage('lines go on only where subjects overlap', 'overlap', {}, async page => {
  await go(page, '#user=writer');
  assert.deepEqual(await texts(page, '.out li:has([href^="#stream=ORDERS"]) .step a'), ['europe', 'partner']);
  await go(page, '#stream=ORDERS');
  assert.deepEqual(await texts(page, '.out .end > a'), ['abroad', 'america', 'europe', 'partner']);
});

onPage('search finds a member of a group', 'company', {}, async page => {
  await page.fill('#search', 'no such');
  assert.deepEqual(await texts(page, '#status'), ['No such name in this report.']);
  await page.fill('#search', 'WEB.u299');
  await page.getByRole('option').click();
  await page.getByText('$KV.sessions.u299.>', { exact: true }).first().waitFor();
  assert.deepEqual(await texts(page, '.out li:has([href^="#bucket"]) .step a'), ['eu-archive', 'web.u299']);
  await go(page, '#group=web.u299');
  assert.equal(await page.locator('#follow details a').count(), 60);
});

onPage('the keyboard is enough', 'shop', {}, async page => {
  await page.keyboard.press('Tab');
  assert.equal(await focused(page), 'search');
  await page.keyboard.press('Tab');
  assert.deepEqual(await texts(page, 'li:has([aria-label=Danger]) :focus'), ['admin']);
  await page.keyboard.press('Enter');
  await shows(page, 'admin may do everything');
  assert.equal(await focused(page), 'admin may do everything');
  await page.keyboard.press('Escape');
  await shows(page, first);
  assert.deepEqual(await texts(page, '#decide :focus'), ['admin']);
  await page.keyboard.type('/orders');
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Enter');
  await shows(page, 'ORDERS: 2 users can write it, 2 can read it');
});

onPage('without scripts the lists are written out', 'company', { javaScriptEnabled: false }, async page => {
  assert.deepEqual(await texts(page, 'h1'), ['10 of 500 users have unrestricted access.']);
  assert.equal(await page.isVisible('#search'), false);
  assert.match(await page.innerText('[id="stream=ORDERS&account=ASIA"]'), /asia-shipping/);
});

onPage('rows after the 60th come on demand', 'different', {}, async page => {
  const rows = () => page.locator('#groups tbody tr').count();
  assert.equal(await rows(), 60);
  await page.click('#groups .next');
  assert.deepEqual([await rows(), await focused(page)], [120, 'service-00060']);
  await page.click('#groups .all');
  assert.deepEqual([await rows(), await page.locator('#groups .more').count()], [650, 0]);
  await page.click('#things .all');
  assert.equal(await page.locator('#things th [href^="#stream="]').count(), 130);
  await go(page, '#stream=S0001');
  assert.equal(await page.locator('.out .end').count(), 60);
  await page.locator('.out li:last-child button').click();
  assert.equal(await page.locator('.out .end').count(), 65);
});

for (const name of names) {
  onPage(`${name}: the script draws the same rows as the command`, name, {}, async page => {
    const pairs = await page.evaluate(() => {
      const drawn = [...site().things.map((_, i) => thingRow(i)), ...site().groups.map((_, i) => groupRow(i))];
      const byAddress = new Map(drawn.map(row => [row.querySelector('th a').getAttribute('href'), row.innerHTML]));
      return [...document.querySelectorAll('tr[id]:not(.wide)')].map(row => [byAddress.get(`#${row.id}`), row.innerHTML]);
    });
    assert.ok(pairs.length > 3);
    for (const [got, want] of pairs) assert.equal(got, want);
  });

  onPage(`${name}: names lead somewhere, stay text and fit 390 px`, name, { viewport: phone }, async page => {
    const links = await page.evaluate(() => [...new Set([...document.links].map(a => a.getAttribute('href')))]);
    for (const hash of [...links.slice(0, 20), '']) {
      await go(page, hash);
      const got = await page.evaluate(() => ({
        width: document.documentElement.scrollWidth, scripts: document.scripts.length,
        markup: document.querySelectorAll('img, i, u, em').length, lost: byId('follow').textContent.includes('no such name'),
      }));
      assert.deepEqual(got, { width: 390, scripts: 2, markup: 0, lost: false }, hash);
    }
  });
}

onPage('a name with markup is found and shown as it is', 'markup', {}, async page => {
  await page.fill('#search', '<img');
  await page.keyboard.press('Enter');
  await shows(page, '<img src=x onerror=alert(1)> may do everything');
  assert.doesNotMatch(await page.content(), /Secret-/);
});

test('the content policy forbids requests', async t => {
  let requests = 0;
  const server = createServer((_, response) => response.end(String(++requests))).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  for (const bypassCSP of [false, true]) { // the second shows that the request works without the policy
    const page = await browser.newPage({ bypassCSP });
    await page.goto(urlOf('shop'));
    await page.evaluate(url => fetch(url, { mode: 'no-cors' }).catch(() => {}), `http://127.0.0.1:${server.address().port}/`);
    await page.close();
    assert.equal(requests, Number(bypassCSP));
  }
});

onPage('print is black on A4, with all accounts and names', 'company', { colorScheme: 'dark' }, async page => {
  const colour = () => page.evaluate(() => getComputedStyle(document.body).color);
  assert.equal(await colour(), 'rgb(233, 235, 238)');
  assert.equal(await page.isVisible('[id="stream=ORDERS&account=US"]'), false);
  await page.emulateMedia({ media: 'print' });
  assert.equal(await colour(), 'rgb(0, 0, 0)');
  const input = await page.pdf({ preferCSSPageSize: true }), text = plain(String(execFileSync('pdftotext', ['-raw', '-', '-'], { input })));
  assert.match(String(execFileSync('pdfinfo', ['-'], { input })), /\(A4\)/);
  assert.match(text, /everything in US/);
  assert.doesNotMatch(text, /Find a user|written by/);
  assert.doesNotMatch(text.slice(text.indexOf('Each stream and bucket')), /and \d+ more/);
});
