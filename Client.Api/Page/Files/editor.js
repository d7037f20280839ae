// The form in which a value is written, and the draft that it edits.

import { Problem } from './api.js';
import { el, their } from './dom.js';
import { textOf } from './versions.js';

const OPERATIONS = {
  counter: '{"increment": 1}',
  register: '{"assign": "blue"}',
  set: '{"add": ["a"], "remove": ["b"]}',
  map: '{"update": {"visits": {"increment": 1}, "old": null}}',
};

/**
 * A draft that begins with a version, or empty. `read` is what its writer has seen of the key, and the condition of the write. `original`
 * is kept because a text area turns each line break into LF. A version that `isOpaque` is too large for the form, or is no text.
 */
export function draftOf(read, version) {
  const original = version?.bytes ? textOf(version.bytes) : null;
  const text = (original ?? '').replace(/\r\n?/g, '\n');
  const contentType = version ? (version.contentType ?? '') : read.versions.length > 0 ? '' : 'text/plain; charset=utf-8';
  return { read, original, text, contentType, ttl: '', file: null, isOpaque: Boolean(version) && original === null };
}

const hasOnlyCrLf = text => text !== null && text.includes('\r\n') && !/\r(?!\n)|(?<!\r)\n/.test(text);

/** What is to be stored. Text that was not changed stays as it was, and text with CRLF keeps that. */
export async function bytesOf({ original, text, file }) {
  if (file) {
    return file.arrayBuffer().catch(error => {
      throw new Problem(0, 'unreadable-file', 'The file cannot be read', error.message);
    });
  }
  const isSame = original?.replace(/\r\n?/g, '\n') === text;
  return new TextEncoder().encode(isSame ? original : hasOnlyCrLf(original) ? text.replaceAll('\n', '\r\n') : text);
}

export const isBlank = ({ text, file }) => !file && text.trim() === '';

/** What is typed during a save would be lost with the draft. */
const bound = (draft, name, isBusy) => ({
  name,
  value: draft[name],
  readonly: isBusy,
  autocomplete: 'off',
  spellcheck: 'false',
  oninput: event => (draft[name] = event.target.value),
});

/** The fields for a whole value. */
export function valueFields(draft, ttlLabel, isBusy, draw) {
  const choose = file => {
    if (file) draft.textType = draft.contentType;
    draft.file = file;
    draft.contentType = file ? file.type || 'application/octet-stream' : (draft.textType ?? draft.contentType);
    draw();
  };
  const hasMixedBreaks = draft.original?.includes('\r') && !hasOnlyCrLf(draft.original);
  // A file input cannot be told what to show, so the draft's file is named in its place.
  const content = draft.file
    ? el(
        'p',
        null,
        'The value is the file ',
        their(draft.file.name),
        '. ',
        el('button', { type: 'button', disabled: isBusy, onclick: () => choose(null) }, 'Remove the file'),
      )
    : [
        el('label', null, 'Value', el('textarea', { ...bound(draft, 'text', isBusy), rows: 8 })),
        hasMixedBreaks && el('p', { class: 'note watch' }, 'The value has several kinds of line breaks. If you change it, all become LF.'),
        el('label', null, 'Or a file', el('input', { type: 'file', disabled: isBusy, oninput: event => choose(event.target.files[0]) })),
      ];
  return [
    content,
    el('label', null, 'Media type', el('input', { ...bound(draft, 'contentType', isBusy), pattern: '[ -~]*' })),
    el('label', null, ttlLabel, el('input', { ...bound(draft, 'ttl', isBusy), placeholder: '30m, 7d or none' })),
  ];
}

/** The field for an operation on a counter, register, set or map. */
export const operationFields = (draft, type, isBusy) => [
  el('p', { class: 'quiet' }, `A ${type} is changed by operations.`),
  el(
    'label',
    null,
    'Operation',
    el('textarea', { ...bound(draft, 'text', isBusy), rows: 3, required: true, placeholder: OPERATIONS[type] }),
  ),
];
