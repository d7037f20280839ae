// Follows the change feed of a bucket. It polls, because an EventSource cannot send an access key.

import { Problem, bucketPath, json } from './api.js';
import { el, their } from './dom.js';
import { link, problemText, table } from './parts.js';
import { badge } from './states.js';
import { moment } from './words.js';

const SHOWN = 10;
const WAIT_SECONDS = 10;

/** A busy bucket may change faster than the page reads. After so many pages behind, it lists the keys again instead. */
const MOST_BEHIND = 20;

const pause = milliseconds => new Promise(resolve => setTimeout(resolve, milliseconds));

export class LiveKeys {
  #recent = [];
  #problem = null;
  #since = 'now';

  constructor(bucket, prefix) {
    Object.assign(this, { bucket, prefix });
  }

  /**
   * @param signal ends it
   * @param list lists the keys anew; called once there is a cursor, so that no change falls between the two
   * @param changed called with the changes whenever there is something new to see
   */
  async follow(signal, list, changed) {
    for (let behind = 0; !signal.aborted; await pause(this.#problem ? 1000 : 200)) {
      // A browser has six connections to an address for all its tabs.
      if (document.hidden) continue;
      try {
        const isFirst = this.#since === 'now';
        const page = await this.#read(isFirst || this.#problem ? 0 : WAIT_SECONDS, signal);
        if (isFirst) list();
        behind = page.more ? behind + 1 : 0;
        this.#since = behind > MOST_BEHIND ? 'now' : page.next;
        this.#problem = null;
        for (const change of page.changes.slice(-SHOWN))
          this.#recent = [{ ...change, at: Date.now() }, ...this.#recent.filter(({ key }) => key !== change.key)].slice(0, SHOWN);
        changed(page.changes);
      } catch (problem) {
        if (!(problem instanceof Problem)) throw problem;
        if (problem.status === 410) this.#since = 'now';
        else this.#problem = problem;
        changed([]);
        if ([400, 401, 403, 404].includes(problem.status)) return;
      }
    }
  }

  #read(wait, signal) {
    const query = `since=${encodeURIComponent(this.#since)}&prefix=${encodeURIComponent(this.prefix)}&wait=${wait}`;
    return json(`${bucketPath(this.bucket)}/changes?${query}`, { signal, timeout: (wait + 10) * 1000 });
  }

  view() {
    const columns = [
      { title: 'Key', cell: ({ key }) => link(['data', this.bucket, key], their(key)) },
      { title: 'Change', cell: ({ deleted }) => (deleted ? 'deleted' : 'written') },
      { title: 'Seen', cell: ({ at }) => moment(at) },
    ];
    const isLive = this.#since !== 'now' && !this.#problem;
    return el(
      'section',
      { id: 'changes', 'aria-label': 'Changes' },
      el('h2', null, 'Changes ', isLive && badge({ word: 'live', level: 'good' })),
      problemText(this.#problem),
      this.#recent.length > 0
        ? table('Latest changes', columns, this.#recent)
        : isLive && el('p', { class: 'quiet' }, 'No key has changed since you opened this list.'),
    );
  }
}
