// State shared by all views: the last line of the feed, the server's clock, and the address.

export const state = {
  /** @type {API.Now | undefined} */
  now: undefined,
  /** @type {string | undefined} Why the sign-in form is shown; it may be empty. */
  signIn: undefined,
  /** When the connection was lost, or 0. */
  lost: 0,
  /** Another tab follows the feed. */
  yielded: false,
  /** How far the server's clock is ahead of this one. */
  skew: 0,
  /** Draws the page soon. main.js sets it. */
  redraw() {},
};

export const serverTime = () => Date.now() + state.skew;

export const desk = matchMedia('(min-width: 56em)'), wide = matchMedia('(min-width: 75em)');

/** The address is a fragment, as "#history&answer=denied" or "#request=KEY", so that it never reaches a server's log. */
export const here = () => new URLSearchParams(location.hash.slice(1));

/** @param {Record<string, string> | URLSearchParams} parts */
export const address = parts => `#${new URLSearchParams(parts)}`.replace(/=(?=&|$)/g, '');

/** Browser storage. If storage is blocked, values last only as long as the tab. */
export const kept = {
  /** @type {Map<string, string>} */
  fallback: new Map(),
  /** @param {string} name */
  key: name => `aep ${new URL('.', location.href).pathname} ${name}`,
  /** @param {string} name */
  get(name) {
    try {
      return localStorage.getItem(this.key(name)) ?? '';
    } catch {
      return this.fallback.get(name) ?? '';
    }
  },
  /** @param {string} name @param {string} value empty to forget it */
  set(name, value) {
    try {
      if (value) localStorage.setItem(this.key(name), value);
      else localStorage.removeItem(this.key(name));
    } catch {
      this.fallback.set(name, value);
    }
  },
};
