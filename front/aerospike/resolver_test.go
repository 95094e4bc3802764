package aerospike

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/replica/inventory"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
)

// scriptedLeader answers the first kind of step that the resolver sends with a result, and others with OK. It
// reports the steps.
func scriptedLeader(s *server, result uint8) (heard func() []string) {
	rows := make(chan string, 100)
	var first atomic.Value
	s.forward = func(_ context.Context, call *route.Call) error {
		c := call.Caller.(*command)
		what := map[byte]string{aerospike.Info4RollForward: "forward", aerospike.Info4RollBack: "back"}[c.request.Info4]
		step := strings.TrimSpace(what + " " + string(c.set))
		rows <- step
		assert.NotEqual(s.t, route.Named(gatetest.TableName), call.Table, "a swap can reassign the name")
		c.refuse(aerospike.OK)
		if first.CompareAndSwap(nil, step); first.Load() == step {
			c.refuse(result)
		}
		return nil
	}
	return func() (all []string) {
		for len(rows) > 0 {
			all = append(all, <-rows)
		}
		return all
	}
}

const fence, retire = "back " + aerospike.MonitorSet, "forward " + aerospike.MonitorSet

func TestLocksAreRolledOnlyByADecision(t *testing.T) {
	t.Parallel()
	s, o := serve(t, gatetest.Options{Follows: true}), inventory.Overdue{TableID: gatetest.Table}
	o.Locks = map[uint64][][]byte{7: {[]byte(digestOf("s", 1)), []byte(digestOf("s", 2))}}
	for result, want := range map[uint8][]string{
		txn.Committed:         {fence, "forward", "forward"},
		txn.Aborted:           {fence, "back", "back"},
		txn.Expired:           {fence, "back", "back"},
		aerospike.Timeout:     {fence},
		aerospike.Overload:    {fence},
		aerospike.ServerError: {fence},
	} {
		heard := scriptedLeader(s, result)
		s.resolver.resolveLocks(o)
		require.Equal(t, want, heard(), result)
	}
}

// A lock that outlived its committed monitor would be rolled back.
func TestMonitorIsRetiredOnlyAfterAllItsLocks(t *testing.T) {
	t.Parallel()
	s, o := serve(t, gatetest.Options{Follows: true}), inventory.Overdue{TableID: gatetest.Table}
	o.Monitors = map[[kv.DigestLen]byte]txn.Monitor{{1}: {State: txn.StateCommitted, ID: 7, Digests: []byte(digestOf("s", 1) + digestOf("s", 2))}}
	for result, want := range map[uint8][]string{
		aerospike.OK:         {"forward", "forward", retire},
		aerospike.Timeout:    {"forward", "forward"},
		aerospike.OutOfSpace: {"forward", "forward"},
	} {
		heard := scriptedLeader(s, result)
		s.resolver.resolveMonitors(o)
		require.Equal(t, want, heard(), result)
	}
	heard := scriptedLeader(s, aerospike.OK)
	s.resolver.close()
	s.resolver.resolveMonitors(o)
	require.Empty(t, heard(), "rolls that a closing server leaves out do not count as done")
}
