// Two web servers at different nodes share their sessions. Usage: node sessions.cjs PORT OTHER_NODES_PORT
const assert = require('node:assert/strict');
const { once } = require('node:events');
const { RedisStore } = require('connect-redis');
const express = require('express');
const session = require('express-session');
const { createClient } = require('redis');

async function serve(port) {
  const client = await createClient({ url: `redis://127.0.0.1:${port}` }).connect();
  const store = new RedisStore({ client });
  const server = express()
    .use(session({ store, secret: 'test', resave: false, saveUninitialized: false, cookie: { maxAge: 600000 } }))
    .get('/count', (request, response) => response.json(request.session.views = (request.session.views ?? 0) + 1))
    .get('/look', (request, response) => response.json(request.session.views))
    .get('/leave', (request, response) => request.session.destroy(error => response.json(!error)))
    .listen(0, '127.0.0.1');
  await once(server, 'listening');
  return { client, store, server };
}

async function main() {
  const [one, other] = await Promise.all(process.argv.slice(2).map(serve));
  let cookie = '';
  async function visit({ server }, path) {
    const response = await fetch(`http://127.0.0.1:${server.address().port}${path}`, { headers: { cookie } });
    cookie = response.headers.get('set-cookie')?.split(';')[0] ?? cookie;
    return response.json();
  }

  assert.deepEqual([await visit(one, '/count'), await visit(other, '/count'), await visit(one, '/look')], [1, 2, 2]);
  const [stored] = await other.store.all();
  assert.equal(stored.views, 2);
  assert.ok(await one.client.ttl(`sess:${stored.id}`) > 300);
  assert.equal(await visit(other, '/leave'), true);
  assert.equal(await visit(one, '/count'), 1);
  assert.equal(await other.store.length(), 1);
  await one.store.clear();
  assert.equal(await other.store.length(), 0);

  for (const { client, server } of [one, other]) {
    server.close();
    await client.close();
  }
  console.log('done');
}

main();
