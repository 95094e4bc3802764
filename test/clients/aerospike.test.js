// Tests with Aerospike's client for Node. test/clients/run.sh starts the cluster and runs them.
'use strict'

const assert = require('node:assert/strict')
const { execFileSync } = require('node:child_process')
const path = require('node:path')
const { test } = require('node:test')
const { setTimeout: sleep } = require('node:timers/promises')
const Aerospike = require('aerospike')

const { hll, lists, operations, status } = Aerospike
const waitTimeout = 60_000 // milliseconds; bounds every wait for a condition
const rootDir = path.join(process.env.CLUSTER_DIR, 'certs', 'clients', 'root')

function cluster (...args) {
  return execFileSync(process.env.CLUSTER_SCRIPT, ['--dir', process.env.CLUSTER_DIR, ...args], { encoding: 'utf8' })
}

// servers lists the replica servers.
function servers () {
  return cluster('status').split('\n').filter(line => line.startsWith('replica')).map(line => {
    const [name, , address] = line.split(' ')
    return { name, port: Number(address.split(':')[1]) }
  })
}

// eventually repeats an attempt until it does not throw, and returns its result.
async function eventually (attempt) {
  for (const until = Date.now() + waitTimeout; ; await sleep(50)) {
    try {
      return await attempt()
    } catch (error) {
      if (Date.now() > until) throw error
    }
  }
}

// connect logs in with a password, or else with root's certificate. The client is given one server, and
// checks each against the name that the others tell.
async function connect (t, login) {
  const tls = { cafile: path.join(rootDir, 'ca.crt') }
  if (!login) {
    Object.assign(tls, { certfile: path.join(rootDir, 'tls.crt'), keyfile: path.join(rootDir, 'tls.key') })
  }
  const policy = { totalTimeout: waitTimeout, socketTimeout: waitTimeout }
  const client = await Aerospike.connect({
    hosts: [{ addr: '127.0.0.1', port: servers()[0].port, tlsname: 'replica1' }],
    tls,
    connTimeoutMs: 5000,
    policies: {
      read: policy, write: policy, operate: policy, info: { timeout: waitTimeout }, admin: { timeout: waitTimeout }
    },
    ...(login ?? { authMode: Aerospike.auth.AUTH_PKI })
  })
  t.after(() => client.close(false))
  return client
}

// root returns a client that may do everything, once all three servers have all data.
async function root (t) {
  const client = await eventually(() => connect(t))
  await eventually(async () => {
    assert.equal(client.getNodes().length, 3)
    assert.doesNotMatch(await client.infoAny('cluster-stable:size=3'), /ERROR/)
  })
  return client
}

const keyOf = (set, name) => new Aerospike.Key('test', set, name)

test.after(() => Aerospike.releaseEventLoop())

test('users and roles hold on every server', async t => {
  const admin = await root(t)
  const privilege = new Aerospike.admin.Privilege(Aerospike.privilegeCode.READ_WRITE, { namespace: 'test', set: 'carts' })
  await admin.createRole('node-carts', [privilege])
  await admin.createUser('node-user', 'secret', ['node-carts'])
  assert.deepEqual((await admin.queryUser('node-user')).roles, ['node-carts'])
  const client = await eventually(async () => {
    const one = await connect(t, { user: 'node-user', password: 'secret' })
    assert.equal(one.getNodes().length, 3)
    return one
  })
  await client.put(keyOf('carts', 'node'), { n: 1 })
  await assert.rejects(client.put(keyOf('cards', 'node'), { n: 1 }), { code: status.ROLE_VIOLATION })
  await assert.rejects(connect(t, { user: 'node-user', password: 'guess' }))
})

test('sketches may be sent as buffers', async t => {
  const client = await root(t)
  const [first, second] = [keyOf('sketches', 1), keyOf('sketches', 2)]
  await client.operate(first, [hll.add('h', ['a', 'b'], 10)])
  await client.operate(second, [hll.add('h', ['b', 'c'], 10)])
  const sketch = Buffer.from((await client.get(second)).bins.h)
  assert.equal(sketch.readBigUInt64LE(3), 0n, 'no cached count')
  assert.equal((await client.operate(first, [hll.getUnionCount('h', [sketch])])).bins.h, 3)
})

test('the flags of lists hold for increments and inserts', async t => {
  const client = await root(t)
  const key = keyOf('flags', 1)
  const { ADD_UNIQUE, INSERT_BOUNDED, NO_FAIL } = lists.writeFlags
  await client.put(key, { l: [1, 2] })
  await assert.rejects(client.operate(key, [lists.increment('l', 0, 1, { writeFlags: ADD_UNIQUE })]), { code: status.ERR_FAIL_ELEMENT_EXISTS })
  await client.operate(key, [lists.increment('l', 0, 1, { writeFlags: ADD_UNIQUE | NO_FAIL })])
  assert.equal((await client.operate(key, [lists.insert('l', 9, 7, { writeFlags: INSERT_BOUNDED | NO_FAIL })])).bins.l, 2)
  assert.deepEqual((await client.get(key)).bins.l, [1, 2])
})

// An increment that has failed may still have been applied, so the counter lies between two bounds.
test('acknowledged writes outlive their leader', async t => {
  const client = await root(t)
  const key = keyOf('counter', 'node')
  let acknowledged = 0
  let sent = 0
  const increment = async times => {
    for (const want = acknowledged + times; acknowledged < want; acknowledged++) {
      await eventually(() => {
        sent++
        return client.operate(key, [operations.incr('n', 1)], null, { maxRetries: 0 })
      })
    }
  }
  await increment(50)
  const leader = await eventually(async () => {
    const answers = await client.infoAll('namespace/test')
    const { host } = answers.find(answer => /;master_objects=[1-9]/.test(answer.info))
    const { address } = client.getNodes().find(node => node.name === host.node_id)
    return servers().find(server => address.endsWith(`:${server.port}`))
  })
  cluster('kill', leader.name)
  t.after(() => cluster('start'))
  await increment(50)
  const { bins } = await eventually(() => client.get(key))
  assert.ok(bins.n >= acknowledged && bins.n <= sent, `${bins.n} after ${acknowledged} of ${sent} increments`)
})
