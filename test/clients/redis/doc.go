// Package redis tests a secured cluster with Redis's real clients for Go, Python and Node, and with its
// tools. test/clients/run.sh starts the cluster and runs the tests.
//
// Database 0 takes transactions key by key, as frameworks need. Database 2 has the defaults and one shard.
package redis
