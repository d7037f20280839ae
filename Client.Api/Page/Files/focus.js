// Keeps the keyboard's focus where its user has put it, and lets a button act once for one gesture.

/** The button that had the focus when it was disabled. Browsers give the focus to the body then. */
let waiting = null;

/**
 * Runs a change of an element's content. The focus then goes to a new element with `data-focus`. Otherwise it stays, or moves to what
 * is left around its place.
 */
export function keepingFocus(parent, change) {
  const focused = document.activeElement === document.body ? waiting : document.activeElement;
  const line = [];
  for (let node = focused; node && parent.contains(node); node = node.parentElement) line.push(node);
  const marked = new Set(parent.querySelectorAll('[data-focus]'));
  change();
  const opened = [...parent.querySelectorAll('[data-focus]')].find(node => !marked.has(node));
  if (opened) return opened.focus();
  const target = line.find(node => node.isConnected);
  waiting = target?.disabled ? target : target ? null : waiting;
  if (!target || target.disabled || target === document.activeElement) return;
  if (target !== focused && !target.hasAttribute('tabindex')) target.tabIndex = -1;
  target.focus({ preventScroll: true });
}

for (const type of ['pointerdown', 'focusin']) document.addEventListener(type, () => (waiting = null));

// The second click of a double click, and the repeats of a held key, would meet whatever the first has put in that place.
function once(type, isRepeat) {
  const ignore = event => {
    if (!isRepeat(event) || !event.target.closest?.('a, button, input')) return;
    event.preventDefault();
    event.stopPropagation();
  };
  document.addEventListener(type, ignore, true);
}

let clickedAt = -Infinity;

once('click', event => {
  // Voice control and other tools can send a second click without a first.
  const follows = event.timeStamp - clickedAt < 1000;
  clickedAt = event.timeStamp;
  return follows && event.detail > 1 && event.target.nodeName !== 'INPUT';
});
once('keydown', event => event.repeat && event.key === 'Enter');
