// What somebody was doing in each entry of the browser's history, so that Back, Forward and a reload return to it.

const MOST_PLACES = 50;

/** By the entry's id, the latest last. */
const places = new Map();
let id = null;

history.scrollRestoration = 'manual';

/** Notes where the present view is scrolled to, and which link has the focus. */
export function leavePlace() {
  const place = places.get(id);
  if (place) Object.assign(place, { scroll: window.scrollY, link: document.activeElement.closest('main a')?.getAttribute('href') });
}

/** The place of the present entry: an object for its view's own use. All but its `draft` and `pending` survives a reload. */
export function enterPlace() {
  id = history.state?.id ?? `${performance.timeOrigin}/${performance.now()}`;
  const place = places.get(id) ?? history.state?.place ?? {};
  history.replaceState({ id }, '');
  places.delete(id);
  places.set(id, place);
  if (places.size > MOST_PLACES) places.delete(places.keys().next().value);
  return place;
}

/** Drafts hold values, which must not outlive the access key. */
export function forgetDrafts() {
  for (const place of places.values()) delete place.draft;
}

/** Views fill as their answers arrive. So this tries again at each change, until it is there or its user does something. */
export function returnTo({ scroll = 0, link }, main, signal) {
  const arrived = new AbortController();
  const until = { signal: AbortSignal.any([signal, arrived.signal]) };
  const go = () => {
    const target = link && [...main.querySelectorAll('a')].find(each => each.getAttribute('href') === link);
    if (target) target.focus({ preventScroll: true });
    window.scrollTo(0, scroll);
    if (scroll === 0 && (target || !link)) arrived.abort();
  };
  const observer = new MutationObserver(go);
  observer.observe(main, { childList: true, subtree: true });
  until.signal.addEventListener('abort', () => observer.disconnect());
  for (const type of ['wheel', 'pointerdown', 'keydown']) window.addEventListener(type, () => arrived.abort(), until);
  // A scroll bar sends no other event. A page that is still too short ends above the place.
  const isAtEnd = () => window.scrollY + window.innerHeight >= document.documentElement.scrollHeight - 1;
  window.addEventListener('scroll', () => Math.abs(window.scrollY - scroll) < 1 || isAtEnd() || arrived.abort(), until);
  go();
}

// Browsers write the history to the disk, so a draft stays out of it.
window.addEventListener('beforeunload', () => {
  leavePlace();
  history.replaceState({ id, place: { ...places.get(id), draft: undefined, pending: undefined } }, '');
});
