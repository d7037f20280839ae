// Where a key's replicas are, and what each holds.

import { el } from './dom.js';
import { link, table } from './parts.js';
import { isSloppy, quorumText } from './quorums.js';
import { badge } from './states.js';
import { count, many } from './words.js';

export function replicasView({ replicas, range, n }, properties) {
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
      `Reads wait for ${quorumText(properties.r, properties)}, and writes for ${quorumText(properties.w, properties)}. `,
      silent > 0 && `${count(silent)} of ${many(n, 'home replica')} cannot be reached. `,
      isEqual
        ? answering.length > 1 && `All ${silent > 0 ? 'others' : many(n, 'home replica')} hold the same.`
        : 'The home replicas differ. Reads and comparisons make them equal.',
    ),
    table(
      'Replicas',
      [
        { title: 'Node', cell: replica => link(['nodes', replica.node], replica.node) },
        { title: 'Part', cell: replica => (replica.isHome ? 'home replica' : 'fallback') },
        { title: 'State', cell: replica => badge({ word: replica.state.replace('-', ' '), level: levels[replica.state] }) },
        { title: 'Values', isNumber: true, cell: replica => (answering.includes(replica) ? count(replica.siblings) : null) },
        {
          title: 'Versions',
          cell: replica =>
            replica.eTag !== null && tags.length > 1 ? `set ${tags.indexOf(replica.eTag) + 1}` : replica.eTag !== null ? 'the same' : null,
        },
      ],
      isSloppy(properties) ? replicas : homes,
    ),
  );
}
