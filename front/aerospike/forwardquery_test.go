package aerospike

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/test/gatetest"
)

func TestScanLeavesAFrozenLeader(t *testing.T) {
	leader, follower := pair(t)
	all := leader.dial("root").fill(10)
	follower.SetLeader(frozen(t, func([]byte) { follower.SetLeader(leader.self.Address) }))
	began := time.Now()
	require.ElementsMatch(t, all, follower.dial("root").numbers(scan("s")))
	require.Less(t, time.Since(began), moveTimeout)
}

// A client that pages through a namespace names up to 4096 pieces.
func TestPatienceOfAScanIsRenewedByProgressOnly(t *testing.T) {
	leader, follower := pair(t)
	exhausted := func(s *server) (*query, gate.Retry) {
		one, _ := s.detached()
		q := &query{left: everyRecord, part: key.Slots{To: key.SlotCount / 2}, retry: gate.Retry{Until: time.Unix(1, 0)}}
		q.bind(one, &new(scan("s")).Message, q)
		return q, q.retry
	}
	leader.dial("root").fill(20)
	for _, s := range []*server{leader, follower} {
		q, _ := exhausted(s)
		_, err := q.sendPart()
		require.NoError(t, err)
		assert.Zero(t, q.retry, "a long scan may meet a second election")
	}
	follower.SetLeader("")
	q, before := exhausted(follower)
	require.NoError(t, q.send(piece{slots: slotsOf(7)}))
	require.Equal(t, before.Until, q.retry.Until, "the next piece does not wait anew")
}

func TestScanFollowsALeaderThatStepsDown(t *testing.T) {
	leader, follower := pair(t)
	direct := leader.dial("root")
	all := direct.fill(20)
	first, _ := direct.stream(scan("s").with(aerospike.FieldMaxRecords, u64(1)))
	refusal := aerospike.Message{Info3: aerospike.Info3PartitionDone, Result: aerospike.Unavailable}
	address, _ := impostor(t, func(int32, []byte) []byte {
		follower.SetLeader(leader.self.Address)
		return slices.Concat(first[0].Frame(), refusal.Frame(), lastFrame)
	})
	follower.SetLeader(address)
	require.ElementsMatch(t, all, follower.dial("root").numbers(scan("s")))
}

// The leader sees a server, which may read everything.
func TestRevokedRightStopsAForwardedScan(t *testing.T) {
	t.Parallel()
	s := serve(t, gatetest.Options{Follows: true})
	address, _ := impostor(t, func(int32, []byte) []byte {
		assert.NoError(t, s.changeRules(auth.Change{Do: auth.DoDropUser, User: "bob"}))
		return append(new(get("s", 1)).Frame(), lastFrame...)
	})
	s.SetLeader(address)
	require.Equal(t, []uint8{aerospike.RoleViolation}, results(s.dial("bob").stream(scan("s"))))
}

func TestForwardedScanAsksForPlainRecords(t *testing.T) {
	kept := inSet("s").with(aerospike.FieldRecordsPerSec, "\x00\x00\x00\x09").below(3).flags(aerospike.Info1Read, 0, 0, 0).op(bins.OpRead, 0, "n", "")
	sent := kept.naming("sum").with(aerospike.FieldFunctionMode, "\x02").with(aerospike.FieldMaxRecords, u64(100)).flags(aerospike.Info1Compress, 0, 0, 0)
	digest := "\x05\x00" + damagedDigest[2:]
	q := query{request: &sent.Message, left: 7, part: key.Slots{From: 3 * slotsPerPartition, To: 7*slotsPerPartition + 1}, last: appendStored(nil, []byte(digest))}
	want := kept.with(aerospike.FieldPartitions, "\x06\x00\x07\x00").with(aerospike.FieldDigests, digest).with(aerospike.FieldMaxRecords, u64(7))
	want.Info4, want.Timeout = aerospike.Info4Forwarded, 0
	require.Equal(t, want.Frame(), q.rest())
}
