// Plans to change the ring: made, looked at, committed and cancelled.

import { Problem, ask, json, post } from './api.js';
import { cluster, refresh, watch } from './cluster.js';
import { el, show } from './dom.js';
import { facts, problemText, progress, table } from './parts.js';
import { PlanForm } from './plan-form.js';
import { changeText, changesText, progressOf, underWay } from './plan-words.js';
import { badge, fewerCopiesText } from './states.js';
import { bytes, count, many, moment, span } from './words.js';

/** Of the ranges that move, those in the greatest danger are shown. */
const MOST_RANGES = 12;

const balance = new Intl.NumberFormat('en', { maximumFractionDigits: 2 });

const LEVELS = { staged: 'calm', committed: 'watch', done: 'good', cancelled: 'calm' };

export const title = () => 'Plans';

export function open(main, _, signal) {
  /** Staged plans with their bytes and times, for which the nodes have to be asked. */
  const details = new Map();
  let problem = null;
  let isBusy = false;
  const form = new PlanForm(
    changes =>
      run(async () => {
        const plan = await post('v1/cluster/plans', { changes });
        details.set(plan.id, plan);
        form.clear();
      }),
    draw,
  );

  async function run(work) {
    if (isBusy) return;
    [isBusy, problem] = [true, null];
    draw();
    try {
      await work();
      await refresh();
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      problem = error;
    } finally {
      isBusy = false;
    }
    draw();
  }

  function draw() {
    if (signal.aborted || !cluster.nodes) return;
    const moving = underWay(cluster.plans);
    const staged = cluster.plans.filter(plan => plan.status === 'staged');
    const over = cluster.plans.filter(plan => !moving.includes(plan) && !staged.includes(plan)).reverse();
    show(
      main,
      el('h1', null, 'Plans'),
      el(
        'p',
        { class: 'quiet' },
        'Nodes join, leave and change by a plan. Nothing moves until you commit it, and clients go on reading and writing.',
      ),
      problemText(problem),
      moving.map(plan =>
        card(plan, changes(plan), standing(plan), plan.status === 'committed' && button(plan, 'Cancel and move back', cancel)),
      ),
      staged.map(plan =>
        card(
          plan,
          changes(plan),
          gains(details.get(plan.id) ?? plan),
          details.get(plan.id)?.risk
            ? button(plan, 'Commit, and risk losing writes', commitAtRisk)
            : button(plan, 'Commit', commit, 'main'),
          button(plan, 'Throw away', cancel),
        ),
      ),
      form.view(isBusy),
      over.length > 0 &&
        el(
          'section',
          null,
          el('h2', null, 'Earlier plans'),
          table(
            'Earlier plans',
            [
              { title: 'Changes', cell: changesText },
              { title: 'Outcome', cell: plan => badge({ word: plan.status, level: LEVELS[plan.status] }) },
              { title: 'Ended', cell: plan => plan.endedAt && moment(plan.endedAt) },
            ],
            over,
          ),
        ),
    );
    staged.filter(plan => !details.has(plan.id)).forEach(look);
  }

  async function look(plan) {
    details.set(plan.id, plan);
    try {
      details.set(plan.id, await json(`v1/cluster/plans/${plan.id}`, { signal }));
      draw();
    } catch (error) {
      // The list has all but the bytes.
      if (!(error instanceof Problem)) throw error;
    }
  }

  const commit = plan => run(() => ask(`v1/cluster/plans/${plan.id}/commit`, { method: 'POST' }));
  const commitAtRisk = plan => {
    const dead = encodeURIComponent(details.get(plan.id).risk.dead.join(','));
    return run(() => ask(`v1/cluster/plans/${plan.id}/commit?dead=${dead}`, { method: 'POST' }));
  };
  const cancel = plan => run(() => ask(`v1/cluster/plans/${plan.id}`, { method: 'DELETE' }));
  const button = (plan, text, work, kind) =>
    el('button', { type: 'button', class: kind, disabled: isBusy, onclick: () => work(plan) }, text);

  watch(signal, draw);
}

const card = (plan, title, content, ...buttons) =>
  el(
    'section',
    { class: 'plan', id: plan.id, 'aria-label': `Plan ${changesText(plan)}` },
    title,
    content,
    el('div', { class: 'actions' }, buttons),
  );

const changes = plan => [
  el(
    'h2',
    null,
    plan.changes.length === 1 ? changeText(plan.changes[0]) : many(plan.changes.length, 'change'),
    ' ',
    badge({ word: plan.status, level: LEVELS[plan.status] }),
  ),
  plan.changes.length > 1 &&
    el(
      'ul',
      null,
      plan.changes.map(change => el('li', null, changeText(change))),
    ),
  plan.status === 'staged' &&
    plan.changes.some(change => change.change === 'remove') &&
    el('p', { class: 'note watch' }, 'A removed node cannot come back, and its name is never used again.'),
  plan.fewerCopies && el('p', { class: 'note watch' }, fewerCopiesText(plan.fewerCopies)),
];

/** What a staged plan is to do. */
const gains = plan => [
  plan.risk && el('p', { class: 'note watch' }, riskText(plan.risk)),
  facts({
    'Replicas that move': `${count(plan.movedReplicas)}, at least ${count(plan.leastReplicas)} had to`,
    'Data to copy': plan.expectedSeconds > 0 ? bytes(plan.movedBytes) : null,
    'Time it takes': timeOf(plan),
    'Fullest node': `${balance.format(plan.balanceBefore)} times its fair share, then ${balance.format(plan.balanceAfter)}`,
  }),
  table(
    'Key ranges by node',
    [
      { title: 'Node', cell: node => node.node },
      { title: 'Key ranges before', isNumber: true, cell: node => count(node.before) },
      { title: 'After', isNumber: true, cell: node => count(node.after) },
      { title: 'Gains', isNumber: true, cell: node => bytes(node.gainedBytes) },
      { title: 'Loses', isNumber: true, cell: node => bytes(node.lostBytes) },
    ],
    plan.nodes.filter(node => node.gained + node.lost > 0),
  ),
];

function riskText({ dead, buckets }) {
  const names = buckets.map(each => each.bucket ?? 'buckets with the default properties').join(', ');
  return `Giving up ${dead.join(', ')} may lose acknowledged writes for good, and bring older values back, in: ${names}.`;
}

function timeOf({ expectedSeconds, longestSeconds }) {
  if (expectedSeconds === 0) return null;
  const busy = longestSeconds > expectedSeconds ? `, up to ${span(longestSeconds)} while clients are busy` : '';
  return `about ${span(expectedSeconds)}${busy}`;
}

/** How far a plan is that moves data. */
const standing = plan => [
  el('p', { role: 'status' }, progressOf(plan)),
  progress('Key ranges settled', plan.settledRanges, plan.settledRanges + plan.moving.length),
  plan.moving.length > 0 &&
    table(
      'Key ranges that move',
      [
        { title: 'Key range', cell: range => count(range.range) },
        { title: 'Phase', cell: range => (range.phase === 'settled' ? 'not yet' : range.phase) },
        { title: 'For', isNumber: true, cell: range => span(range.ageSeconds) },
        { title: 'Whole copies', isNumber: true, cell: range => count(range.copies) },
        { title: 'Waits for', cell: range => range.waitsFor },
      ],
      plan.moving.slice(0, MOST_RANGES),
    ),
  plan.moving.length > MOST_RANGES && el('p', { class: 'quiet' }, `and ${count(plan.moving.length - MOST_RANGES)} more`),
];
