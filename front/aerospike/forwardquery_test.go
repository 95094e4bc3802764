package aerospike

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gate"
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
