// Empties a bucket, deletes a prefix or drops the bucket, and shows how far that is.

import { Problem, bucketPath, json, post } from './api.js';
import { el, their } from './dom.js';
import { problemText, progress } from './parts.js';

const POLL_MS = 1000;

/** Returns what draws the section. `draw` is called when it has changed, and `reload` when the bucket has. */
export function deletionsOf(bucket, signal, draw, reload) {
  const path = `${bucketPath(bucket)}/deletions`;
  let shown = [];
  let wanted = null;
  let typed = '';
  let problem = null;
  let timer;

  async function poll() {
    try {
      const { deletions } = await json(path, { signal });
      shown = deletions.filter(each => each.state !== 'done' || shown.some(({ id }) => id === each.id));
      if (problem?.isOfPoll) problem = null;
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      // Who may only read the bucket is not told that its deletions are closed to them.
      if (error.status !== 403) problem ??= Object.assign(error, { isOfPoll: true });
    }
    draw();
    clearTimeout(timer);
    if (shown.some(each => each.state !== 'done')) timer = setTimeout(() => signal.aborted || poll(), POLL_MS);
  }

  function choose(request) {
    [wanted, typed, problem] = [request, '', null];
    draw();
  }

  async function start(event) {
    event.preventDefault();
    const request = wanted;
    if (request === null) return;
    choose(null);
    try {
      const started = await post(path, request);
      shown.push(started);
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      problem = error;
    }
    await Promise.all([reload(), poll()]);
  }

  function type(event) {
    typed = event.target.value;
    draw();
  }

  const button = (text, request) => el('button', { type: 'button', onclick: () => choose(request) }, text);

  const question = () => [
    el('p', { class: 'note bad', role: 'alert' }, 'Delete ', subject(wanted), '? This cannot be undone.'),
    el(
      'form',
      { onsubmit: start },
      el(
        'label',
        null,
        'Type the name of the bucket',
        el('input', { autocomplete: 'off', spellcheck: 'false', 'data-focus': true, oninput: type }),
      ),
      el('button', { disabled: typed !== bucket }, 'Delete for good'),
      button('Cancel', null),
    ),
  ];

  poll();
  return prefix =>
    el(
      'section',
      { id: 'deletions', 'aria-label': 'Deletions' },
      wanted
        ? question()
        : el(
            'p',
            null,
            prefix ? button('Delete these keys', { scope: 'prefix', prefix }) : button('Empty the bucket', { scope: 'keys' }),
            ' ',
            !prefix && button('Drop the bucket', { scope: 'bucket' }),
          ),
      problemText(problem),
      shown.map(each => el('p', { role: 'status' }, 'Deleted ', subject(each), '. ', stateOf(each))),
    );
}

const subject = ({ scope, prefix }) =>
  ({ keys: 'all keys', bucket: 'all keys and the properties' })[scope] ?? ['the keys that begin with ', their(prefix)];

const stateOf = ({ state, percent, pendingNodes }) =>
  ({
    running: ['The nodes are removing their copies. ', progress('Copies removed', percent, 100)],
    waiting: `Waiting for ${pendingNodes.join(', ')}.`,
    done: 'All nodes have removed their copies.',
  })[state];
