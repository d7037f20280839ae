// Plans to change the ring, in words.

import { count, many, span } from './words.js';

/** Plans that move data now; also cancelled ones, whose data moves back. */
export const underWay = plans => plans.filter(plan => plan.status === 'committed' || plan.moving.length > 0);

/** What a change does. */
export function changeText({ change, node, by, weight, zone }) {
  const as = [weight && `weight ${weight}`, zone && `zone ${zone}`].filter(Boolean).join(' and ');
  switch (change) {
    case 'join':
      return `${node} joins${as && ` with ${as}`}`;
    case 'leave':
      return `${node} leaves`;
    case 'remove':
      return `${node} is removed for good`;
    case 'replace':
      return `${by} takes the place of ${node}${as && ` with ${as}`}`;
    case 'weight':
      return `${node} gets ${as}`;
    default:
      return `${change} ${node}`;
  }
}

/** All changes of a plan. */
export const changesText = plan => plan.changes.map(changeText).join('; ');

/** How far a plan is that moves data. */
export function progressOf(plan) {
  const settled = `${count(plan.settledRanges)} of ${many(plan.settledRanges + plan.moving.length, 'key range')} settled`;
  return `${plan.status === 'cancelled' ? 'Moving back: ' : ''}${changesText(plan)}: ${settled}, about ${span(plan.expectedSeconds)} left`;
}
