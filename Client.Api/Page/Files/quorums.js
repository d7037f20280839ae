// What a bucket's properties mean for its reads and writes.

import { bucketPath, json } from './api.js';
import { many } from './words.js';

/** A bucket's properties. `copies` is its n, but no more than the cluster has members. */
export async function readBucket(bucket, signal) {
  const [properties, ring] = await Promise.all([json(bucketPath(bucket), { signal }), json('v1/cluster/ring', { signal })]);
  return { ...properties, copies: Math.min(properties.n, ring.members.length) };
}

/** Whether other nodes take the place of a home replica that is away. */
export const isSloppy = ({ consistency }) => consistency === 'eventual';

/** How many copies an r or a w stands for. */
export function quorumText(size, { copies }) {
  if (size === 'local-quorum') return 'a majority of the copies in the zone of the node that is asked';
  const needed = { one: 1, quorum: Math.floor(copies / 2) + 1, all: copies }[size] ?? size;
  if (needed > copies) return `${needed} copies, which is more than there are`;
  return `${needed} of ${copies} ${copies === 1 ? 'copy' : 'copies'}`;
}

export const quorumFacts = properties => ({
  'Copies of each key':
    properties.copies < properties.n ? `${properties.copies}, and ${properties.n} with ${many(properties.n, 'node')}` : properties.n,
  'Reads wait for': quorumText(properties.r, properties),
  'Writes wait for': quorumText(properties.w, properties),
  'While a node is down': isSloppy(properties) ? 'another may count in its place' : 'no other counts in its place',
});
