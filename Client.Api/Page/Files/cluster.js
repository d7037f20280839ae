// What all views know of the cluster: asked for now and again, and not while nobody looks.

import { accessChanges } from './access.js';
import { Problem, ask, bodyOf, json } from './api.js';
import { record } from './history.js';
import { readMetrics } from './metrics.js';

/** The least rest between two questions, in ms. A large or busy cluster has three times as long as it took to answer. */
const LEAST_REST = 2000;

/**
 * `about` is /v1/cluster, `nodes` and `plans` are those of the API, `rates` has requests a second by node, `measured` the nodes whose
 * latencies the charts show. `problem` is why the last question failed, or null; the rest is then what was known before.
 */
export const cluster = {
  about: null,
  answeredBy: null,
  nodes: null,
  fewerCopies: null,
  plans: [],
  ringVersion: 0,
  rates: new Map(),
  measured: [],
  at: null,
  problem: null,
};

const views = new Set();
let turn = 0;
let timer = null;

/** Shows something now, and whenever more is known, until it is aborted. */
export function watch(signal, view) {
  views.add(view);
  signal?.addEventListener('abort', () => views.delete(view));
  view();
}

/** Asks at once, and goes on from there. */
export async function refresh() {
  clearTimeout(timer);
  const own = ++turn;
  const started = performance.now();
  const news = await read();
  // Somebody has asked again meanwhile.
  if (own !== turn) return;
  Object.assign(cluster, news);
  for (const view of views) view();
  timer = setTimeout(() => document.hidden || refresh(), Math.max(LEAST_REST, 3 * (performance.now() - started)));
}

async function read() {
  try {
    const [about, { answeredBy, nodes, fewerCopies }, { ringVersion, plans }, metrics] = await Promise.all([
      cluster.about ?? json('v1/cluster'),
      json('v1/cluster/nodes'),
      json('v1/cluster/plans'),
      readOwnMetrics(),
    ]);
    return {
      about,
      answeredBy,
      nodes,
      fewerCopies,
      ringVersion,
      plans,
      rates: record(nodes, metrics),
      measured: metrics?.nodes ?? [],
      at: new Date(),
      problem: null,
    };
  } catch (problem) {
    if (!(problem instanceof Problem)) throw problem;
    return { problem };
  }
}

/** A proxy may keep metrics to itself: then the charts of latencies stay empty. */
async function readOwnMetrics() {
  try {
    return readMetrics(await bodyOf(await ask('metrics'), 'text'));
  } catch (problem) {
    if (problem instanceof Problem) return null;
    throw problem;
  }
}

document.addEventListener('visibilitychange', () => document.hidden || refresh());
accessChanges.addEventListener('change', refresh);
