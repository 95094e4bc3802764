package apply

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/test/seed"
)

// Long entries reach the budget, so a wrong cost would change which writes are postponed.
func TestSummariesOfOutcomesChangeNothing(t *testing.T) {
	random, w := seed.Rand(t), incr("h", "n", 1, 0)
	plain, cached := newReplica(t), newReplica(t)
	repeated, postponed := false, false
	for i := range uint32(100) {
		ids := make([]kv.WriteID, 5)
		if i%25 == 24 {
			ids = make([]kv.WriteID, maxMade/searchCost)
		}
		for j := range ids {
			ids[j] = idAt(now+i-i%20, random.Uint64N(3), random.Uint64N(2<<placeBits), true)
		}
		plain.outcomes.stored = nil
		want := plain.run(attempts(now+i, w, ids...))
		require.Equal(t, want, cached.run(attempts(now+i, w, ids...)))
		for _, out := range want {
			repeated, postponed = repeated || out.Repeated, postponed || out.Postponed
		}
	}
	require.True(t, repeated && postponed)
}

func TestSummariesOfOutcomesAreBounded(t *testing.T) {
	r := newReplica(t)
	for sender := range uint64(2 * maxSummaries) {
		r.run(attempts(now, put("h", "s", "v", 0), idAt(now, sender, 0, true)))
		require.LessOrEqual(t, len(r.outcomes.stored), maxSummaries)
	}
	require.NotEmpty(t, r.outcomes.stored)
}
