package catalog

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
)

func TestEveryTransitionOfAMetaServer(t *testing.T) {
	legal := [][2]MetaState{{MetaJoining, MetaVoting}, {MetaJoining, MetaLeaving}, {MetaVoting, MetaLeaving}, {MetaLeaving, MetaRemoved}}
	s := after(t, New(), &RecordMeta{1, 11, "a"})
	for _, c := range []Command{&AddMeta{"b"}, &SetMeta{2, MetaVoting}, &SetMeta{2, MetaLeaving}, &SetMeta{2, MetaRemoved}} {
		s = after(t, s, c)
		from := s.Meta(2).State
		for to := range MetaRemoved + 2 {
			_, r := s.Apply(s.Index+1, &SetMeta{2, to})
			require.Equal(t, slices.Contains(legal, [2]MetaState{from, to}), r.Code == fault.OK, "from %s to %d", from, to)
		}
		require.Equal(t, from, after(t, s, &RecordMeta{2, 12, "b"}).Meta(2).State, "being seen by gossip gives no vote")
	}
}

func TestRemovedMetaServersDoNotCountTowardsTheLimit(t *testing.T) {
	s := New()
	for id := range uint64(MaxMetas) {
		s = after(t, s, &RecordMeta{id + 1, int64(id + 1), fmt.Sprint(id)})
	}
	refused(t, s, &AddMeta{"new"}, fault.LimitExceeded)
	refused(t, s, &RecordMeta{99, 99, "new"}, fault.LimitExceeded)
	s = after(t, s, &SetMeta{MaxMetas, MetaLeaving}, &SetMeta{MaxMetas, MetaRemoved}, &AddMeta{"new"})
	require.Equal(t, "new", s.Meta(MaxMetas+1).Address, "nor are their ids used again")
}
