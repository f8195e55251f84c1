// Starts the page: follows the address and the feed, and draws.
import { follow, signOut, unfollow } from './api.js';
import { announce, say, showCount } from './calls.js';
import { patch } from './dom.js';
import { bare, connecting, framed } from './frame.js';
import { GroupView } from './group.js';
import { forgetEnds, held, noteEnds, places, sleep } from './guard.js';
import { HistoryView } from './history.js';
import { LoginView, signInPane } from './login.js';
import { RequestView } from './request.js';
import { NewRuleView, RulesView } from './rules.js';
import { SessionView, SessionsView } from './sessions.js';
import { address, here, kept, state } from './state.js';
import { View } from './view.js';

// The history comes first, because one of its filters is named "session".
const VIEWS = Object.entries({
  history: HistoryView, request: RequestView, group: GroupView, rule: NewRuleView, rules: RulesView,
  session: SessionView, sessions: SessionsView, login: LoginView,
});

const page = /** @type {HTMLElement} */ (document.getElementById('page'));
let view = new View(''), opened = false, pending = false;

function open() {
  const parts = here(), token = parts.get('token');
  if (token !== null) {
    parts.delete('token');
    history.replaceState(null, '', parts.size ? address(parts) : location.pathname);
    signIn(token);
    return;
  }
  const [name, Kind] = VIEWS.find(([name]) => parts.has(name)) ?? ['', View];
  view = new Kind(parts.get(name) ?? '');
  opened = true;
  forgetEnds();
  sleep();
  if (state.now) view.refresh();
  state.redraw();
}

/** @param {string} pasted a token, or a link with one */
function signIn(pasted) {
  const token = (new URLSearchParams(pasted.split('#')[1]).get('token') ?? pasted).trim();
  if (!/^[!-~]+$/.test(token)) return signOut('This is not a token.');
  kept.set('token', token);
  restart();
}

/** Discards the login's data, so that the next login cannot see it. */
function restart() {
  Object.assign(state, { now: undefined, signIn: undefined, lost: 0 });
  connect();
  state.redraw();
}

// Without HTTP/2 a browser allows six connections per server, and every notification link opens a new tab.
// Hidden tabs therefore leave the feed to the tab that was shown last.
const otherTabs = new BroadcastChannel(kept.key('feed'));
let claim = 0, takeOver = 0;

function connect() {
  if (state.signIn !== undefined) return;
  state.yielded = false;
  follow(take);
  otherTabs.postMessage(claim = Date.now() + Math.random());
}

otherTabs.onmessage = (/** @type {MessageEvent} */ { data }) => {
  clearTimeout(takeOver);
  if (data === 'closed' && state.yielded) takeOver = setTimeout(connect, 1000 * Math.random());
  if (data === 'closed' || data < claim || !document.hidden) return;
  state.yielded = true;
  unfollow();
  showCount();
};

/** @param {API.Now} now */
function take(now) {
  if (now.me.no_events) return signOut(`The login ${now.me.party} may see no events. Sign in with a consumer's or a controller's token.`);
  const { now: before, lost } = state;
  Object.assign(state, { now: { ...now, sessions: now.sessions ?? before?.sessions }, skew: now.time - Date.now(), lost: 0 });
  if (!before) return open();
  if (lost) {
    say('Connected again');
    sleep();
  }
  if (lost || view.failure || now.revision !== before.revision) view.refresh();
  announce(before, now);
  state.redraw();
}

function paint() {
  patch(page, state.signIn !== undefined ? bare(signInPane(signIn)) : state.now ? framed(view, state.now) : bare(connecting()));
  const floating = page.querySelector('.bar, #page > nav');
  page.classList.toggle('tall', (floating?.clientHeight ?? 0) > innerHeight / 3);
}

function draw() {
  if (held()) return void setTimeout(draw, 30);
  pending = false;
  const before = places(), pane = page.querySelector('.current'), field = page.querySelector('[data-focus]');
  paint();
  if (opened || pane !== page.querySelector('.current')) enter();
  if (noteEnds()) paint();
  if ([...places()].some(([button, place]) => before.get(button) !== place)) {
    sleep();
    paint();
  }
  if (!field) /** @type {HTMLElement | null} */ (page.querySelector('[data-focus]'))?.focus();
  showCount();
}

/** A new pane starts at its top. Its heading gets the focus, unless the person is at work in another pane. */
function enter() {
  const heading = /** @type {HTMLElement | null} */ (page.querySelector('.current h1'));
  scrollTo(0, 0);
  if (opened || document.activeElement === document.body) heading?.focus({ preventScroll: true });
  opened &&= !heading;
}

state.redraw = () => {
  if (!pending) setTimeout(draw);
  pending = true;
};

addEventListener('hashchange', open);
addEventListener('scroll', () => noteEnds() && state.redraw(), { capture: true, passive: true });
addEventListener('resize', state.redraw);
for (const type of ['online', 'offline']) addEventListener(type, connect);
addEventListener('pagehide', () => state.yielded || otherTabs.postMessage('closed'));
addEventListener('storage', event => event.key === kept.key('token') && restart());
addEventListener('focus', () => {
  sleep();
  state.redraw();
});
document.addEventListener('visibilitychange', () => {
  if (document.hidden) return;
  sleep();
  connect();
});
setInterval(() => document.hidden || state.redraw(), 1000);
history.scrollRestoration = 'manual';
if (here().has('token')) open();
else restart();
