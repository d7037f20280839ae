// One node in full.

import { cluster } from './cluster.js';
import { el } from './dom.js';
import { facts, link, table, way } from './parts.js';
import { backlogOf, badge, hintsFor, repairOf, rolesOf, stateOf, sum } from './states.js';
import { about, bytes, count, list, many, moment, span } from './words.js';

export function nodeView(name) {
  const node = cluster.nodes.find(each => each.node === name);
  const back = way(['Nodes', 'nodes']);
  if (!node) return [back, el('h1', null, name), el('p', { class: 'empty' }, 'The cluster knows no node of this name.')];
  return [back, el('h1', null, name, ' ', badge(stateOf(node))), standing(node), load(node), hints(node), repair(node)];
}

function standing({ role, zone, weight, address, belief, seenBy, condition }) {
  const doubters = Object.entries(seenBy ?? {})
    .filter(([, status]) => status !== 'alive')
    .map(([node, status]) => `${node} (${status})`);
  return part('State', {
    'In the ring': {
      member: 'a member',
      leaving: 'leaving: it hands over what it holds',
      spare: 'no member: it holds nothing of the ring',
    }[role],
    Sick: condition?.detail,
    Drained: condition?.drained ? "by an operator, until 'kv node undrain'" : null,
    'Its roles': condition && `${rolesOf(condition)}; it gave them up at ${moment(condition.since)}`,
    Zone: zone,
    Weight: count(weight),
    Address: address,
    'Last heard of': belief && `${span(belief.heartbeatAgeSeconds)} ago`,
    [`Seen as ${belief?.status}`]: belief && `since ${moment(belief.since)}`,
    Doubts: doubters.length > 0 ? `by ${list(doubters)}` : 'none: every node that answers has it alive',
  });
}

function load({ node, load }) {
  const rate = cluster.rates.get(node);
  return (
    load &&
    part('Load and disk', {
      'Requests running': count(load.running),
      Requests: rate === null || rate === undefined ? null : `${about(rate)}/s`,
      'Since its start': many(load.requests, 'request'),
      'On disk': load.storeBytes === null || load.storeBytes === undefined ? 'not known for this kind of store' : bytes(load.storeBytes),
    })
  );
}

function hints({ node, hints }) {
  const waiting = hintsFor(cluster.nodes, node).filter(hint => hint.count > 0);
  const kept = (hints ?? []).filter(hint => hint.count > 0);
  return el(
    'section',
    null,
    el('h2', null, 'Writes kept for later'),
    el(
      'p',
      null,
      waiting.length === 0
        ? 'No node keeps writes for it.'
        : `Other nodes keep ${many(sum(waiting, 'count'), 'write')} (${bytes(sum(waiting, 'bytes'))}) for it.`,
    ),
    kept.length === 0
      ? el('p', null, 'It keeps none for others.')
      : table(
          'Writes that it keeps for others',
          [
            { title: 'For', cell: hint => link(['nodes', hint.target], hint.target) },
            { title: 'Writes', isNumber: true, cell: hint => count(hint.count) },
            { title: 'Size', isNumber: true, cell: hint => bytes(hint.bytes) },
            { title: 'Oldest', cell: hint => hint.oldest && moment(hint.oldest) },
          ],
          kept,
        ),
  );
}

function repair(node) {
  const { antiEntropy, reaping, readRepairs, replicasOutOfDate, transfer } = node;
  return (
    antiEntropy &&
    part('Repair', {
      'Oldest comparison': repairOf(node),
      'Replicas behind': count(replicasOutOfDate ?? 0),
      'Lacking a copy': transfer?.keysLacking > 0 ? backlogOf([transfer]) : null,
      Pace: transfer && `${transfer.pacePercent} %, ${transfer.paceFixed ? 'fixed' : 'automatic'}`,
      'Key ranges to compare': `${count(antiEntropy.rangesOutOfDate)} of ${count(antiEntropy.ranges)}`,
      'Comparisons since its start': `${count(antiEntropy.exchanges)}, and ${count(antiEntropy.failures)} failed`,
      'Repaired by reads': readRepairs && `${many(readRepairs.done, 'replica')}, and ${count(readRepairs.failed)} failed`,
      'Deleted keys to forget': reaping && count(reaping.tombstones),
      'They wait because': reaping?.waitsFor,
    })
  );
}

const part = (title, pairs) => el('section', null, el('h2', null, title), facts(pairs));
