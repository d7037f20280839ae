// Reads, replaces and deletes the versions of a key.

import { Problem, ask, bodyOf, bucketPath, json, keySegment, tagOf } from './api.js';

/** Larger values are not fetched to be looked at. */
export const MOST_BYTES = 1_000_000;

const pathOf = (bucket, key) => `${bucketPath(bucket)}/keys/${keySegment(key)}`;

/** The key's versions, none where it has no value, and the context and entity tag with which a write can replace them. */
export async function readVersions(bucket, key, signal) {
  let response;
  try {
    response = await ask(pathOf(bucket, key), { signal });
  } catch (problem) {
    if (problem instanceof Problem && problem.code === 'key-not-found') return { versions: [], context: null, tag: null };
    throw problem;
  }
  const [context, tag] = [response.headers.get('X-Kv-Context'), tagOf(response)];
  if (response.status === 300) {
    const { siblings } = await bodyOf(response, 'json');
    return {
      context,
      tag,
      clockOffset: clockOffsetOf(response),
      versions: siblings.map(({ value, ...sibling }) => ({ ...sibling, bytes: Uint8Array.from(atob(value), each => each.charCodeAt(0)) })),
    };
  }
  const size = Number(response.headers.get('Content-Length'));
  const revision = response.headers.get('X-Kv-Revision');
  const isLarge = size > MOST_BYTES;
  if (isLarge) await response.body.cancel();
  const bytes = isLarge ? null : new Uint8Array(await bodyOf(response, 'arrayBuffer'));
  return {
    context,
    tag,
    versions: [
      {
        contentType: response.headers.get('Content-Type'),
        // A value that merges by itself has no context, and many parts, each written at a time of its own.
        lastModified: (context ?? revision) && response.headers.get('Last-Modified'),
        revision,
        expires: response.headers.get('X-Kv-Expires'),
        size: bytes?.length ?? size,
        bytes,
      },
    ],
  };
}

/** Where the key's replicas are, and what each holds. */
export const locate = (bucket, key, signal) => json(`v1/cluster/locate/${encodeURIComponent(bucket)}/${keySegment(key)}`, { signal });

/**
 * The browser's clock may be far ahead, which would end a value's life at once. The Date header has whole seconds and is renewed once a
 * second, so a smaller difference than two seconds shows no wrong clock.
 */
function clockOffsetOf(response) {
  const offset = Date.parse(response.headers.get('Date')) - Date.now();
  return Math.abs(offset) > 2000 ? offset : 0;
}

/** Puts one value in the place of the versions that a read has shown. Without a `ttl`, it lives as long as the longest of them. */
export async function replaceVersions(bucket, key, { versions, context, clockOffset }, bytes, contentType, ttl) {
  const ends = versions.map(version => (version.expires ? Date.parse(version.expires) : Infinity));
  const left = Math.max(...ends) - (Date.now() + clockOffset);
  const life = ttl || (left === Infinity ? 'none' : `${Math.max(1000, Math.round(left))}ms`);
  await ask(`${pathOf(bucket, key)}?ttl=${encodeURIComponent(life)}`, {
    method: 'PUT',
    headers: { 'X-Kv-Context': context, ...(contentType && { 'Content-Type': contentType }) },
    body: bytes,
  });
}

/** Writes only if the key still has this entity tag, or still no value if that is null. Without a `ttl`, a value keeps its expiry. */
export function writeIf(bucket, key, tag, { bytes, contentType, ttl }) {
  const life = ttl || (tag !== null && 'keep');
  return ask(`${pathOf(bucket, key)}${life ? `?ttl=${encodeURIComponent(life)}` : ''}`, {
    method: 'PUT',
    headers: { ...(tag === null ? { 'If-None-Match': '*' } : { 'If-Match': tag }), ...(contentType && { 'Content-Type': contentType }) },
    body: bytes,
  });
}

/** Deletes only if the key still has this entity tag. */
export const deleteIf = (bucket, key, tag) => ask(pathOf(bucket, key), { method: 'DELETE', headers: { 'If-Match': tag } });

/** A counter, register, set or map takes no condition. So it is read again first, which leaves only a moment for another write. */
async function checkUnchanged(bucket, key, shown) {
  const [was, is] = [shown, await readVersions(bucket, key)].map(({ versions: [value] }) => `${value?.size}/${value?.bytes}`);
  if (was !== is) throw new Problem(412, 'precondition-failed', 'The value has changed');
}

export async function deleteTypedIf(bucket, key, shown) {
  await checkUnchanged(bucket, key, shown);
  await ask(pathOf(bucket, key), { method: 'DELETE' });
}

/** Sends an operation as it was typed: parsing it here would round large numbers. */
export async function operate(bucket, key, shown, text) {
  // Only an assignment and the removal of a field replace what others wrote. The rest must work on a busy key too.
  if (/"assign"|\bnull\b/.test(text)) await checkUnchanged(bucket, key, shown);
  await ask(pathOf(bucket, key), { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: text });
}

/** The bytes as text, or null where they are none. */
export function textOf(bytes) {
  try {
    const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
    return /[\x00-\x08\x0e-\x1f]/.test(text) ? null : text;
  } catch (error) {
    if (error instanceof TypeError) return null;
    throw error;
  }
}
