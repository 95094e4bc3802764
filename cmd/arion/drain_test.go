package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/fakekv"
)

// A stop hook has only the server's environment. It must drain the node by the address that the
// cluster knows, and tell by its exit status whether that has worked.
func TestDrainHookNamesTheAdvertisedAddress(t *testing.T) {
	isolate(t)
	c := fakekv.Start(t, fakekv.Options{})
	t.Setenv("ARION_NODE_DIR", "data")
	t.Setenv("ARION_META_SERVERS", c.Metas()[0])
	t.Setenv("ARION_RPC_LISTEN", "0.0.0.0:34801")
	t.Setenv("ARION_RPC_ADVERTISE", "10.0.0.7:34801")

	const status = "10.0.0.7:34801  draining  leaders=0  replicas=0  copies=0  stuck=0  drained"
	commands := commandsTo(t, c, c.Meta(0), status)
	expect(t, "replica drain", 0, status)
	require.NotEmpty(t, commands)
	require.Equal(t, "node.drain-status 10.0.0.7:34801", <-commands)
	require.NoDirExists(t, "data", "the directory and its lock are the running server's")

	commandsTo(t, c, c.Meta(0), "error: no such node")
	expect(t, "replica drain", statusFailed, "no such node")
}
