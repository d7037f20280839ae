// The access key: asked for when the API wants one, and kept for this tab alone.

import { el } from './dom.js';

const NAME = 'kv-access-key';
const storage = ownStorage();
let held = storage?.getItem(NAME) ?? null;
let asking = null;
let isDeclined = false;

/** Tells of another key or none (change), that the view must be read anew with it (reopen), and of a sign-out (forget). */
export const accessChanges = new EventTarget();

/** The key, or null. */
export const accessKey = () => held;

/** Whether the API wanted a key and got none. */
export const isLockedOut = () => isDeclined;

/** Whether requests wait for somebody to type a key. */
export const isAskingForKey = () => asking !== null;

/** Asks for a key, unless whoever looks has just declined; false when there is none. All who ask meanwhile get the same answer. */
export const askForKey = isRefused =>
  isDeclined
    ? Promise.resolve(false)
    : (asking ??= open(isRefused).then(key => {
        asking = null;
        const hadKey = held !== null;
        keep(key, key === null);
        // What was read with the refused key must not stay on the screen.
        if (key === null && hadKey) tell('forget', 'reopen');
        else if (hadKey) tell('reopen');
        return key !== null;
      }));

/** Lets somebody give a key, or another one, without being asked. */
export async function changeKey() {
  const key = await open(false);
  if (key === null) return;
  keep(key, false);
  tell('reopen');
}

/** Signs out. The next request asks anew. */
export function forgetKey() {
  keep(null, false);
  tell('forget', 'reopen');
}

function keep(key, declined) {
  held = key;
  isDeclined = declined;
  if (key === null) storage?.removeItem(NAME);
  else storage?.setItem(NAME, key);
  tell('change');
}

function tell(...types) {
  for (const type of types) accessChanges.dispatchEvent(new Event(type));
}

/** The key that is typed, or null. */
function open(isRefused) {
  return new Promise(resolve => {
    const input = el('input', { type: 'password', autocomplete: 'off', required: true, pattern: '[!-~]+', title: 'A key has no spaces.' });
    const dialog = el(
      'dialog',
      { id: 'access', 'aria-labelledby': 'access-title' },
      el(
        'form',
        {
          onsubmit: event => {
            event.preventDefault();
            end(input.value);
          },
        },
        el('h2', { id: 'access-title' }, 'Access key'),
        isRefused && el('p', { class: 'bad' }, 'The cluster does not take the key that you gave, or not any more.'),
        el('p', null, 'This cluster asks for an access key. It is kept for this tab alone, until you close it.'),
        el('label', null, 'Key', input),
        el(
          'div',
          { class: 'actions' },
          el('button', { class: 'main' }, 'Use this key'),
          el('button', { type: 'button', onclick: () => end(null) }, 'Not now'),
        ),
      ),
    );
    dialog.addEventListener('cancel', event => {
      event.preventDefault();
      end(null);
    });
    document.body.append(dialog);
    dialog.showModal();

    function end(key) {
      // Closing gives the focus back to where it was.
      dialog.close();
      dialog.remove();
      resolve(key);
    }
  });
}

/** Browsers can forbid it. Then the key lasts until the page is loaded anew. */
function ownStorage() {
  try {
    return window.sessionStorage;
  } catch {
    return null;
  }
}
