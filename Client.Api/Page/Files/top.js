// Who loads the cluster, and the latest slow requests: what `kv top` shows.

import { Problem, json } from './api.js';
import { cluster, watch } from './cluster.js';
import { el, show, their } from './dom.js';
import { problemText, table } from './parts.js';
import { about, bytes, count, moment, some, span } from './words.js';

const time = milliseconds => (milliseconds ? span(milliseconds / 1000) : null);

const FIGURES = [
  { title: 'Work', isNumber: true, cell: row => `${count(row.workPercent)} %` },
  { title: 'Requests', isNumber: true, cell: row => `${about(row.requestsPerSecond)}/s` },
  { title: 'Bytes', isNumber: true, cell: row => `${bytes(row.bytesPerSecond)}/s` },
  { title: 'Median', isNumber: true, cell: row => time(row.p50Ms) },
  { title: 'p99', isNumber: true, cell: row => time(row.p99Ms) },
  { title: 'Waiting', isNumber: true, cell: row => count(row.waiting) },
  { title: 'Refused', isNumber: true, cell: row => `${about(row.refusedPerSecond)}/s` },
];

const SLOW = [
  { title: 'Began', cell: slow => moment(slow.at) },
  { title: 'Client', cell: slow => their(slow.accessKey ?? slow.address ?? '–') },
  { title: 'Request', cell: slow => [`${slow.operation} `, their(slow.bucket), ' ', slow.key !== null && their(slow.key)] },
  { title: 'Took', isNumber: true, cell: slow => time(slow.totalMs) },
  { title: 'Queue', isNumber: true, cell: slow => time(slow.queueMs) },
  { title: 'Lock', isNumber: true, cell: slow => time(slow.lockMs) },
  { title: 'Replica', isNumber: true, cell: slow => slow.replica && `${slow.replica}: ${time(slow.replicaMs)}` },
  { title: 'Its disk', isNumber: true, cell: slow => time(slow.diskMs) },
];

const PARTITIONS = [
  { title: 'Partition', cell: hot => (hot.partition === null ? '–' : their(hot.partition)) },
  { title: 'Bucket', cell: hot => their(hot.bucket) },
  FIGURES[1],
];

export const title = () => 'Top';

export function open(main, _, signal) {
  let top = null;
  let isAsking = false;
  // It is asked for whenever there is news of the cluster, and so not while nobody looks.
  watch(signal, async () => {
    if (isAsking) return;
    let problem = null;
    isAsking = true;
    try {
      top = await json('v1/cluster/top', { signal });
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      problem = cluster.problem && error.status !== 403 ? null : error;
    } finally {
      isAsking = false;
    }
    if (!signal.aborted) show(main, el('h1', null, 'Top'), problemText(problem), top && view(top));
  });
}

const view = top => [
  el('p', { id: 'summary' }, their(top.summary)),
  top.unanswered.length > 0 && el('p', { class: 'note watch' }, `These nodes did not answer: ${some(top.unanswered)}.`),
  part('Buckets', 'Bucket', top.buckets),
  part('Clients', 'Client', top.clients),
  part('Nodes', 'Node', top.nodes),
  top.partitions && [el('h2', null, 'Hot partitions'), table('Hot partitions', PARTITIONS, top.partitions)],
  top.slow.length > 0 && [el('h2', null, 'Slow requests'), table('Slow requests', SLOW, top.slow)],
];

const part = (heading, name, rows) =>
  rows.length > 0 && [el('h2', null, heading), table(heading, [{ title: name, cell: row => their(row.name) }, ...FIGURES], rows)];
