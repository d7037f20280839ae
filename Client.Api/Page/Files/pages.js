// Lists of names that the API answers a page at a time.

import { Problem, json } from './api.js';

/** How many names are shown at first, and how many more each time. */
const STEP = 100;

/** How many names changes may add to those that were asked for. */
const MOST_ADDED = 400;

const encoder = new TextEncoder();

/** Orders names by their UTF-8 bytes, as a partition does. */
function compare(left, right) {
  const [a, b] = [encoder.encode(left), encoder.encode(right)];
  const place = a.findIndex((byte, i) => byte !== b[i]);
  return place < 0 || place === b.length ? a.length - b.length : a[place] - b[place];
}

export class Pages {
  names = [];
  /** By bucket, where the query asks for it. */
  usage = new Map();
  /** For the keys of one partition: 1 if they ascend, and -1 if they descend. Otherwise 0. */
  direction = 0;
  isLoading = false;
  problem = null;
  #next = null;
  #wanted = 0;
  #isCut = false;
  #held = new Map();

  /**
   * @param path where the list is, without its query
   * @param field where a page has the names
   * @param query further parameters
   * @param signal ends it
   * @param changed called whenever there is something new to see
   */
  constructor(path, field, query, signal, changed) {
    Object.assign(this, { path, field, query, signal, changed });
  }

  /** Whether all names are there. */
  get isWhole() {
    return this.#wanted > 0 && this.#next === null && !this.#isCut && !this.isLoading && !this.problem;
  }

  /** Reads on until there are more names, or `least` of them. A page can be empty and not be the last one. */
  async more(least = 0) {
    if (this.isLoading) return;
    Object.assign(this, { isLoading: true, problem: null });
    // The names that were left out may be anywhere, so the list is read from its start again.
    if (this.#next === null) this.#isCut = false;
    this.#wanted = Math.max(least, this.names.length + STEP);
    this.changed();
    try {
      do {
        const page = await json(`${this.path}?${this.#parameters()}`, { signal: this.signal });
        this.names = [...new Set([...this.names, ...page[this.field]])];
        for (const each of page.usage ?? []) this.usage.set(each.bucket, each);
        this.#next = page.next;
      } while (this.#next !== null && this.names.length < this.#wanted);
    } catch (problem) {
      if (!(problem instanceof Problem)) throw problem;
      this.problem = problem;
    } finally {
      this.isLoading = false;
    }
    this.apply([]);
  }

  /** Takes in changes of keys. They are held back while a page is read, which may be older than they are. */
  apply(changes) {
    for (const { key, deleted } of changes) this.#held.set(key, deleted);
    if (!this.isLoading) {
      const names = new Set(this.names);
      for (const [key, deleted] of this.#held) {
        if (deleted) names.delete(key);
        else if (names.has(key) || names.size < this.#wanted + MOST_ADDED) names.add(key);
        else this.#isCut = true;
      }
      this.#held.clear();
      this.names = [...names];
      if (this.direction) this.names.sort((left, right) => this.direction * compare(left, right));
    }
    this.changed();
  }

  /** A plus is a plus to the API: spaces are written as %20. */
  #parameters() {
    const parameters = { limit: STEP, ...this.query, ...(this.#next !== null && { after: this.#next }) };
    return Object.entries(parameters)
      .map(([name, value]) => `${name}=${encodeURIComponent(value)}`)
      .join('&');
  }
}
