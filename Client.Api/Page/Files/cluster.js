// What all views know of the cluster: asked for now and again, and not while nobody looks.

import { accessChanges, isAskingForKey } from './access.js';
import { Problem, ask, bodyOf, json } from './api.js';
import { forgetHistory, record } from './history.js';
import { readMetrics } from './metrics.js';

/** The least rest between two questions, in ms. A large or busy cluster has three times as long as it took, up to ten times this. */
const LEAST_REST = 2000;

/** Nodes wait a second for each other. After so many ms without an answer, what is shown no longer counts as the present state. */
const LATE = 4000;

const NOTHING_KNOWN = {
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

/**
 * `about` is /v1/cluster, `nodes` and `plans` are those of the API, `rates` has requests a second by node, `measured` the nodes whose
 * latencies the charts show. `problem` is why the last question failed or is late, or null; the rest is then what was known before.
 */
export const cluster = { ...NOTHING_KNOWN };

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
  const late = setInterval(() => {
    if (own === turn && !isAskingForKey()) learn({ problem: new Problem(0, 'late', 'The cluster has not answered for some seconds') });
  }, LATE);
  const news = await read().finally(() => clearInterval(late));
  // Somebody has asked again meanwhile.
  if (own !== turn) return;
  learn([401, 403].includes(news.problem?.status) ? { ...NOTHING_KNOWN, ...news } : news);
  const rest = news.problem ? LEAST_REST : Math.max(LEAST_REST, Math.min(3 * (performance.now() - started), 10 * LEAST_REST));
  timer = setTimeout(() => document.hidden || refresh(), rest);
}

function learn(news) {
  Object.assign(cluster, news);
  for (const view of views) view();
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
accessChanges.addEventListener('forget', () => {
  forgetHistory();
  learn(NOTHING_KNOWN);
});
