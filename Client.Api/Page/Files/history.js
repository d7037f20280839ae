// Makes rates of what nodes count, and keeps those of the last minutes for charts.

import { quantile } from './metrics.js';

/** How many seconds are kept. */
const KEPT = 300;

/** The newest last. What is not known is null. */
export const points = [];

let last = null;

/** Takes what was read at one time: the nodes, and the metrics of the process that answered, or null. Returns requests a second by node. */
export function record(nodes, metrics) {
  const now = { at: performance.now() / 1000, requests: new Map(nodes.map(node => [node.node, node.load?.requests])), metrics };
  const seconds = now.at - last?.at;
  const rates = new Map(nodes.map(({ node }) => [node, rate(last?.requests.get(node), now.requests.get(node), seconds)]));
  const known = [...rates.values()].filter(value => value !== null);
  // Behind a load balancer the next answer can be that of another process.
  const isSame = metrics && last?.metrics && metrics.nodes.join() === last.metrics.nodes.join();
  const of = (part, kind) => (isSame ? quantile(part, last.metrics[kind], metrics[kind]) : null);
  if (last) {
    points.push({
      at: now.at,
      requests: known.length > 0 ? known.reduce((sum, value) => sum + value, 0) : null,
      failures: isSame ? rate(last.metrics.failures, metrics.failures, seconds) : null,
      reads: [of(0.5, 'reads'), of(0.99, 'reads')],
      writes: [of(0.5, 'writes'), of(0.99, 'writes')],
    });
  }
  while (points[0]?.at < now.at - KEPT) points.shift();
  last = now;
  return rates;
}

export function forgetHistory() {
  [points.length, last] = [0, null];
}

/** Counters begin anew with their process. */
const rate = (before, after, seconds) => (after >= before ? (after - before) / seconds : null);
