// What the tests stand on: logins, agents and pages. The instances come from TestBrowser in browser_test.go.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { launch } from '../../../../../internal/tool/report/testdata/browser/browser.js';

export const { FIRST, SECOND, RIG, SHOTS, ONLY } = process.env;
export const phone = { width: 390, height: 844 }, narrow = { width: 320, height: 568 }, desk = { width: 1440, height: 900 };
export const fixture = name => JSON.parse(readFileSync(`../../../hooks/testdata/claude-code-${name}.json`, 'utf8'));

const browser = await launch();
after(() => browser.close());

export async function rig(verb, fields) {
  const response = await fetch(`${RIG}/${verb}`, { method: 'POST', body: new URLSearchParams(fields) });
  assert.equal(response.status, 200);
  return response.text();
}

let scenes = 0;

/** A party of agents, and people who see only that party. So tests share the instances and see nothing of each other. */
class Scene {
  faults = [];
  /** Console errors that the test provokes. */
  expected = /^$/;
  #contexts = [];
  #over = new AbortController();

  async start(party) {
    this.party = party;
    this.token = await rig('add', { name: party, profile: 'emitter', params: 'emits: [{capture: full}]' });
  }

  /** A login and its token. Without verbs it may only look. */
  async login(name, { capture = 'redacted', verbs = 'respond, cancel, pause, resume, rules' } = {}) {
    const views = `views: [{party: ${this.party}, capture: ${capture}, history: true}]`;
    const params = verbs ? `${views}, commands: [{party: ${this.party}, verbs: [${verbs}]}]` : views;
    return rig('add', { name, profile: verbs ? 'controller' : 'consumer', params });
  }

  /** A page in a browser profile of its own. */
  async open(url, viewport = phone) {
    const context = await browser.newContext({ viewport, hasTouch: true, deviceScaleFactor: SHOTS && viewport !== desk ? 2 : 1 });
    const page = await context.newPage(), { origin } = new URL(url);
    this.#contexts.push(context);
    page.setDefaultTimeout(20_000);
    page.on('request', request => origin === RIG || request.url().startsWith(origin) || this.faults.push(request.url()));
    page.on('pageerror', error => this.faults.push(error.message));
    page.on('console', message => message.type() === 'error' && !this.expected.test(message.text()) && this.faults.push(message.text()));
    page.on('dialog', dialog => this.faults.push(dialog.message()) && dialog.dismiss());
    await page.goto(url);
    return page;
  }

  /** The page of a new login, signed in by its link. */
  async person({ name = `${this.party}-on-call`, at = FIRST, viewport, ...rights } = {}) {
    const page = await this.open(`${at}/#token=${await this.login(name, rights)}`, viewport);
    await heading(page, /waiting|Nothing waits/).waitFor();
    return page;
  }

  /** Calls the hook as Claude Code does, and gives its answer. */
  async hook(body, { signal = this.#over.signal, host = 'build-7', limit = 300, token = this.token } = {}) {
    const response = await fetch(`${FIRST}/hooks/claude-code?${new URLSearchParams({ host, limit, else: 'deny' })}`, {
      method: 'POST', signal, body: JSON.stringify({ ...body, session_id: `${this.party}-${body.session_id}` }),
      headers: { Authorization: `Bearer ${token}`, 'Content-Type': 'application/json' },
    });
    const text = await response.text();
    assert.ok(response.ok, `the hook answered ${response.status} ${text}`);
    return text ? JSON.parse(text) : {};
  }

  /** A permission request: a command, or a whole body. `answer` is the hook's answer, and `open` says that it has none yet. */
  ask(what, more = {}, options = {}) {
    const own = typeof what === 'string' && { ...fixture('request'), session_id: randomUUID(), tool_input: { command: what } };
    const asked = { body: { ...own || what, ...more }, open: true };
    asked.answer = this.hook(asked.body, options).finally(() => asked.open = false);
    asked.answer.catch(error => error.name === 'AbortError' || this.faults.push(error.message));
    return asked;
  }

  async end(failed) {
    for (const page of failed ? this.#contexts.flatMap(context => context.pages()) : []) {
      console.log(`--- ${this.party} ${this.faults}\n${(await page.locator('body').innerText()).slice(0, 1500)}`);
    }
    await Promise.all(this.#contexts.map(context => context.close()));
    this.#over.abort();
  }
}

/** Every such test also fails on a request to another host, a dialog, or an error in the page or its console. */
export function scene(title, body, party = `team${++scenes}`) {
  test(title, { skip: !new RegExp(ONLY).test(title), timeout: 300_000 }, async t => {
    const s = new Scene();
    let failed = true;
    try {
      await s.start(party);
      await body(s, t);
      failed = false;
    } finally {
      await s.end(failed);
    }
    assert.deepEqual(s.faults, []);
  });
}

export const heading = (page, name) => page.getByRole('heading', { level: 1, name });
export const button = (page, name) => page.getByRole('button', { name, exact: true });
export const row = (page, text) => page.locator('a.row', { hasText: text });
export const shows = (page, text) => page.locator('#page').getByText(text).first().waitFor();
export const spoken = (page, text) => page.locator('#spoken').getByText(text).first().waitFor({ state: 'attached' });
export const behavior = async asked => (await asked.answer).hookSpecificOutput.decision.behavior;

/** Waits until the buttons no longer sleep. */
export const awake = page => page.waitForFunction(() =>
  document.querySelector('[data-sleeps]') && !document.querySelector('[data-sleeps][aria-disabled]:not(.off)'));

export async function shot(page, name) {
  if (SHOTS) await page.screenshot({ path: join(SHOTS, `aep-${name}.png`), animations: 'disabled' });
}
