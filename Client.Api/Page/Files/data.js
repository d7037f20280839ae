// Buckets, their keys, and values.

import { accessKey } from './access.js';
import { Problem, bucketPath, json } from './api.js';
import { LiveKeys } from './changes.js';
import { deletionsOf } from './deletions.js';
import { el, show, their } from './dom.js';
import { Pages } from './pages.js';
import { facts, link, problemText, table, way } from './parts.js';
import { propertiesOf } from './properties.js';
import { quorumFacts, readBucket } from './quorums.js';
import { openValue } from './value.js';
import { bytes, count, many } from './words.js';

export const title = (bucket, key) => key ?? bucket ?? 'Data';

export function open(main, [bucket, key], signal, place) {
  if (key !== undefined) openValue(main, bucket, key, signal, place);
  else if (bucket !== undefined) openBucket(main, bucket, signal, place);
  else openBuckets(main, signal, place);
}

const atLeast = (usage, text) => (usage.partial ? `at least ${text}` : text);

/** What is shown of a bucket's usage. */
const FIGURES = {
  Keys: usage => atLeast(usage, count(usage.keys)),
  Size: usage => atLeast(usage, bytes(usage.bytes)),
  Quota: usage => usage.quota && `${bytes(usage.quota)}, ${Math.floor((100 * usage.bytes) / usage.quota)}% used`,
};

function openBuckets(main, signal, place) {
  const columns = [
    { title: 'Bucket', cell: name => link(['data', name], their(name)) },
    ...Object.entries(FIGURES).map(([title, of]) => ({
      title,
      isNumber: true,
      cell: name => (pages.usage.has(name) ? of(pages.usage.get(name)) : null),
    })),
  ];
  const pages = new Pages('v1/buckets', 'buckets', { usage: true }, signal, () => {
    // During an upgrade, a node of the earlier release may answer. It still has the names.
    if (pages.query.usage && [400, 503].includes(pages.problem?.status)) {
      pages.query = {};
      return pages.more(place.shown);
    }
    if (signal.aborted) return undefined;
    if (!pages.isLoading && !pages.problem) place.shown = pages.names.length;
    const nothing = `There are no buckets yet${accessKey() === null ? '' : ", or none on which the access key has the right 'list'"}.`;
    return show(
      main,
      el('h1', null, 'Data'),
      goTo('Open a bucket by its name', '[A-Za-z0-9._\\-]{1,64}', name => ['data', name]),
      names(pages, 'bucket', `${nothing} The first write of a key makes one: open a bucket by its name, and a key in it.`, all =>
        table('Buckets', columns, all),
      ),
    );
  });
  pages.more(place.shown);
}

async function openBucket(main, bucket, signal, place) {
  let properties = null;
  let usage = null;
  let pages = null;
  let { prefix = '' } = place;
  let typed = prefix;
  const isInPartition = () => Boolean(properties?.partitionBy) && prefix.includes(properties.partitionBy);
  let live = null;
  let following = null;
  const deletions = deletionsOf(bucket, signal, () => draw(), load);
  const editor = propertiesOf(bucket, signal, () => draw(), load);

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
              ...quorumFacts(properties),
              'Concurrent writes':
                properties.consistency === 'linearizable'
                  ? 'are ordered by consensus'
                  : ({ lww: 'the last one wins', merge: 'are merged' }[properties.conflict] ?? 'are kept as siblings'),
              'Values are': properties.type && `${properties.type}s`,
              Consistency: properties.consistency,
              'Partitions end at': properties.partitionBy && their(properties.partitionBy),
              'Values live': properties.ttl ?? 'for ever',
              'Change feed': properties.changes ? 'on' : 'off',
              ...(usage && Object.fromEntries(Object.entries(FIGURES).map(([name, of]) => [name, of(usage)]))),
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
              Object.assign(place, { prefix: typed, shown: 0 });
              read(typed);
              follow();
            },
          },
          el(
            'label',
            null,
            'Only keys that begin with',
            el('input', { type: 'search', value: typed, oninput: event => (typed = event.target.value) }),
          ),
          el('button', null, 'Show'),
        ),
      ),
      el('p', { class: 'quiet' }, 'To write a new key, open it by its name.'),
      editor(),
      deletions(prefix),
      isInPartition() &&
        el('p', null, el('button', { type: 'button', onclick: turn }, place.isReverse ? 'Show the first keys' : 'Show the last keys')),
      names(pages, 'key', prefix ? 'No key begins like that.' : 'This bucket has no keys.', all =>
        el(
          'ul',
          { class: 'names' },
          all.map(key => el('li', null, link(['data', bucket, key], their(key)))),
        ),
      ),
      live?.view(),
    );

  function turn() {
    Object.assign(place, { isReverse: !place.isReverse, shown: 0 });
    read(prefix);
  }

  function read(wanted) {
    prefix = wanted;
    const isReverse = isInPartition() && place.isReverse;
    const query = { ...(prefix && { prefix }), ...(isReverse && { reverse: true }) };
    const own = (pages = new Pages(`${bucketPath(bucket)}/keys`, 'keys', query, signal, () => {
      if (pages !== own) return;
      if (isInPartition()) own.direction = isReverse ? -1 : 1;
      if (!own.isLoading && !own.problem) place.shown = own.names.length;
      draw();
    }));
    pages.more(place.shown);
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
    properties = await readBucket(bucket, signal).catch(problem => {
      if (problem instanceof Problem) return problem;
      throw problem;
    });
    if (isInPartition() && place.isReverse) read(prefix);
    follow();
    draw();
    // The list of keys needs the same right and the same nodes, and shows the problem.
    usage = await json(`${bucketPath(bucket)}/usage`, { signal }).catch(problem => {
      if (problem instanceof Problem) return null;
      throw problem;
    });
    draw();
  }

  await load();
}

const names = (pages, thing, nothing, view) =>
  el(
    'section',
    { 'aria-label': `List of ${thing}s` },
    pages.names.length > 0 && view(pages.names),
    problemText(pages.problem),
    pages.isLoading && el('p', { class: 'quiet', role: 'status' }, 'Reading …'),
    pages.isWhole
      ? el(
          'p',
          { class: pages.names.length > 0 ? 'quiet' : 'empty', role: 'status' },
          pages.names.length > 0 ? `${many(pages.names.length, thing)} in all` : nothing,
        )
      : (pages.names.length > 0 || !pages.isLoading) &&
          el(
            'button',
            { type: 'button', disabled: pages.isLoading, onclick: () => pages.more() },
            pages.problem ? 'Try again' : `More ${thing}s`,
          ),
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
