package aerospike

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/test/gatetest"
)

// scriptedLeader answers each batch of the resolver with the next result, and reports its rows.
func scriptedLeader(s *server, results ...uint8) (heard func() []string) {
	rows := make(chan string, 100)
	address, _ := impostor(s.t, func(n int32, body []byte) (answer []byte) {
		m, _, _ := aerospike.ParseMessage(body)
		r := rowReader{rest: m.Fields.Get(aerospike.FieldBatch)[batchHead:]}
		for one := offline(); len(r.rest) > 0; {
			c := one.front.newCommand(one)
			r.next(c)
			what := map[byte]string{aerospike.Info4RollForward: "forward", aerospike.Info4RollBack: "back"}[c.request.Info4]
			rows <- strings.TrimSpace(what + " " + string(c.set))
			answer = append(answer, (&aerospike.Message{Result: results[min(int(n), len(results))-1], Timeout: c.index}).Frame()...)
		}
		return answer // without an end, so that the link is not kept
	})
	s.SetLeader(address)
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
	s, o := serve(t, gatetest.Options{Follows: true}), gate.Overdue{Table: gatetest.TableName}
	o.Locks = map[uint64][][]byte{7: {[]byte(digestOf("s", 1)), []byte(digestOf("s", 2))}}
	for result, want := range map[uint8][]string{
		txn.Committed:         {fence, "forward", "forward"},
		txn.Aborted:           {fence, "back", "back"},
		txn.Expired:           {fence, "back", "back"},
		aerospike.Timeout:     {fence},
		aerospike.Overload:    {fence},
		aerospike.ServerError: {fence},
	} {
		heard := scriptedLeader(s, result, aerospike.OK)
		s.resolver.resolveLocks(o)
		require.Equal(t, want, heard(), result)
	}
}

// A lock that outlived its committed monitor would be rolled back.
func TestMonitorIsRetiredOnlyAfterAllItsLocks(t *testing.T) {
	t.Parallel()
	s, o := serve(t, gatetest.Options{Follows: true}), gate.Overdue{Table: gatetest.TableName}
	o.Monitors = map[[kv.DigestLen]byte]txn.Monitor{{1}: {State: txn.StateCommitted, ID: 7, Digests: []byte(digestOf("s", 1) + digestOf("s", 2))}}
	for result, want := range map[uint8][]string{
		aerospike.OK:         {"forward", "forward", retire},
		aerospike.Timeout:    {"forward", "forward"},
		aerospike.OutOfSpace: {"forward", "forward"},
	} {
		heard := scriptedLeader(s, result, aerospike.OK)
		s.resolver.resolveMonitors(o)
		require.Equal(t, want, heard(), result)
	}
	heard := scriptedLeader(s, aerospike.OK)
	s.resolver.close()
	s.resolver.resolveMonitors(o)
	require.Empty(t, heard(), "rolls that a closing server leaves out do not count as done")
}
