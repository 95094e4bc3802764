package read

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

func TestEntriesAreSampledUntilOneDiffers(t *testing.T) {
	var trust entryTrust
	checksOf := func(entries int) (checks int) {
		for range entries {
			require.True(t, trust.confirms(func() bool { checks++; return true }))
		}
		return checks
	}
	require.Equal(t, trustAfter, checksOf(trustAfter))
	require.InDelta(t, 1000, checksOf(1000*sampleOneIn), 500)

	accepted := 0
	for trust.confirms(func() bool { return false }) {
		accepted++
		require.Less(t, accepted, 1000*sampleOneIn, "a sample must find the difference")
	}
	require.Equal(t, 3*trustAfter, checksOf(3*trustAfter), "trust must not return")
}

func TestOnlyDecidedQueriesTrustEntries(t *testing.T) {
	const records, attempts = 3, 100
	o := newOrderTable(t, records)
	var b engine.Batch
	b.PutHeader(orderKey(2), record.Header{}, orderValue(7)) // its entries are now stale
	require.NoError(t, o.engine.Apply(&b))
	o.bounds = []uint32{0, key.SlotCount}

	// mostFound returns the largest result of a query on a shard that trusts its entries.
	mostFound := func(q *kv.Select) (most int) {
		for range attempts {
			r := new(Reader)
			r.trust.matches.Store(trustAfter)
			rows, err := r.Query(o.shardAt(0), q)
			require.NoError(t, err)
			most = max(most, rows.Selected.Count)
			rows.Release()
		}
		return most
	}
	require.Equal(t, records, mostFound(o.selectAll("total", "total >= 0")))
	require.Equal(t, records-1, mostFound(o.selectAll("total", "total >= 0 and status >= 0")))

	verification := o.selectAll("total", "total >= 0")
	verification.Where, verification.Mode = nil, kv.SelectCount
	require.Equal(t, records-1, mostFound(verification))

	o.view.Engine = underRule{atRest{o.engine}}
	require.Equal(t, records-1, mostFound(o.selectAll("total", "total >= 0")), "under a deferred rule")

	o.view.Engine = o.engine
	b.PutHeader(orderEntry(o.view.Declared[1], 2), record.Header{Expire: o.view.NowSec + 1}, nil)
	require.NoError(t, o.engine.Apply(&b))
	require.Equal(t, records-1, mostFound(o.selectAll("total", "total >= 0")), "with an entry that expires")
}
