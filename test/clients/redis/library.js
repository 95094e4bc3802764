// Uses a library for libraries_test.go, which describes the arguments and the lines.
'use strict'

const { randomUUID } = require('node:crypto')
const { once } = require('node:events')
const readline = require('node:readline')
const { default: KeyvRedis } = require('@keyv/redis')
const { createCache } = require('cache-manager')
const express = require('express')
const { rateLimit } = require('express-rate-limit')
const { Keyv } = require('keyv')
const { RedisStore } = require('rate-limit-redis')
const { RateLimiterRedis } = require('rate-limiter-flexible')
const Redlock = require('redlock')
const connect = require('./connect')

const [name, database, number] = [process.argv[2], ...process.argv.slice(3).map(Number)]
const keys = [1, 2, 3, 4, 5].map(n => `${name} ${n}`)

async function redlock (resources) {
  const locks = new Redlock([await connect.ioredis(database)])
  let lock
  return {
    take: async () => Boolean(lock = await locks.lock(resources, number * 1000).catch(() => null)),
    release: () => lock.unlock().then(() => true)
  }
}

// Keyv reports errors only as events.
async function severalKeys (methodsOf) {
  const keyv = new Keyv(new KeyvRedis(await connect['node-redis'](database)))
  const { write, read } = methodsOf(keyv)
  let failure
  keyv.on('error', error => { failure = error })
  return {
    async take () {
      const value = randomUUID()
      failure = null
      await write(keys.map(key => ({ key, value })))
      const values = await read(keys)
      if (failure) throw failure
      return values.length === keys.length && values.every(v => v && v === values[0])
    }
  }
}

const libraries = {
  redlock: () => redlock(name),
  'redlock on two resources': () => redlock(keys.slice(0, 2)),
  keyv: () => severalKeys(keyv => ({ write: entries => keyv.setMany(entries), read: keys => keyv.getMany(keys) })),
  'cache-manager': () => severalKeys(keyv => ({ write: createCache({ stores: [keyv] }).mset, read: keys => keyv.getMany(keys) })),

  async 'rate-limiter-flexible' () {
    const limiter = new RateLimiterRedis({ storeClient: await connect.ioredis(database), points: number, duration: 3600 })
    return { take: () => limiter.consume(name).then(() => true, why => why instanceof Error ? Promise.reject(why) : false) }
  },

  async 'rate-limit-redis' () {
    const client = await connect['node-redis'](database)
    const store = new RedisStore({ sendCommand: (...words) => client.sendCommand(words) })
    const app = express().use(rateLimit({ windowMs: 3_600_000, limit: number, store })).get('/', (request, response) => response.end())
    const server = app.use((error, request, response, next) => response.status(500).end(error.message)).listen(0, '127.0.0.1')
    await once(server, 'listening')
    return {
      async take () {
        const response = await fetch(`http://127.0.0.1:${server.address().port}/`)
        const text = await response.text()
        if (response.status === 500) throw new Error(text)
        return response.ok
      }
    }
  }
}

async function serve () {
  const actions = await libraries[name]()
  for await (const line of readline.createInterface({ input: process.stdin })) {
    console.log(await actions[line]().then(done => done ? 'yes' : 'no', error => error.message))
  }
  process.exit()
}

serve()
