package apply

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/replica/setcount"
)

func TestDuplicatedWritesAreCounted(t *testing.T) {
	r := newReplica(t)
	var tally setcount.Tally
	tally.Begin().End(true)
	removal := feed.Change{Kind: feed.Remove, Key: counterAt(t, 1, 1).Key}
	expired := counterAt(t, 2, 1)
	expired.Expire = now - 1
	for i, step := range []struct {
		sec    uint32
		change feed.Change
		want   int64
	}{
		{now + 1, counterAt(t, 1, 1), 1},
		{now + 1, counterAt(t, 1, 1), 1}, // delivered twice
		{now + 2, counterAt(t, 1, 2), 1},
		{now + 3, counterAt(t, 2, 1), 2},
		{now + 1, removal, 2}, // older than the record
		{now + 4, removal, 1},
		{now + 5, removal, 1},
		{now + 6, expired, 0},
		{now + 7, counterAt(t, 1, 3), 1},
	} {
		r.do(fromBins(step.sec, step.change))
		tally.Apply(r.CountChanges())
		var total setcount.Amount
		for _, amount := range tally.Sets() {
			total = total.Plus(amount)
		}
		require.Equal(t, step.want, total.Objects, "step %d", i)
		require.Equal(t, setcount.Exact, tally.Accuracy(now), "step %d", i)
	}
}
