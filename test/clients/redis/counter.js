// A counting client for failover_test.go. The argument is ioredis or node-redis.
'use strict'

const connect = require('./connect')

async function count (name) {
  const client = await connect[name](2)
  while (!await client.exists('stop').catch(() => 0)) {
    console.log(String(await client.incr(name).catch(error => error.message.split(' ')[0])))
  }
  await client.quit()
}

count(process.argv[2])
