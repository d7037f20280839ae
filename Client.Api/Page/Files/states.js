// What a node's state comes to, and what somebody should see to.

import { el } from './dom.js';
import { bytes, many, some, span } from './words.js';

/** A word for a node's state, and how bad it is: good, watch, bad or calm. */
export function stateOf(node) {
  if (node.role === 'spare') return node.status === 'up' ? { word: 'spare', level: 'calm' } : { word: 'gone', level: 'calm' };
  if (node.status === 'down') return { word: 'down', level: 'bad' };
  if (node.condition?.cause) return { word: 'sick', level: node.condition.cause === 'far' ? 'watch' : 'bad' };
  if (!node.antiEntropy) return { word: 'silent', level: 'bad' };
  if (node.belief?.status === 'suspect') return { word: 'suspected', level: 'watch' };
  if (node.condition?.drained) return { word: 'drained', level: 'watch' };
  return node.role === 'leaving' ? { word: 'leaving', level: 'watch' } : { word: 'up', level: 'good' };
}

/** A state to be seen, also without colours. */
export const badge = ({ word, level }) => el('span', { class: `badge ${level}` }, word);

/** What other nodes keep for one. */
export const hintsFor = (nodes, target) => nodes.flatMap(node => node.hints ?? []).filter(hint => hint.target === target);

const clockOf = ({ node, clockOffsetSeconds: seconds }) => `${node} (${span(Math.abs(seconds))} ${seconds > 0 ? 'ahead' : 'behind'})`;

/** Where the roles of a sick or drained node are. */
export const rolesOf = ({ handedOver }) => (handedOver ? 'handed over' : 'not handed over yet');

/** What works while nodes are down depends on each bucket, so this promises nothing for all of them. */
function outlookOf(nodes) {
  const members = nodes.filter(node => node.role !== 'spare');
  return 2 * members.filter(node => node.status === 'up').length > members.length
    ? "A request works if enough copies of its key answer. Each bucket's view says how many it needs."
    : 'No majority is up, so most requests fail. Only a bucket with a low r or w, or eventual writes to other nodes, may still work.';
}

/** What is wrong, the worst first; nothing where all is well. */
export function troublesOf(nodes) {
  const names = word => nodes.filter(node => stateOf(node).word === word).map(node => node.node);
  const troubles = [];
  const add = (level, found, text) => {
    if (found.length > 0) troubles.push({ level, text: text(found) });
  };
  add('bad', names('down'), found => `${some(found)} ${found.length === 1 ? 'is' : 'are'} down. ${outlookOf(nodes)}`);
  add('bad', names('silent'), found => `${some(found)} ${found.length === 1 ? 'runs, but does' : 'run, but do'} not answer in time.`);
  for (const node of nodes.filter(each => stateOf(each).word === 'sick')) {
    const text = `${node.node} is sick: ${node.condition.detail}. Its roles are ${rolesOf(node.condition)}.`;
    troubles.push({ level: stateOf(node).level, text });
  }
  add(
    'watch',
    nodes.filter(node => node.condition?.drained).map(node => node.node),
    found => `${some(found)} ${found.length === 1 ? 'is' : 'are'} drained, until 'kv node undrain'.`,
  );
  add('watch', names('suspected'), found => `${some(found)} may be down: nothing was heard for a while.`);
  add(
    'watch',
    nodes.filter(node => Math.abs(node.clockOffsetSeconds ?? 0) >= 1).map(clockOf),
    found => `The clock is wrong on ${some(found)}. The cluster time is used instead.`,
  );
  const transfers = nodes.flatMap(node => node.transfer ?? []);
  add(
    'watch',
    transfers.filter(transfer => transfer.keysLacking > 0),
    found => `Lacking a copy: ${backlogOf(found)}.`,
  );
  add(
    'watch',
    transfers.filter(transfer => transfer.paceFixed),
    found => `The pace of repair is fixed at ${Math.min(...found.map(each => each.pacePercent))} % on ${many(found.length, 'node')}.`,
  );
  const hints = nodes.flatMap(node => node.hints ?? []).filter(hint => hint.count > 0);
  add(
    'watch',
    hints,
    found =>
      `${many(sum(found, 'count'), 'write')} (${bytes(sum(found, 'bytes'))}) wait for ` +
      `${some([...new Set(found.map(hint => hint.target))])}.`,
  );
  add(
    'watch',
    nodes.filter(node => node.antiEntropy?.paused).map(node => node.node),
    found => `Repair is paused on ${some(found)}.`,
  );
  add(
    'watch',
    nodes.filter(node => node.role === 'member' && node.status === 'up' && node.replicasOutOfDate > 0),
    found =>
      `${many(sum(found, 'replicasOutOfDate'), 'replica')} on ${many(found.length, 'node')} may lack writes, until the next comparison.`,
  );
  return troubles;
}

/** The warning about buckets whose n is below the cluster's default. */
export function fewerCopiesText(buckets) {
  const names = buckets.map(({ bucket, n }) => `${bucket} (n=${n})`);
  return `These buckets have fewer copies than the cluster's default: ${some(names, 100)}. Raise their n.`;
}

/** How much lacks a copy, the rate and the time left. */
export function backlogOf(transfers) {
  const size = sum(transfers, 'bytesLacking');
  const times = transfers.map(transfer => transfer.secondsLeft);
  return (
    `about ${many(sum(transfers, 'keysLacking'), 'key')}${size > 0 ? ` (${bytes(size)})` : ''}, ` +
    `moving ${many(sum(transfers, 'keysPerSecond'), 'key')} a second, ` +
    (times.includes(null) ? 'time left unknown' : `${span(Math.max(...times))} left`)
  );
}

/** How repair stands on a node, in a few words. */
export function repairOf({ antiEntropy }) {
  if (!antiEntropy) return null;
  if (antiEntropy.paused) return 'paused';
  return `${span(antiEntropy.oldestExchangeSeconds)} ago`;
}

/** Adds up one field. */
export const sum = (items, field) => items.reduce((total, item) => total + (item[field] ?? 0), 0);
