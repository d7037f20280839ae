// All nodes, or one of them in full.

import { cluster, watch } from './cluster.js';
import { el, show } from './dom.js';
import { nodeView } from './node.js';
import { link, table } from './parts.js';
import { badge, hintsFor, repairOf, stateOf, sum } from './states.js';
import { about, bytes, count, many } from './words.js';

const COLUMNS = [
  { title: 'Node', cell: node => link(['nodes', node.node], node.node), by: node => node.node },
  { title: 'State', cell: node => badge(stateOf(node)), by: node => ['bad', 'watch', 'good', 'calm'].indexOf(stateOf(node).level) },
  { title: 'Zone', cell: node => node.zone, by: node => node.zone },
  {
    title: 'Requests',
    isNumber: true,
    cell: node => cellOf(rateOf(node), value => `${about(value)}/s`),
    by: node => -(rateOf(node) ?? -1),
  },
  { title: 'On disk', isNumber: true, cell: node => cellOf(node.load?.storeBytes, bytes), by: node => -(node.load?.storeBytes ?? -1) },
  {
    title: 'Keeps for others',
    isNumber: true,
    cell: node => cellOf(node.hints && sum(node.hints, 'count'), count),
    by: node => -sum(node.hints ?? [], 'count'),
  },
  { title: 'Waits for it', isNumber: true, cell: node => count(waitingFor(node)), by: node => -waitingFor(node) },
  {
    title: 'Replicas behind',
    isNumber: true,
    cell: node => cellOf(node.replicasOutOfDate, count),
    by: node => -(node.replicasOutOfDate ?? -1),
  },
  { title: 'Compared', isNumber: true, cell: repairOf, by: node => -(node.antiEntropy?.oldestExchangeSeconds ?? -1) },
];

export const title = name => name ?? 'Nodes';

export function open(main, [name], signal, place) {
  if (name !== undefined) return watch(signal, () => cluster.nodes && show(main, nodeView(name)));
  place.wanted ??= '';
  place.order ??= 0;
  const draw = () =>
    cluster.nodes &&
    show(
      main,
      el('h1', null, 'Nodes'),
      el(
        'form',
        { role: 'search', onsubmit: event => event.preventDefault() },
        el(
          'label',
          null,
          'Show nodes whose name, zone or state has',
          el('input', {
            type: 'search',
            value: place.wanted,
            oninput: event => {
              place.wanted = event.target.value;
              draw();
            },
          }),
        ),
      ),
      list(),
    );

  function list() {
    const [order, wanted] = [COLUMNS[place.order], place.wanted];
    const nodes = cluster.nodes.filter(node => [node.node, node.zone, stateOf(node).word].some(text => text.includes(wanted.trim())));
    nodes.sort((a, b) => compare(order.by(a), order.by(b)) || compare(a.node, b.node));
    if (nodes.length === 0) return el('p', { class: 'empty' }, 'No node is like that.');
    return [
      el(
        'p',
        { class: 'quiet', role: 'status' },
        nodes.length === cluster.nodes.length
          ? many(nodes.length, 'node')
          : `${count(nodes.length)} of ${many(cluster.nodes.length, 'node')}`,
      ),
      table(
        'Nodes',
        COLUMNS.map(column => ({
          ...column,
          sorted: column === order && 'ascending',
          head: el(
            'button',
            {
              type: 'button',
              class: 'sort',
              onclick: () => {
                place.order = COLUMNS.indexOf(column);
                draw();
              },
            },
            column.title,
          ),
        })),
        nodes,
      ),
    ];
  }

  watch(signal, draw);
}

const rateOf = node => cluster.rates.get(node.node);
const waitingFor = node => sum(hintsFor(cluster.nodes, node.node), 'count');
const cellOf = (value, text) => (value === null || value === undefined ? null : text(value));
const compare = (a, b) => (typeof a === 'string' ? a.localeCompare(b, 'en', { numeric: true }) : a - b);
