// Makes every call with a generated client: node calls.js PORT TABLE CA_FILE USER PASSWORD
const assert = require('node:assert/strict');
const {randomBytes} = require('node:crypto');
const fs = require('node:fs');
const {test} = require('node:test');
const thrift = require('thrift');
const Store = require('./gen-nodejs/Store');
const {Check, CheckKind, Credentials, ErrorCode, Item, Range, WriteOptions} = require('./gen-nodejs/store_types');

const [port, table, caFile, user, password] = process.argv.slice(2);
const sortKeys = result => result.records.map(r => r.sort_key.toString());

async function everyCall(client) {
  const key = randomBytes(16);
  const value = randomBytes(100_000);
  await assert.rejects(client.get(table, key, 'a'), {code: ErrorCode.UNAUTHENTICATED, maybe_applied: false});
  await client.login(new Credentials({user, password}));
  await client.put(table, key, 'a', value, new WriteOptions({ttl_seconds: 3600}));
  assert.deepEqual((await client.get(table, key, 'a')).value, value);
  assert.ok((await client.ttl(table, key, 'a')).ttl_seconds > 3000);
  await client.remove(table, key, 'a');
  assert.equal(await client.exists(table, key, 'a'), false);
  const sums = await Promise.all(['x', 'x', 'y'].map(id => client.increment(table, key, 'n', 5, new WriteOptions({request_id: id}))));
  assert.deepEqual(sums.map(Number), [5, 5, 10]);
  const check = new Check({sort_key: 'n', kind: CheckKind.INT_EQUAL, operand: '10'});
  assert.ok((await client.check_and_set(table, key, check, new Item({sort_key: 'b', value: 'v'}))).applied);
  await client.multi_put(table, key, ['c', 'd'].map(k => new Item({sort_key: k, value: 'v'})));
  await client.multi_remove(table, key, ['c', 'n']);
  assert.deepEqual(sortKeys(await client.multi_get(table, key, ['c', 'd'])), ['d']);
  assert.deepEqual(sortKeys(await client.multi_get_range(table, key, new Range({reverse: true}))), ['d', 'b']);
  assert.equal(Number(await client.count_sort_keys(table, key)), 2);
  assert.deepEqual(sortKeys(await client.scan(table, await client.get_scanner(table, key))), ['b', 'd']);
  let found = 0;
  for (const scanner of await client.get_unordered_scanners(table, 3)) {
    let cursor = null;
    do {
      const page = await client.scan(table, scanner, new Range({limit: 5, cursor}));
      found += page.records.filter(r => r.hash_key.equals(key)).length;
      cursor = page.cursor;
    } while (cursor);
  }
  assert.equal(found, 2);
}

for (const transport of ['TFramedTransport', 'TBufferedTransport']) {
  for (const protocol of ['TBinaryProtocol', 'TCompactProtocol']) {
    test(`${transport} with ${protocol}`, {timeout: 60_000}, async t => {
      const connection = thrift.createSSLConnection('127.0.0.1', Number(port), {
        transport: thrift[transport], protocol: thrift[protocol], ca: fs.readFileSync(caFile), servername: 'replica1',
        secureProtocol: 'TLS_method', // the library's default excludes TLS 1.3
      });
      t.after(() => connection.end());
      await everyCall(thrift.createClient(Store, connection));
    });
  }
}
