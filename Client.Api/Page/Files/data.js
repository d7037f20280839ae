// Buckets, their keys, and values.

import { Problem, bucketPath, json } from './api.js';
import { LiveKeys } from './changes.js';
import { deletionsOf } from './deletions.js';
import { el, show, their } from './dom.js';
import { Pages } from './pages.js';
import { facts, link, problemText, way } from './parts.js';
import { openValue } from './value.js';
import { many } from './words.js';

export const title = (bucket, key) => key ?? bucket ?? 'Data';

export function open(main, [bucket, key], signal) {
  if (key !== undefined) openValue(main, bucket, key, signal);
  else if (bucket !== undefined) openBucket(main, bucket, signal);
  else openBuckets(main, signal);
}

function openBuckets(main, signal) {
  const pages = new Pages('v1/buckets', 'buckets', {}, signal, () =>
    show(
      main,
      el('h1', null, 'Data'),
      goTo('Open a bucket by its name', '[A-Za-z0-9._\\-]{1,64}', name => ['data', name]),
      names(pages, 'bucket', 'There are no buckets yet. The first write of a key makes one: kv put BUCKET KEY VALUE.', name => [
        'data',
        name,
      ]),
    ),
  );
  pages.more();
}

async function openBucket(main, bucket, signal) {
  let properties = null;
  let pages = null;
  let prefix = '';
  let live = null;
  let following = null;
  const deletions = deletionsOf(bucket, signal, () => draw(), load);

  const draw = () =>
    signal.aborted ||
    show(
      main,
      way(['Buckets', 'data']),
      el('h1', null, 'Bucket ', their(bucket)),
      properties instanceof Problem
        ? problemText(properties)
        : properties &&
            facts({
              'Copies of each key': properties.n,
              'Reads wait for': `${properties.r}`,
              'Writes wait for': `${properties.w}`,
              'Concurrent writes':
                properties.consistency === 'linearizable'
                  ? 'are ordered by consensus'
                  : ({ lww: 'the last one wins', merge: 'are merged' }[properties.conflict] ?? 'are kept as siblings'),
              'Values are': properties.type && `${properties.type}s`,
              Consistency: properties.consistency,
              'Values live': properties.ttl ?? 'for ever',
              'Change feed': properties.changes ? 'on' : 'off',
            }),
      el(
        'div',
        { class: 'forms' },
        goTo('Open a key', null, key => ['data', bucket, key]),
        el(
          'form',
          {
            role: 'search',
            onsubmit: event => {
              event.preventDefault();
              read(event.target.elements[0].value);
              follow();
            },
          },
          el('label', null, 'Only keys that begin with', el('input', { type: 'search' })),
          el('button', null, 'Show'),
        ),
      ),
      deletions(prefix),
      names(pages, 'key', prefix ? 'No key begins like that.' : 'This bucket has no keys.', key => ['data', bucket, key]),
      live?.view(),
    );

  function read(wanted) {
    prefix = wanted;
    const own = (pages = new Pages(`${bucketPath(bucket)}/keys`, 'keys', prefix ? { prefix } : {}, signal, () => pages === own && draw()));
    pages.more();
  }

  function follow() {
    following?.abort();
    following = new AbortController();
    live = properties?.changes ? new LiveKeys(bucket, prefix) : null;
    live?.follow(
      AbortSignal.any([signal, following.signal]),
      () => read(prefix),
      changes => pages.apply(changes),
    );
  }

  async function load() {
    read(prefix);
    properties = await json(bucketPath(bucket), { signal }).catch(problem => {
      if (problem instanceof Problem) return problem;
      throw problem;
    });
    follow();
    draw();
  }

  await load();
}

const names = (pages, thing, nothing, partsOf) =>
  el(
    'section',
    { 'aria-label': `List of ${thing}s` },
    pages.names.length > 0 &&
      el(
        'ul',
        { class: 'names' },
        pages.names.map(name => el('li', null, link(partsOf(name), their(name)))),
      ),
    problemText(pages.problem),
    pages.isLoading
      ? el('p', { class: 'quiet', role: 'status' }, 'Reading …')
      : pages.isWhole
        ? el(
            'p',
            { class: pages.names.length > 0 ? 'quiet' : 'empty', role: 'status' },
            pages.names.length > 0 ? `${many(pages.names.length, thing)} in all` : nothing,
          )
        : el('button', { type: 'button', onclick: () => pages.more() }, pages.problem ? 'Try again' : `More ${thing}s`),
  );

const goTo = (label, pattern, partsOf) =>
  el(
    'form',
    {
      onsubmit: event => {
        event.preventDefault();
        location.hash = `/${partsOf(event.target.elements[0].value).map(encodeURIComponent).join('/')}`;
      },
    },
    el('label', null, label, el('input', { required: true, pattern, autocomplete: 'off', spellcheck: 'false' })),
    el('button', null, 'Open'),
  );
