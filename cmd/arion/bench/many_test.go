package bench

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/fakekv"
)

// loadChecked stores the values of a verifying run. Each record gets the one meant for owner(n).
func loadChecked(o *Options, c *fakekv.Cluster, owner func(n int64) int64) {
	rng, zeros := rand.New(rand.NewPCG(1, 1)), make(noise, o.Value.Max)
	for n := range int64(o.Records) {
		hashKey, sortKey := layout{int64(o.SortKeys)}.keys(n, nil, nil)
		c.Put("temp", hashKey, sortKey, zeros.checked(rng, o.Value, owner(n), 1, nil))
	}
}

func TestReadsOfSeveralRecordsFindSwappedValues(t *testing.T) {
	for _, workload := range []string{"multi_get", "range", "batch_get"} {
		r := simulate(t, workload, func(o *Options, c *fakekv.Cluster) {
			o.Verify, o.Operations = true, 5
			loadChecked(o, c, func(n int64) int64 { return n ^ 1 })
		})
		var found int64
		for text, n := range r.Violations {
			require.Contains(t, text, errWrongRecord.Error())
			found += n
		}
		require.EqualValues(t, 5, found, "%s: one for each operation", workload)
	}
}

func TestBatchCountsEachMissingRecord(t *testing.T) {
	r := simulate(t, "batch_get", func(o *Options, _ *fakekv.Cluster) { o.Verify, o.Operations, o.Batch = true, 3, 7 })
	require.Equal(t, []int64{3, 21}, []int64{r.Operations, r.Missing})
	require.Zero(t, r.RecordsPerSecond)
	require.Empty(t, r.Violations, "this run has not written them")
}

func TestBatchWithOneFailedPartIsAFailure(t *testing.T) {
	for _, workload := range []string{"batch_get", "batch_set"} {
		r := simulate(t, workload, func(o *Options, c *fakekv.Cluster) {
			o.Operations = 3
			c.Script(fakekv.Match{Table: "temp", Node: c.Node(0)}, 1, fakekv.Action{Error: "ERR_ACL_DENY"})
		})
		require.EqualValues(t, 2, r.Operations, workload)
		require.Equal(t, map[string]int64{"access denied": 1}, r.Errors, workload)
	}
}

func TestSiblingsAreConsecutiveKeysOfOneHashKey(t *testing.T) {
	all := "field-0000000000 field-0000000001 field-0000000002 field-0000000003"
	for batch, windows := range map[int]int{1: 4, 3: 2, 4: 1, 5: 1} {
		s, seen := newSlot(&run{o: Options{Batch: batch}, layout: layout{4}}, 0, nil, nil), map[string]bool{}
		for range 50 {
			keys := s.siblings()
			require.Len(t, keys, min(batch, 4))
			text := string(bytes.Join(keys, []byte(" ")))
			require.Contains(t, all, text)
			seen[text] = true
		}
		require.Len(t, seen, windows, "batch of %d", batch)
	}
}
