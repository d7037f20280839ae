// Changes a bucket's properties. It sends only what was edited, and only if nobody else has changed the bucket meanwhile.

import { Problem, ask, bodyOf, bucketPath, tagOf } from './api.js';
import { el } from './dom.js';
import { problemText, question } from './parts.js';

const FIELDS = {
  r: 'Reads wait for',
  w: 'Writes wait for',
  ttl: 'Time to live, such as 30m',
  quota: 'Quota, such as 10GB',
  partitionBy: 'Separator of partitions, such as /',
};

/** Returns what draws the section. `draw` is called when it has changed, and `reload` when the bucket has. */
export function propertiesOf(bucket, signal, draw, reload) {
  let found = null;
  let tag = null;
  let edits = {};
  let problem = null;
  let isAsking = false;
  let isBusy = false;

  async function run(work) {
    if (isBusy) return;
    [problem, isAsking, isBusy] = [null, false, true];
    try {
      await work();
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      problem = error;
    } finally {
      isBusy = false;
    }
    draw();
  }

  async function read() {
    const response = await ask(bucketPath(bucket), { signal });
    [found, tag] = [await bodyOf(response, 'json'), tagOf(response)];
  }

  async function save() {
    try {
      await ask(bucketPath(bucket), {
        method: 'PATCH',
        headers: { 'Content-Type': 'application/merge-patch+json', 'If-Match': tag },
        body: JSON.stringify(edits, (_, value) => (value === '' ? null : value)),
      });
    } catch (error) {
      if (error.status !== 412) throw error;
      await Promise.all([read(), reload()]);
      throw new Problem(412, error.code, 'Somebody else has changed the properties', 'Check them, and save again.');
    }
    close();
    await reload();
  }

  function close() {
    [found, edits] = [null, {}];
  }

  function submit(event) {
    event.preventDefault();
    const evicts = String(edits.evict ?? found.evict) === 'true';
    if (evicts && ('evict' in edits || 'quota' in edits)) setAsking(true);
    else run(save);
  }

  function setAsking(asks) {
    isAsking = asks;
    draw();
  }

  const bound = (name, none) => ({ name, value: edits[name] ?? found[name] ?? none, oninput: event => (edits[name] = event.target.value) });

  const form = () =>
    el(
      'form',
      { onsubmit: submit },
      Object.entries(FIELDS).map(([name, label], place) =>
        el('label', null, label, el('input', { ...bound(name, ''), autocomplete: 'off', 'data-focus': place === 0 })),
      ),
      el(
        'label',
        null,
        'Change feed',
        el('select', bound('changes', false), el('option', { value: 'false' }, 'off'), el('option', { value: 'true' }, 'on')),
      ),
      el(
        'label',
        null,
        'At the quota',
        el('select', bound('evict', false), el('option', { value: 'false' }, 'refuse writes'), el('option', { value: 'true' }, 'evict')),
      ),
      el('button', null, 'Save'),
      el('button', { type: 'button', onclick: () => run(close) }, 'Cancel'),
      isAsking && question('Erase the values that exceed the quota?', 'Save and evict', () => run(save), () => setAsking(false)),
    );

  return () =>
    el(
      'section',
      { id: 'properties', 'aria-label': 'Properties' },
      found ? form() : el('p', null, el('button', { type: 'button', onclick: () => run(read) }, 'Change properties')),
      problemText(problem),
    );
}
