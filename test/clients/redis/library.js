// Takes a lock or asks a rate limiter for libraries_test.go, which describes the arguments and the lines.
'use strict'

const { once } = require('node:events')
const readline = require('node:readline')
const express = require('express')
const { rateLimit } = require('express-rate-limit')
const { RedisStore } = require('rate-limit-redis')
const { RateLimiterRedis } = require('rate-limiter-flexible')
const Redlock = require('redlock')
const connect = require('./connect')

const libraries = {
  async redlock (name, seconds) {
    const redlock = new Redlock([await connect.ioredis(2)])
    let lock
    return {
      take: async () => Boolean(lock = await redlock.lock(name, seconds * 1000).catch(() => null)),
      release: () => lock.unlock().then(() => true)
    }
  },

  async 'rate-limiter-flexible' (name, points) {
    const limiter = new RateLimiterRedis({ storeClient: await connect.ioredis(2), points, duration: 3600 })
    return { take: () => limiter.consume(name).then(() => true, why => why instanceof Error ? Promise.reject(why) : false) }
  },

  async 'rate-limit-redis' (name, limit) {
    const client = await connect['node-redis'](2)
    const store = new RedisStore({ sendCommand: (...words) => client.sendCommand(words) })
    const app = express().use(rateLimit({ windowMs: 3_600_000, limit, store })).get('/', (request, response) => response.end())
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

async function serve (name, number) {
  const actions = await libraries[name](name, Number(number))
  for await (const line of readline.createInterface({ input: process.stdin })) {
    console.log(await actions[line]().then(done => done ? 'yes' : 'no', error => error.message))
  }
  process.exit()
}

serve(...process.argv.slice(2))
