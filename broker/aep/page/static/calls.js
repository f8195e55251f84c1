// Alerts from the open page: title, icon, sound, notification and screen reader. None contains agent text.
import { el } from './dom.js';
import { address, kept, state } from './state.js';
import { count, timer } from './words.js';

/** @type {AudioContext | undefined} */
let audio;
let shown = 0;

/** A screen reader speaks this. @param {string} text */
export function say(text) {
  const log = document.getElementById('spoken');
  if (!text || !log) return;
  log.append(el('p', {}, text));
  while (log.children.length > 5) log.children[0].remove();
}

export function showCount() {
  const n = state.lost || state.yielded ? 0 : state.now?.count ?? 0;
  const title = `${state.lost ? 'No connection: ' : n ? `(${n}) ` : ''}Agents at work`;
  if (document.title !== title) document.title = title;
  if (n === shown) return;
  shown = n;
  const badge = '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32"><rect width="32" height="32" rx="7" fill="#a32a0a"/>' +
    `<text x="16" y="24" fill="#fff" font-family="sans-serif" font-size="23" font-weight="700" text-anchor="middle">${Math.min(n, 99)}` +
    '</text></svg>';
  document.getElementById('icon')?.setAttribute('href', n ? `data:image/svg+xml,${encodeURIComponent(badge)}` : 'icon.svg');
  navigator.setAppBadge?.(n).catch(() => {});
}

/** @param {API.Now} before @param {API.Now} now */
export function announce(before, now) {
  if (now.count !== before.count) say(now.count ? `${now.count} waiting` : 'Nothing waits');
  const fresh = [...now.dangerous ?? [], ...now.single ?? []].filter(row => row.asked > before.time);
  if (!fresh.length && now.count <= before.count) return;
  beep();
  if (!document.hasFocus()) notify(now, fresh).catch(() => {});
}

// Browsers allow sound only after a tap or a key press.
for (const type of ['click', 'keydown']) {
  addEventListener(type, () => {
    if (kept.get('mute') || soundOn()) return;
    audio ??= new AudioContext();
    audio.resume().then(state.redraw, () => {});
  });
}

export const soundOn = () => audio?.state === 'running' && !kept.get('mute');

export function beep() {
  if (!audio || !soundOn()) return;
  const start = audio.currentTime, tone = new OscillatorNode(audio, { frequency: 660 }), volume = new GainNode(audio);
  tone.frequency.setValueAtTime(880, start + 0.12);
  volume.gain.setValueAtTime(0.2, start).exponentialRampToValueAtTime(0.001, start + 0.5);
  tone.connect(volume).connect(audio.destination);
  tone.start();
  tone.stop(start + 0.5);
}

export const mayNotify = () => isSecureContext && 'Notification' in window && 'serviceWorker' in navigator;

const workerPolicy = /** @type {any} */ (window).trustedTypes?.createPolicy('worker', { createScriptURL: () => 'worker.js' });

/** Phones show a notification only through a service worker. @param {API.Now} now @param {API.Row[]} fresh */
async function notify(now, fresh) {
  if (!mayNotify() || Notification.permission !== 'granted') return;
  await navigator.serviceWorker.register(workerPolicy?.createScriptURL('') ?? 'worker.js');
  const parties = [...new Set(fresh.map(row => row.party))].sort().join(', ');
  const expires = Math.min(...fresh.map(row => row.expires ?? Infinity));
  const body = parties && `${parties}: ${count(fresh.length, 'request')}${expires < Infinity ? `, ${timer(expires - now.time)} left` : ''}`;
  const data = fresh.length === 1 ? address({ request: fresh[0].key }) : '#';
  const options = { body, data, tag: 'waiting', renotify: true, icon: 'icon.png' };
  await (await navigator.serviceWorker.ready).showNotification(`${now.count} waiting`, options);
}

if (mayNotify()) navigator.serviceWorker.onmessage = event => location.hash = event.data;
