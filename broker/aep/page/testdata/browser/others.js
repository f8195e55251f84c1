// Emitters that are not the hook receiver, and clients on a page of another origin.
import assert from 'node:assert/strict';
import { FIRST, RIG, button, desk, heading, row, scene, shot, shows } from './rig.js';

export function others() {
  scene('another origin gets in with a token, and not without', otherOrigin);
  scene('other options, a text and a form; an answer that is not confirmed is sent again', otherRequests);
  scene('a request sounds after a tap, and its notification has no text of an agent', notification);
}

/** Runs in a page. `connect` gives the socket after the endpoint's hello, or "refused". */
function client([base, agent]) {
  let seq = 0;
  window.received = [];
  window.encode = (type, more) => JSON.stringify({
    aep: '0.1', id: crypto.randomUUID(), type, time: new Date().toISOString(), source: `aep://laptop/agent/${agent}`, agent,
    session: agent, seq: seq++, capture: 'redacted', ...more,
  });
  window.connect = query => new Promise(done => {
    const socket = window.socket = new WebSocket(`${base.replace('http', 'ws')}/socket${query}`);
    const capabilities = { control: { accepts: ['control.attention.respond', 'control.pause'] } };
    const hello = { type: 'hello', versions: ['0.1'], role: 'emitter', identity: { agent }, capabilities };
    socket.onopen = () => socket.send(JSON.stringify(hello));
    socket.onmessage = ({ data }) => done(window.received[window.received.push(JSON.parse(data)) - 1].type);
    socket.onclose = () => done('refused');
  });
}

async function otherOrigin(s) {
  s.expected = /401|403|WebSocket connection/;
  const page = await s.open(`${RIG}/elsewhere`);
  await page.evaluate(client, [FIRST, s.party]);
  const attempt = tokens => page.evaluate(async ([base, emitter, reader]) => {
    const query = token => token ? `?access_token=${token}` : '', source = new EventSource(`${base}/stream${query(reader)}`);
    const stream = await new Promise(done => source.onopen = source.onerror = ({ type }) => done(type));
    const heard = new Promise(done => source.addEventListener('run.started', ({ data }) => done(JSON.parse(data).type)));
    const headers = { 'Content-Type': 'application/json', 'AEP-Version': '0.1', ...emitter && { Authorization: `Bearer ${emitter}` } };
    const { status } = await fetch(`${base}/events`, { method: 'POST', headers, body: window.encode('run.started', { run: 'r1' }) });
    return { stream, status, heard: status === 202 && await heard, socket: await window.connect(query(emitter)) };
  }, [FIRST, ...tokens]);
  assert.deepEqual(await attempt([]), { stream: 'error', status: 401, heard: false, socket: 'refused' });
  assert.deepEqual(await attempt([s.token, await s.login('dashboard', { verbs: '' })]),
    { stream: 'open', status: 202, heard: 'run.started', socket: 'hello' });
}

async function otherRequests(s) {
  const agent = await s.open(`${RIG}/elsewhere`), page = await s.open(`${RIG}/elsewhere`), token = await s.login('chooser');
  await agent.evaluate(client, [FIRST, s.party]);
  await agent.evaluate(token => window.connect(`?access_token=${token}`), s.token);
  const emit = (type, more) => agent.evaluate(([type, more]) => window.socket.send(window.encode(type, more)), [type, more]);
  const ask = data => emit('attention.requested', { data: { respond_via: ['control'], ...data } });
  const command = async n => (await agent.waitForFunction(n => window.received.filter(frame => frame.aep)[n], n)).jsonValue();
  await ask({ kind: 'input', prompt: 'Which region?', options: [{ id: 'eu', label: 'Europe' }, { id: 'us', label: 'America' }] });
  await ask({ kind: 'input', prompt: 'Name the release' });
  await ask({ kind: 'form', prompt: 'Fill this in', fields: [{ id: 'n', type: 'number', label: 'How many' }] });
  await page.clock.install();
  await page.goto(`${FIRST}/#token=${token}`);

  await row(page, 'Which region?').tap();
  await page.getByLabel('Europe').check();
  await shot(page, 'options');
  await button(page, 'Send this choice').tap();
  const chosen = await command(0);
  assert.equal(chosen.data.answer.option, 'eu');
  await emit('control.accepted', { cause: chosen.id });
  await emit('attention.answered', { cause: chosen.id, subject: chosen.subject, data: { answer: chosen.data.answer, via: 'control' } });
  await heading(page, 'You answered this').waitFor();

  await page.goBack();
  await row(page, 'Fill this in').tap();
  await shows(page, 'Answer at the agent\'s terminal');
  await page.goBack();
  await row(page, 'Name the release').tap();
  await page.getByLabel('Your answer').fill('Spring');
  await sentAgain(page, command);
  await refusedOrder(page, token, agent, emit);
}

async function sentAgain(page, command) {
  const ids = [];
  page.on('request', request => request.method() === 'POST' && ids.push(request.postDataJSON().id));
  await button(page, 'Send').tap();
  assert.equal((await command(1)).data.answer.text, 'Spring');
  await shows(page, 'Sent. The agent has not confirmed.');
  while (ids.length < 2) { // each line of the feed sets the page's clock right again
    await page.clock.fastForward(11_000);
    await button(page, 'Send again').tap({ timeout: 3000 }).catch(() => {});
  }
  assert.equal(ids[1], ids[0]);
}

async function refusedOrder(page, token, agent, emit) {
  const { sessions } = await (await fetch(`${FIRST}/inbox/now?access_token=${token}`)).json();
  await page.goto(`${FIRST}/#session=${sessions.list[0].key}`);
  await button(page, 'Pause the agent').tap();
  const pause = await (await agent.waitForFunction(() => window.received.find(({ type }) => type === 'control.pause'))).jsonValue();
  await emit('control.rejected', { cause: pause.id, data: { reason: 'busy', detail: 'a migration is under way' } });
  await shows(page, 'The agent refused the order to pause: it is busy. It says: a migration is under way');
  await shot(page, 'order-refused');
}

async function notification(s) {
  const page = await s.person({ viewport: desk });
  await heading(page, 'Nothing waits').tap();
  await shows(page, 'Live, sound on');
  // A headless browser has no speaker and shows no notification, so the test notes what the page asks for.
  await page.evaluate(() => {
    OscillatorNode.prototype.start = OscillatorNode.prototype.stop = () => window.sounded = true;
    document.hasFocus = () => false;
    Object.defineProperty(Notification, 'permission', { value: 'granted' });
    ServiceWorkerRegistration.prototype.showNotification = async (title, { body }) => window.shown = `${title}\n${body}`;
  });
  s.ask('make migrate');
  assert.match(await (await page.waitForFunction(() => window.shown)).jsonValue(), /^1 waiting\nteam\d+: 1 request, \d\smin left$/);
  assert.ok(await page.evaluate(() => window.sounded));
}
