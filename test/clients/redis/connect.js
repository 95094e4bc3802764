// Connects Redis's clients for Node to the cluster that test/clients/run.sh has started.
'use strict'

const fs = require('node:fs')
const Redis = require('ioredis')
const { createClient } = require('redis')

const { CLUSTER_DIR, REDIS_PORT, REDIS_USER: username, REDIS_PASSWORD: password } = process.env
const ca = fs.readFileSync(`${CLUSTER_DIR}/certs/clients/root/ca.crt`)
const server = { host: '127.0.0.1', port: Number(REDIS_PORT) }

exports.ioredis = async db => new Redis({ ...server, username, password, db, tls: { ca } })
exports['node-redis'] = (database, options) =>
  createClient({ socket: { ...server, tls: true, ca }, username, password, database, ...options }).connect()
