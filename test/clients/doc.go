// Package clients tests a cluster of processes with Aerospike's real clients for Go and Node. It is a
// module of its own, so that Arion does not depend on them. test/clients/run.sh starts the cluster and
// runs the tests.
package clients
