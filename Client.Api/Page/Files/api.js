// Asks the HTTP API of this address. docs/reference/http-api.md describes it.

import { accessKey, askForKey } from './access.js';

/** The API itself gives up on most requests after 5 s. A plan may have to ask all nodes first. */
const READ_MS = 15_000;
const CHANGE_MS = 30_000;

/** What went wrong, in the API's words where it has some. */
export class Problem extends Error {
  constructor(status, code, title, detail) {
    super(detail ? `${title}. ${detail}` : `${title}.`);
    this.status = status;
    this.code = code;
  }
}

/** Sends a request; asks for an access key where one is wanted. Problems are thrown. Siblings, which the API answers as 300, are none. */
export async function ask(path, options = {}) {
  for (;;) {
    const key = accessKey();
    const response = await send(path, options, key);
    if (response.status < 400) return response;
    const problem = await problemOf(response);
    // Where the key is another one by now, somebody has answered while this request was under way.
    if (response.status !== 401 || (accessKey() === key && !(await askForKey(key !== null)))) throw problem;
  }
}

/** The body of an answer, as json, text or arrayBuffer. */
export async function bodyOf(response, kind) {
  try {
    return await response[kind]();
  } catch (error) {
    if (error.name === 'AbortError') throw error;
    throw new Problem(response.status, 'broken-answer', 'The answer broke off, or is not one of the API');
  }
}

/** The entity tag of an answer. A proxy that compresses marks it as weak. */
export const tagOf = response => response.headers.get('ETag')?.replace(/^W\//, '') ?? null;

/** The answer as JSON. */
export const json = async (path, options) => bodyOf(await ask(path, options), 'json');

/** Sends a document. */
export const post = (path, document) =>
  json(path, {
    method: 'POST',
    headers: document && { 'Content-Type': 'application/json' },
    body: document && JSON.stringify(document),
  });

/** Where a bucket is. */
export const bucketPath = bucket => `v1/buckets/${encodeURIComponent(bucket)}`;

/** Where a key is, below its bucket or in the call that locates it. */
export function keySegment(key) {
  if (key === '.' || key === '..')
    throw new Problem(0, 'unreachable-key', 'Browsers cannot ask for this key', 'Use kv get, or curl --path-as-is.');
  return encodeURIComponent(key);
}

async function send(path, { headers, signal, timeout, ...options }, key) {
  const overdue = AbortSignal.timeout(timeout ?? (options.method ? CHANGE_MS : READ_MS));
  try {
    return await fetch(path, {
      cache: 'no-store',
      ...options,
      signal: signal ? AbortSignal.any([signal, overdue]) : overdue,
      headers: key === null ? headers : { ...headers, Authorization: `Bearer ${key}` },
    });
  } catch (error) {
    if (signal?.aborted) throw error;
    throw new Problem(0, 'no-answer', 'This address does not answer', options.method && 'The change may or may not have been made.');
  }
}

async function problemOf(response) {
  // What stands between the page and the API answers in its own way.
  const document = response.headers.get('Content-Type')?.includes('json') ? await bodyOf(response, 'json') : {};
  // The detail names the missing right, and says all that the title does.
  if (document.code === 'forbidden' && document.detail) return new Problem(403, document.code, document.detail.replace(/\.$/, ''));
  return new Problem(
    response.status,
    document.code,
    document.title ?? `The answer was ${response.status} ${response.statusText}`,
    document.detail,
  );
}
