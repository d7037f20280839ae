// A key: its value or siblings, and its replicas.

import { Problem } from './api.js';
import { el, show, their } from './dom.js';
import { facts, link, problemText, question, table, way } from './parts.js';
import { badge } from './states.js';
import { MOST_BYTES, locate, readVersions, replaceVersions, textOf } from './versions.js';
import { bytes, count, many, moment } from './words.js';

/** Of other values than text, so much is shown. */
const FIRST_BYTES = 512;

export async function openValue(main, bucket, key, signal) {
  const state = { read: null, replicas: null, problem: null, done: null, isBusy: false, isAsking: false };
  const draw = () =>
    signal.aborted ||
    show(
      main,
      way(['Buckets', 'data'], [bucket, 'data', bucket]),
      el('h1', null, their(key)),
      problemText(state.problem),
      state.done && el('p', { class: 'note good', role: 'status' }, state.done),
      state.read ? content(state, keep, ask) : !state.problem && el('p', { class: 'quiet' }, 'Reading …'),
      state.replicas && replicas(state.replicas),
      el('p', null, el('button', { type: 'button', disabled: state.isBusy, onclick: () => run(read) }, 'Read again')),
    );

  async function read() {
    state.read = await readVersions(bucket, key, signal);
    state.replicas = await locate(bucket, key, signal);
  }

  /** Resolves siblings. What was written since they were read stays beside the result, and is shown. */
  const keep = (value, contentType) =>
    run(async () => {
      await replaceVersions(bucket, key, state.read, value, contentType);
      await read();
      state.done =
        state.read.versions.length === 1
          ? 'Saved. The key has one value now.'
          : 'Saved. Somebody else has written meanwhile: there are siblings again.';
    });

  function ask(isAsking) {
    state.isAsking = isAsking;
    draw();
  }

  async function run(work) {
    Object.assign(state, { isBusy: true, isAsking: false, problem: null, done: null });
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
  }

  await run(read);
}

function content({ read, isBusy, isAsking }, keep, ask) {
  const { versions } = read;
  if (versions.length === 0)
    return el('p', { class: 'empty' }, 'This key has no value: it was never written, was deleted, or has expired.');
  if (versions.length === 1) return version(versions[0], 'Value');
  const save = ({ elements: { text, type } }) => keep(new TextEncoder().encode(text.value), type.value);
  const copy = each => {
    ask(false);
    edit(each);
  };
  return [
    el(
      'p',
      { class: 'note watch' },
      `Concurrent writes left ${count(versions.length)} values. Keep one of them, or write what they come to.`,
    ),
    el(
      'div',
      { class: 'siblings' },
      versions.map((each, place) =>
        version(each, `Value ${place + 1}`, [
          el('button', { type: 'button', disabled: isBusy, onclick: () => keep(each.bytes, each.contentType) }, 'Keep this one'),
          textOf(each.bytes) !== null && el('button', { type: 'button', onclick: () => copy(each) }, 'Edit a copy'),
        ]),
      ),
    ),
    el(
      'form',
      {
        id: 'merge',
        onsubmit: event => {
          event.preventDefault();
          if (event.target.elements.text.value.trim() === '') ask(true);
          else save(event.target);
        },
        oninput: () => ask(false),
      },
      el('h2', null, 'One value for all'),
      el('label', null, 'Value', el('textarea', { name: 'text', rows: 5, spellcheck: 'false' })),
      el('label', null, 'Media type', el('input', { name: 'type', autocomplete: 'off', pattern: '[ -~]*', spellcheck: 'false' })),
      el('div', { class: 'actions' }, el('button', { class: 'main', disabled: isBusy }, 'Save it in their place')),
      isAsking &&
        question(`The value is empty. Erase all ${count(versions.length)} values?`, 'Erase them', save, () => ask(false)),
    ),
  ];
}

function edit({ bytes: value, contentType }) {
  const { text, type } = document.getElementById('merge').elements;
  text.value = textOf(value);
  type.value = contentType ?? '';
  text.focus();
}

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

function replicas({ replicas, range, n }) {
  const homes = replicas.filter(replica => replica.isHome);
  // Those with the same tag hold the same versions.
  const tags = [...new Set(homes.map(replica => replica.eTag).filter(tag => tag !== null))];
  const levels = {
    present: 'good',
    deleted: 'calm',
    missing: tags.length > 0 ? 'watch' : 'calm',
    corrupt: 'bad',
    unreachable: 'bad',
    'not-asked': 'calm',
  };
  const answering = homes.filter(replica => replica.state !== 'unreachable');
  const isEqual = new Set(answering.map(replica => replica.eTag ?? replica.state)).size <= 1;
  const silent = homes.length - answering.length;
  return el(
    'section',
    null,
    el('h2', null, 'Replicas'),
    el(
      'p',
      null,
      `Key range ${range}. `,
      silent > 0 && `${count(silent)} of ${many(n, 'home replica')} cannot be reached. `,
      isEqual
        ? `All ${silent > 0 ? 'others' : many(n, 'home replica')} hold the same.`
        : 'The home replicas differ. Reads and comparisons make them equal.',
    ),
    table(
      'Replicas',
      [
        { title: 'Node', cell: replica => link(['nodes', replica.node], replica.node) },
        { title: 'Part', cell: replica => (replica.isHome ? 'home replica' : 'in their place') },
        { title: 'State', cell: replica => badge({ word: replica.state.replace('-', ' '), level: levels[replica.state] }) },
        { title: 'Values', isNumber: true, cell: replica => (answering.includes(replica) ? count(replica.siblings) : null) },
        {
          title: 'Versions',
          cell: replica =>
            replica.eTag !== null && tags.length > 1 ? `set ${tags.indexOf(replica.eTag) + 1}` : replica.eTag !== null ? 'the same' : null,
        },
      ],
      replicas,
    ),
  );
}
