// Tests with ioredis, node-redis and Express's sessions. test/clients/run.sh starts the cluster and runs them.
'use strict'

const assert = require('node:assert/strict')
const { once } = require('node:events')
const { test } = require('node:test')
const { RedisStore } = require('connect-redis')
const express = require('express')
const session = require('express-session')
const connect = require('./connect')

test('ioredis', async t => {
  const client = await connect.ioredis(2)
  t.after(() => client.quit())
  await client.flushdb()
  assert.equal(await client.set('lock', 'me', 'PX', 3_600_000, 'NX'), 'OK')
  assert.deepEqual(await client.multi().hset('user', { name: 'Ada' }).expire('user', 3600).exec(), [[null, 1], [null, 1]])
  assert.deepEqual(await client.hgetall('user'), { name: 'Ada' })
  const sums = await Promise.all(Array.from({ length: 500 }, () => client.incr('n')))
  assert.deepEqual(sums, sums.map((_, i) => i + 1))
  assert.deepEqual((await client.scanStream().toArray()).flat().sort(), ['lock', 'n', 'user'])
  await assert.rejects(client.lpush('list', 'x'), /not supported/)
})

for (const RESP of [2, 3]) {
  test(`node-redis with RESP${RESP}`, async t => {
    const client = await connect['node-redis'](2, { RESP })
    t.after(() => client.close())
    await client.flushDb()
    assert.deepEqual(await client.multi().hSet('user', { name: 'Ada', code: '7' }).hExpire('user', 'code', 3600).exec(), [2, [1]])
    assert.deepEqual({ ...await client.hGetAll('user') }, { code: '7', name: 'Ada' })
    await client.mSet({ a: '1', b: '2' })
    assert.deepEqual(await client.mGet(['a', 'missing', 'b']), ['1', null, '2'])
    await assert.rejects(client.get('user'), /WRONGTYPE/)
  })
}

test('sessions of Express', async t => {
  const client = await connect['node-redis'](0)
  const store = new RedisStore({ client })
  await store.clear()
  const app = express().use(session({ store, secret: 'test', resave: false, saveUninitialized: false, cookie: { maxAge: 3_600_000 } }))
  app.get('/', (req, res) => res.json(req.session.visits = (req.session.visits ?? 0) + 1))
  app.get('/peek', (req, res) => res.json(req.session.visits ?? 0))
  app.get('/logout', (req, res) => req.session.destroy(() => res.json(0)))
  const server = app.listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.after(async () => {
    server.close().closeAllConnections()
    await client.close()
  })

  let cookie = ''
  const get = async path => {
    const response = await fetch(`http://127.0.0.1:${server.address().port}${path}`, { headers: { cookie } })
    cookie = response.headers.get('set-cookie')?.split(';')[0] ?? cookie
    return response.json()
  }
  assert.deepEqual([await get('/'), await get('/'), await get('/peek')], [1, 2, 2])
  assert.equal(await store.length(), 1)
  assert.deepEqual([await get('/logout'), await get('/peek')], [0, 0])
  assert.equal(await store.length(), 0)
})
