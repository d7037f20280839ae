// The first view: whether all is well, and how much there is to do.

import { chart } from './chart.js';
import { cluster, watch } from './cluster.js';
import { el, show } from './dom.js';
import { facts, link } from './parts.js';
import { progressOf, underWay } from './plan-words.js';
import { fewerCopiesText, sum, troublesOf } from './states.js';
import { about, bytes, count, list, many, span } from './words.js';

export const title = () => 'Overview';

export const open = (main, _, signal) =>
  watch(
    signal,
    () =>
      cluster.nodes &&
      show(
        main,
        el('h1', null, 'Overview'),
        state(),
        underWay(cluster.plans).map(plan => el('p', { class: 'note' }, link(['plans'], progressOf(plan)))),
        figures(),
        el('section', { class: 'charts', 'aria-label': 'Rates and latencies' }, charts()),
        isPart() &&
          el('p', { class: 'quiet' }, `Failures and times are those of requests through ${list(cluster.measured)}, which answers here.`),
      ),
  );

/** Whether the process that answers has measured the requests of some nodes only. */
const isPart = () => cluster.measured.length > 0 && cluster.measured.length < cluster.nodes.filter(node => node.status === 'up').length;

function state() {
  const troubles = troublesOf(cluster.nodes);
  if (cluster.fewerCopies) troubles.push({ level: 'watch', text: fewerCopiesText(cluster.fewerCopies) });
  if (cluster.problem) troubles.unshift({ level: 'bad', text: 'The present state is not known. All below is from the last answer.' });
  if (troubles.length === 0) return el('p', { class: 'note good' }, 'All is well: every node is up, and all replicas were found equal.');
  return el(
    'ul',
    { class: 'troubles' },
    troubles.map(({ level, text }) => el('li', { class: `note ${level}` }, text)),
  );
}

function figures() {
  const members = cluster.nodes.filter(node => node.role === 'member');
  const answering = cluster.nodes.filter(node => node.antiEntropy);
  const stored = answering.filter(node => node.load?.storeBytes !== undefined && node.load?.storeBytes !== null);
  const [sick, drained] = ['cause', 'drained'].map(field => members.filter(node => node.condition?.[field]).length);
  return facts({
    'Nodes up': `${count(members.filter(node => node.status === 'up').length)} of ${count(members.length)}`,
    'Sick nodes': sick > 0 ? count(sick) : null,
    'Drained nodes': drained > 0 ? count(drained) : null,
    'Requests running': count(answering.reduce((total, node) => total + (node.load?.running ?? 0), 0)),
    'On disk, all copies': stored.length > 0 ? bytes(stored.reduce((total, node) => total + node.load.storeBytes, 0)) : null,
    'Kept for other nodes': many(
      answering.reduce((total, node) => total + sum(node.hints, 'count'), 0),
      'write',
    ),
    'Oldest comparison':
      answering.length > 0 ? `${span(Math.max(...answering.map(node => node.antiEntropy.oldestExchangeSeconds)))} ago` : null,
  });
}

function charts() {
  const waiting = 'The first figures come after some seconds.';
  const none =
    cluster.measured.length === 0
      ? 'No node runs at this address, so it has measured nothing. Open the page at a node.'
      : 'No requests in these minutes.';
  const lines = kind => [
    { name: 'median', of: point => point[kind][0] },
    { name: '99 %', of: point => point[kind][1] },
  ];
  const rate = value => `${about(value)}/s`;
  return [
    chart('Requests', [{ name: '', of: point => point.requests }], rate, waiting),
    chart('Failed requests', [{ name: '', of: point => point.failures }], rate, cluster.measured.length === 0 ? none : waiting),
    chart('Time of reads', lines('reads'), span, none),
    chart('Time of writes', lines('writes'), span, none),
  ];
}
