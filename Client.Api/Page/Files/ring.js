// The ring: its key ranges, who holds them, and what moves.

import { Problem, json } from './api.js';
import { cluster, watch } from './cluster.js';
import { el, show } from './dom.js';
import { link, problemText, progress, table } from './parts.js';
import { progressOf, underWay } from './plan-words.js';
import { colourOf, ringPicture } from './ring-picture.js';
import { count, list, many, stretches } from './words.js';

export const title = () => 'Ring';

export function open(main, _, signal, place) {
  let ring = null;
  let problem = null;
  let { node = null, range = 0 } = place;
  let isReading = false;

  /** The ring changes seldom, and can be large: it is read again when the cluster has a newer one. */
  async function follow() {
    if (isReading || (ring && ring.version >= cluster.ringVersion)) return;
    isReading = true;
    try {
      ring = await json('v1/cluster/ring', { signal });
      problem = null;
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      problem = error;
    } finally {
      isReading = false;
    }
    draw();
  }

  const pickNode = name => {
    place.node = node = node === name ? null : name;
    draw();
  };
  const pickRange = number => {
    place.range = range = Math.min(ring.ranges.length - 1, Math.max(0, number));
    draw();
  };

  function draw() {
    if (signal.aborted) return;
    if (!ring) return show(main, el('h1', null, 'Ring'), problemText(problem) ?? el('p', { class: 'quiet' }, 'Reading the ring …'));
    const plans = underWay(cluster.plans);
    const moving = plans.flatMap(plan => plan.moving).filter(each => each.phase !== 'settled');
    show(
      main,
      el('h1', null, 'Ring'),
      problemText(problem),
      plans.map(plan =>
        el(
          'p',
          { class: 'note' },
          link(['plans'], progressOf(plan)),
          progress('Key ranges settled', plan.settledRanges, plan.settledRanges + plan.moving.length),
        ),
      ),
      el(
        'div',
        { class: 'ring' },
        el('div', null, ringPicture(ring, { node, range, moving, pick: pickRange }), moving.length > 0 && legend(moving)),
        el('div', null, rangePart(moving), nodePart()),
      ),
    );
  }

  function rangePart(moving) {
    const { preferenceList, start } = ring.ranges[range];
    const move = moving.find(each => each.range === range);
    return el(
      'section',
      null,
      el('h2', null, 'Who holds a key range'),
      el(
        'label',
        null,
        `Key range, 0 to ${ring.ranges.length - 1}`,
        el('input', {
          type: 'number',
          min: 0,
          max: ring.ranges.length - 1,
          value: range,
          oninput: event => event.target.value !== '' && pickRange(event.target.valueAsNumber),
        }),
      ),
      el(
        'p',
        { id: 'holders' },
        el('strong', null, list(preferenceList.slice(0, ring.n))),
        preferenceList.length > ring.n && `, and then ${list(preferenceList.slice(ring.n))}`,
      ),
      el(
        'p',
        { class: 'quiet' },
        `A bucket with the default n has its copies on the first ${ring.n}, and any other on the first n. `,
        'Only eventual buckets write to the nodes after those, while one is away.',
      ),
      move &&
        el(
          'p',
          null,
          `It moves, and is ${move.phase}. Whole copies: ${count(move.copies)}.${move.waitsFor ? ` It waits for: ${move.waitsFor}.` : ''}`,
        ),
      el('p', { class: 'quiet' }, 'It begins at ', el('code', null, start)),
    );
  }

  function nodePart() {
    const held =
      node === null ? null : ring.ranges.filter(each => each.preferenceList.slice(0, ring.n).includes(node)).map(each => each.range);
    return el(
      'section',
      null,
      el('h2', null, 'What a node holds'),
      el(
        'p',
        { id: 'held', role: 'status' },
        held
          ? `${node} holds ${many(held.length, 'key range')} at n = ${ring.n}: ${stretches(held)}.`
          : 'Choose a node to see its key ranges.',
      ),
      el(
        'div',
        { class: 'scroll', tabindex: 0, role: 'region', 'aria-label': 'Nodes of the ring' },
        table(
          'Nodes of the ring',
          [
            {
              title: 'Node',
              cell: member =>
                el(
                  'button',
                  { type: 'button', class: 'pick', 'aria-pressed': String(member.node === node), onclick: () => pickNode(member.node) },
                  el('span', { class: `swatch ${colourOf(ring, member.node)}` }),
                  member.node,
                ),
            },
            { title: 'Zone', cell: member => member.zone },
            { title: 'Weight', isNumber: true, cell: member => count(member.weight) },
            { title: 'Key ranges', isNumber: true, cell: member => count(member.homeReplicas) },
            { title: 'Fair share', isNumber: true, cell: member => count(member.fairShare) },
          ],
          ring.members,
        ),
      ),
    );
  }

  watch(signal, () => {
    draw();
    follow();
  });
}

const legend = moving =>
  el(
    'p',
    { class: 'legend' },
    ['filling', 'switching', 'draining'].map(phase =>
      el('span', null, el('span', { class: `swatch ${phase}` }), `${phase} ${count(moving.filter(each => each.phase === phase).length)}`),
    ),
  );
