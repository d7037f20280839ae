// A key: its value or siblings, the ways to change them, and its replicas.
//
// No write replaces or deletes what its writer has not seen. A draft keeps the read that it began with as its condition. That moves on
// only when a save was refused, and the present value is on the screen with the reason.

import { Problem } from './api.js';
import { el, show, their } from './dom.js';
import { bytesOf, draftOf, isBlank, operationFields, valueFields } from './editor.js';
import { facts, problemText, question, way } from './parts.js';
import { readBucket } from './quorums.js';
import { replicasView } from './replicas.js';
import { MOST_BYTES, deleteIf, deleteTypedIf, locate, operate, readVersions, replaceVersions, textOf, writeIf } from './versions.js';
import { bytes, count, moment } from './words.js';

/** Of other values than text, so much is shown. */
const FIRST_BYTES = 512;

export async function openValue(main, bucket, key, signal, place) {
  /** `asked` is what waits for a confirmation: 'erase', 'delete' or null. */
  const state = { properties: null, read: null, replicas: null, problem: null, done: null, isBusy: false, asked: null };
  const draw = () =>
    signal.aborted ||
    show(
      main,
      way(['Buckets', 'data'], [bucket, 'data', bucket]),
      el('h1', null, their(key)),
      problemText(state.problem),
      state.done && el('p', { class: 'note good', role: 'status' }, state.done),
      state.read ? [values(), actions(), editor()] : !state.problem && el('p', { class: 'quiet' }, 'Reading …'),
      state.read && state.replicas && replicasView(state.replicas, state.properties),
      el('p', null, button('Read again', () => run(read))),
    );

  const button = (text, onclick) => el('button', { type: 'button', disabled: state.isBusy, onclick }, text);

  async function read() {
    // One after the other, so that a key without rights is told of the right to read.
    const found = await readVersions(bucket, key, signal);
    [state.properties, state.read] = [await readBucket(bucket, signal), found];
    if (place.draft && isUntouched(place.draft)) delete place.draft;
    // A single value is edited on request. In all other cases the form is what one has come for.
    if (state.properties.type || found.versions.length !== 1) place.draft ??= { ...draftOf(found), isOffered: true };
    state.replicas = await locate(bucket, key, signal);
  }

  async function run(work) {
    if (state.isBusy) return;
    Object.assign(state, { isBusy: true, asked: null, problem: null, done: null });
    draw();
    try {
      await work();
    } catch (problem) {
      if (!(problem instanceof Problem)) throw problem;
      state.problem = problem;
    } finally {
      state.isBusy = false;
    }
    draw();
    if (state.problem && !signal.aborted) main.querySelector('[role=alert]').scrollIntoView({ block: 'nearest' });
  }

  /** Makes a change, and shows its result. If its condition fails, it shows the present value instead. */
  const change = (write, done, advice) =>
    run(async () => {
      try {
        // Whoever leaves and comes back meanwhile waits for the same write, and cannot send it again.
        place.pending ??= { done, advice, answer: write().finally(() => delete place.pending) };
        await place.pending.answer;
      } catch (problem) {
        if (problem.status !== 412) throw problem;
        await read();
        if (place.draft) place.draft.read = state.read;
        throw new Problem(412, problem.code, 'This key has changed since you read it', `Its present state is shown. ${advice}`);
      }
      delete place.draft;
      // The change is made, also if the read fails.
      [state.done, state.read] = [done, null];
      await read();
    });

  /** What was written since the siblings were read stays beside the result, and is shown. */
  async function resolve(seen, value, contentType, ttl) {
    await change(async () => replaceVersions(bucket, key, seen, await value(), contentType, ttl), 'Saved.');
    if (!state.done || !state.read) return;
    const hasSiblings = state.read.versions.length > 1;
    state.done += hasSiblings ? ' Somebody else has written meanwhile: there are siblings again.' : ' The key has one value now.';
    draw();
  }

  function save() {
    const { draft } = place;
    if (state.properties.type)
      return change(() => operate(bucket, key, draft.read, draft.text), 'Applied.', 'Nothing was applied. Check it, and apply it again.');
    if (draft.read.versions.length > 1) return resolve(draft.read, () => bytesOf(draft), draft.contentType, draft.ttl.trim());
    const write = async () => writeIf(bucket, key, draft.read.tag, { ...draft, ttl: draft.ttl.trim(), bytes: await bytesOf(draft) });
    return change(write, 'Saved.', 'This save was refused. Check it, and save again.');
  }

  const remove = () =>
    change(
      () => (state.properties.type ? deleteTypedIf(bucket, key, state.read) : deleteIf(bucket, key, state.read.tag)),
      'Deleted.',
      'Nothing was deleted.',
    );

  function ask(asked) {
    state.asked = asked;
    draw();
  }

  function edit(each) {
    [place.draft, state.done] = [draftOf(state.read, each), null];
    ask(null);
    main.querySelector('textarea')?.focus();
  }

  function values() {
    const { versions } = state.read;
    if (versions.length === 0)
      return el('p', { class: 'empty' }, 'This key has no value: it was never written, was deleted, or has expired.');
    if (versions.length === 1) return version(versions[0], 'Value');
    const choices = each => [
      button('Keep this one', () => resolve(state.read, () => each.bytes, each.contentType)),
      textOf(each.bytes) !== null && button('Edit a copy', () => edit(each)),
    ];
    return [
      el(
        'p',
        { class: 'note watch' },
        `Concurrent writes left ${count(versions.length)} values. Keep one of them, or write what they come to.`,
      ),
      el(
        'div',
        { class: 'siblings' },
        versions.map((each, number) => version(each, `Value ${number + 1}`, choices(each))),
      ),
    ];
  }

  function actions() {
    const { versions } = state.read;
    const subject = versions.length > 1 ? `all ${count(versions.length)} values of this key` : 'this key';
    return (
      versions.length > 0 &&
      el(
        'section',
        { id: 'key-actions' },
        el('div', { class: 'actions' }, !place.draft && button('Edit', () => edit(versions[0])), button('Delete', () => ask('delete'))),
        state.asked === 'delete' && question(`Delete ${subject}?`, 'Delete for good', remove, () => ask(null)),
      )
    );
  }

  function editor() {
    const { draft } = place;
    if (!draft) return null;
    const { type } = state.properties;
    const { length } = draft.read.versions;
    const [title, action, ttlLabel] = type ? ['Change it', 'Apply'] : FORMS[Math.min(length, 2)];
    const submit = event => {
      event.preventDefault();
      if (!type && length > 0 && (isBlank(draft) || (draft.isOpaque && !draft.file))) ask('erase');
      else save();
    };
    const cancel = () => {
      delete place.draft;
      run(read);
    };
    return el(
      'form',
      { id: 'editor', onsubmit: submit, oninput: () => ask(null) },
      el('h2', null, title),
      type ? operationFields(draft, type, state.isBusy) : valueFields(draft, ttlLabel, state.isBusy, draw),
      el(
        'div',
        { class: 'actions' },
        el('button', { class: 'main', disabled: state.isBusy }, action),
        !isUntouched(draft) && button('Cancel', cancel),
      ),
      state.asked === 'erase' && question(...erasureOf(draft), save, () => ask(null)),
    );
  }

  await (place.pending ? change(null, place.pending.done, place.pending.advice) : run(read));
}

/** By how many values the key has: the form's title, its button, and the label of its time to live. */
const FORMS = [
  ['Write a value', 'Save', "Time to live, if not the bucket's"],
  ['Edit the value', 'Save', 'Time to live, if it is to change'],
  ['One value for all', 'Save it in their place', 'Time to live, if not the longest of theirs'],
];

/** The question before a save that is likely a slip, and its button. */
function erasureOf(draft) {
  const { length } = draft.read.versions;
  if (!isBlank(draft)) return ['The present value is not in the form. Replace all of it by this text?', 'Replace it'];
  if (length > 1) return [`The value is empty. Erase all ${count(length)} values?`, 'Erase them'];
  return ['The value is empty. Erase the present one?', 'Erase it'];
}

const isUntouched = draft => draft.isOffered && draft.text === '' && !draft.file && draft.ttl === '';

const version = (each, title, buttons) =>
  el(
    'section',
    { class: 'version', 'aria-label': title },
    el('h2', null, title),
    facts({
      Type: each.contentType,
      Size: bytes(each.size),
      Revision: each.revision,
      Written: each.lastModified && moment(each.lastModified),
      Expires: each.expires && moment(each.expires),
    }),
    preview(each, title),
    buttons && el('div', { class: 'actions' }, buttons),
  );

function preview({ bytes: value, size }, title) {
  if (value === null) return el('p', { class: 'empty' }, `Values over ${bytes(MOST_BYTES)} are not shown here. Read it with kv get.`);
  if (size === 0) return el('p', { class: 'empty' }, 'The value is empty.');
  const text = textOf(value);
  return [
    el(
      'pre',
      { tabindex: 0, role: 'region', 'aria-label': title, dir: text === null ? 'ltr' : 'auto' },
      text ?? hexOf(value.subarray(0, FIRST_BYTES)),
    ),
    text === null && size > FIRST_BYTES && el('p', { class: 'quiet' }, `The first ${FIRST_BYTES} bytes of a value that is no text`),
  ];
}

const hexOf = value =>
  Array.from({ length: Math.ceil(value.length / 16) }, (_, line) =>
    [...value.subarray(16 * line, 16 * line + 16)].map(each => each.toString(16).padStart(2, '0')).join(' '),
  ).join('\n');
