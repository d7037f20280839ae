// What several views are made of.

import { accessKey, changeKey, isLockedOut } from './access.js';
import { el, their } from './dom.js';

/** A table. Each column has a title, and a cell for a row. On a narrow screen each row becomes a card, so roles are told in full. */
export const table = (label, columns, rows) =>
  el(
    'table',
    { 'aria-label': label, role: 'table' },
    el(
      'thead',
      { role: 'rowgroup' },
      el(
        'tr',
        { role: 'row' },
        columns.map(column =>
          el(
            'th',
            { scope: 'col', role: 'columnheader', class: column.isNumber && 'number', 'aria-sort': column.sorted },
            column.head ?? column.title,
          ),
        ),
      ),
    ),
    el(
      'tbody',
      { role: 'rowgroup' },
      rows.map(row =>
        el(
          'tr',
          { role: 'row' },
          columns.map((column, place) =>
            place === 0
              ? el('th', { scope: 'row', role: 'rowheader' }, column.cell(row))
              : el('td', { role: 'cell', class: column.isNumber && 'number', 'data-title': column.title }, column.cell(row) ?? '–'),
          ),
        ),
      ),
    ),
  );

/** Names and what they stand for. Those without a value are left out. */
export const facts = pairs =>
  el(
    'dl',
    null,
    Object.entries(pairs)
      .filter(([, value]) => value !== null && value !== undefined)
      .map(([name, value]) => el('div', null, el('dt', null, name), el('dd', null, value))),
  );

/** Says why something cannot be seen or done. */
export const problemText = problem =>
  problem &&
  el(
    'div',
    { class: 'note bad', role: 'alert' },
    el('p', null, problem.message),
    isLockedOut() && el('button', { type: 'button', onclick: changeKey }, 'Enter an access key'),
    problem.status === 403 && accessKey() !== null && el('button', { type: 'button', onclick: changeKey }, 'Use another key'),
  );

/** A link to a view: its name, and what it is to show. */
export const link = (parts, ...children) => el('a', { href: `#/${parts.map(encodeURIComponent).join('/')}` }, children);

/** The steps above what is shown, each with its name and the parts of its address. */
export const way = (...steps) =>
  el(
    'nav',
    { class: 'way', 'aria-label': 'Steps above' },
    steps.map(([name, ...parts]) => [link(parts, their(name)), ' / ']),
  );

/** How much of something is done. */
export const progress = (label, done, all) => el('progress', { 'aria-label': label, max: Math.max(1, all), value: done });

/** Asks within a form before it erases something. Sending the form again does not answer. `confirm` gets the form. */
export const question = (text, answer, confirm, cancel) => [
  el('p', { class: 'note bad', role: 'alert' }, text, ' This cannot be undone.'),
  el(
    'div',
    { class: 'actions' },
    el('button', { type: 'button', onclick: event => confirm(event.target.form) }, answer),
    el('button', { type: 'button', 'data-focus': true, onclick: cancel }, 'Go back'),
  ),
];
