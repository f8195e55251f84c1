// Navigation by URL fragment, keyboard shortcuts and printing.
'use strict';

/** The scroll position to restore in the overview. @type {{element: HTMLElement, top: number} | undefined} */
let departure;

/** Shows the view that the URL fragment selects. */
function route() {
  const overview = byId('overview'), follow = byId('follow'), chosen = location.hash.includes('=');
  overview.hidden = chosen;
  follow.hidden = !chosen;
  const back = el('a', { href: '#', class: 'scripted' }, 'All users and stores');
  follow.replaceChildren(...(chosen ? [back, ...followed(location.hash)] : []));
  const target = chosen ? follow.querySelector('h1') : departure?.element ?? overview.querySelector('h1');
  target?.focus({ preventScroll: true });
  scrollTo(0, chosen ? 0 : departure?.top ?? 0);
}

/** @param {MouseEvent} event */
function onClick(event) {
  const target = event.target instanceof Element && event.target.closest('a, button');
  if (!(target instanceof HTMLElement)) return;
  const foot = target.closest('.more');
  if (foot instanceof HTMLElement) moreRows(foot, target.matches('.all') ? Infinity : ROWS);
  else if (target.matches('.unfold')) unfold(target);
  else if (!byId('overview').hidden) departure = { element: target.matches('[role=option]') ? byId('search') : target, top: scrollY };
}

/** @param {KeyboardEvent} event */
function onKey(event) {
  if (event.ctrlKey || event.metaKey || event.altKey) return;
  if (event.key === '/' && event.target !== byId('search')) {
    event.preventDefault();
    byId('search').focus();
  } else if (event.key === 'Escape' && byId('overview').hidden) {
    location.hash = '';
  }
}

/** Opens everything for printing, and closes it again. */
function onPrint() {
  const closed = [...document.querySelectorAll('details')].filter(part => !part.open);
  for (const part of closed) part.open = true;
  addEventListener('afterprint', () => closed.forEach(part => part.removeAttribute('open')), { once: true });
}

document.documentElement.classList.add('js');
addEventListener('DOMContentLoaded', () => {
  history.scrollRestoration = 'manual';
  addEventListener('hashchange', route);
  addEventListener('click', onClick);
  addEventListener('keydown', onKey);
  addEventListener('beforeprint', onPrint);
  startSearch();
  if (location.hash.includes('=')) route();
});
