// Signing in, and the settings of this browser.
import { signOut } from './api.js';
import { beep, mayNotify } from './calls.js';
import { el } from './dom.js';
import { kept, state } from './state.js';
import { View, choice, heading, pane } from './view.js';

/** @param {(token: string) => void} signIn */
export function signInPane(signIn) {
  /** @param {SubmitEvent & {target: HTMLFormElement}} event */
  const onsubmit = event => {
    event.preventDefault();
    signIn(String(new FormData(event.target).get('token')));
  };
  return pane('sign-in', '', el('form.account.pad.stack', { onsubmit }, heading('Sign in'),
    el('p.quiet', {}, 'Paste the token of your login, or open the link that came with it. This browser keeps it until you sign out.'),
    state.signIn && el('p.danger', { role: 'alert' }, state.signIn),
    el('label.field', {}, el('span', {}, 'Token'),
      el('input', { name: 'token', type: 'password', autocomplete: 'current-password', required: true })),
    el('button.button.main', {}, 'Sign in')));
}

export class LoginView extends View {
  tab = 'login';

  draw() {
    const { party, anonymous } = state.now?.me ?? {};
    /** @param {boolean} on */
    const sound = on => {
      kept.set('mute', on ? '' : 'yes');
      beep();
    };
    const leave = () => {
      history.replaceState(null, '', '#');
      signOut('');
    };
    return pane('login', '', el('div.account.pad.stack', {}, heading(anonymous ? 'You are not signed in' : `Signed in as ${party}`),
      anonymous && el('p', {}, 'Without a token you may look, not answer.'),
      choice('checkbox', 'sound', !kept.get('mute'), sound, 'Sound for a new request',
        el('small', {}, 'It works after one tap on the page.')),
      notifications(), el('button.button', { onclick: leave }, anonymous ? 'Sign in' : 'Sign out')));
  }
}

function notifications() {
  if (!mayNotify()) return el('p.quiet', {}, 'Notifications need HTTPS. On an iPhone, also add the page to the home screen.');
  const { permission } = Notification, onclick = () => Notification.requestPermission().then(state.redraw);
  if (permission === 'denied') return el('p.quiet', {}, 'This browser blocks notifications of the page.');
  if (permission === 'granted') return el('p.quiet', {}, 'Notifications are on while the page is open. They never show a command.');
  return el('button.button', { 'data-key': 'notify', onclick }, 'Turn on notifications');
}
