// The JSON API below inbox/, and the feed that says when something changed.
import { say } from './calls.js';
import { kept, serverTime, state } from './state.js';

const SILENCE = 45_000, PATIENCE = 10_000, RETRY = 2_000;

export class Failure extends Error {
  /** @param {string} code @param {string} detail */
  constructor(code, detail) {
    super(detail);
    this.code = code;
  }
}

/** @param {string} method @param {string} path @param {object | undefined} body @param {AbortSignal} signal */
async function send(method, path, body, signal) {
  const token = kept.get('token');
  const headers = { ...token && { Authorization: `Bearer ${token}` }, ...body && { 'Content-Type': 'application/json' } };
  const response = await fetch(`inbox/${path}`, { method, headers, body: JSON.stringify(body), signal, cache: 'no-store' });
  if (response.ok) return response;
  const problem = await response.json().catch(() => ({}));
  const refused = response.status === 401 || response.status === 403 && !token && method === 'GET';
  throw new Failure(refused ? 'unauthorized' : problem.error ?? 'unavailable', problem.detail ?? `The server answered ${response.status}.`);
}

/**
 * Calls the API. Every error that it throws is a Failure.
 * @param {string} method @param {string} path @param {object} [body] @param {number} held extra time allowed for a route that blocks
 * @returns {Promise<any>}
 */
export async function call(method, path, body, held = 0) {
  try {
    const response = await send(method, path, body, AbortSignal.timeout(PATIENCE + held));
    const text = await response.text();
    return text ? JSON.parse(text) : {};
  } catch (error) {
    if (error instanceof Failure) throw error;
    throw new Failure('unavailable', method === 'GET' ? 'The server did not answer.' : 'The server did not answer. It may have got this.');
  }
}

/** The key comes from the URL, so it is untrusted. @param {string} kind @param {string} key */
export const pathOf = (kind, key) => `${kind}/${/^\.*$/.test(key) ? '-' : encodeURIComponent(key)}`;

/** crypto.randomUUID would need HTTPS. */
export const newID = () => Array.from(crypto.getRandomValues(new Uint8Array(16)), byte => byte.toString(16).padStart(2, '0')).join('');

let following = new AbortController();

export const unfollow = () => following.abort();

/** Reads the feed until the login is refused, and connects again when it ends. @param {(now: API.Now) => void} take */
export async function follow(take) {
  unfollow();
  const { signal } = following = new AbortController();
  while (!signal.aborted) {
    const started = Date.now();
    try {
      await readFeed(signal, take);
    } catch (error) {
      if (signal.aborted) return;
      if (error instanceof Failure && error.code === 'unauthorized') return signOut(whyRefused());
      if (!state.lost) say('No connection');
      state.lost ||= state.now?.time ?? serverTime();
      state.redraw();
    }
    const pause = (state.lost ? RETRY : 250) - (Date.now() - started);
    await new Promise(done => setTimeout(done, pause));
  }
}

/** @param {AbortSignal} stop @param {(now: API.Now) => void} take */
async function readFeed(stop, take) {
  const attempt = new AbortController(), abort = () => attempt.abort();
  let timer = setTimeout(abort, PATIENCE), rest = '', lines = 0;
  stop.addEventListener('abort', abort);
  try {
    const { body } = await send('GET', 'feed', undefined, attempt.signal);
    const reader = /** @type {ReadableStream} */ (body).pipeThrough(new TextDecoderStream()).getReader();
    for (let chunk; !(chunk = await reader.read()).done && !stop.aborted;) {
      clearTimeout(timer);
      timer = setTimeout(abort, SILENCE);
      const parts = (rest + chunk.value).split('\n');
      rest = parts.pop() ?? '';
      for (const line of parts.filter(Boolean)) take(JSON.parse(line));
      lines += parts.length;
    }
    if (!lines) throw new Failure('unavailable', 'The feed was empty.');
  } finally {
    clearTimeout(timer);
    stop.removeEventListener('abort', abort);
    abort();
  }
}

function whyRefused() {
  if (!kept.get('token')) return '';
  return state.now ? 'Your login has ended. Sign in again.' : 'This token was refused. It may be mistyped, expired or revoked.';
}

/** @param {string} why */
export function signOut(why) {
  unfollow();
  kept.set('token', '');
  Object.assign(state, { now: undefined, lost: 0, signIn: why });
  state.redraw();
}
