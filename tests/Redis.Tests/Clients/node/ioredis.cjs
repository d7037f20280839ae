// Usage: node ioredis.cjs PORT OTHER_NODES_PORT
const assert = require('node:assert/strict');
const { once } = require('node:events');
const Redis = require('ioredis');

async function main() {
  const [redis, other] = process.argv.slice(2).map(port => new Redis(Number(port), '127.0.0.1'));
  for (const client of [redis, other]) client.on('error', assert.fail);

  assert.equal(await redis.set('io:lock', 'a', 'PX', 600000, 'NX'), 'OK');
  assert.equal(await other.set('io:lock', 'b', 'PX', 600000, 'NX'), null);
  assert.deepEqual(await redis.multi().incr('io:hits').expire('io:hits', 600).exec(), [[null, 1], [null, 1]]);
  assert.deepEqual(
    await redis.pipeline().hset('io:user', { name: 'Ada' }).rpush('io:jobs', 1, 2).hgetall('io:user').exec(),
    [[null, 1], [null, 2], [null, { name: 'Ada' }]]);
  await assert.rejects(redis.incr('io:user'), /WRONGTYPE/);
  const pages = await other.scanStream({ match: 'io:*', count: 2 }).toArray();
  assert.deepEqual(pages.flat().sort(), ['io:hits', 'io:jobs', 'io:lock', 'io:user']);

  await other.subscribe('io:news');
  assert.deepEqual(await Promise.all([once(other, 'message'), redis.publish('io:news', 'hi')]), [['io:news', 'hi'], 1]);
  await Promise.all([redis.quit(), other.quit()]);
  console.log('done');
}

main();
