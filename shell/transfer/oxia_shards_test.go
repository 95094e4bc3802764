package transfer

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// resumed returns the copy that a new process would make from the state of o.
func resumed(o *Oxia) *Oxia {
	return &Oxia{From: o.From, Namespace: o.Namespace, Indexes: o.Indexes, To: o.To, Count: o.Count, State: o.State, Copied: o.Copied, Keep: o.Keep}
}

// Written with another partition key, the same key is another record, in another shard.
func TestKeyThatMovesToAnotherShard(t *testing.T) {
	for _, partitions := range []int{1, 2} {
		shards, _, o := startShardedCopy(t, 2, partitions)
		shards[0].put("k", "old")
		require.NoError(t, o.Run(t.Context(), false))
		shards[0].delete("k")
		shards[1].put("k", "new")
		require.NoError(t, resumed(o).Run(t.Context(), false))
		require.Equal(t, []string{"k=new"}, copiedRecords(t, o), "%d partitions", partitions)
	}
}

func TestIndexEntriesStayWithTheirRecords(t *testing.T) {
	shards, _, o := startShardedCopy(t, 2, 2)
	for _, k := range []string{"a", "b", "c"} {
		shards[0].put(k, "0")
	}
	shards[1].put("a", "1")
	shards[0].index = map[string][]string{"": {"a"}, "x": {"a", "b", "gone"}, "xy": {"b"}}
	shards[1].index = map[string][]string{"z": {"a"}}
	o.Indexes = []string{"i", "unknown"}
	for range 2 { // by the scan, then by a notification
		require.NoError(t, resumed(o).Run(t.Context(), false))
		var got []string
		for r, err := range o.To.Scan(t.Context(), "", "") {
			require.NoError(t, err)
			got = append(got, fmt.Sprintf("%s=%s %v", r.Key, r.Value, r.Indexes))
		}
		require.ElementsMatch(t, []string{"a=0 [{i } {i x}]", "a=1 [{i z}]", "b=0 [{i x} {i xy}]", "c=0 []"}, got)
		shards[0].put("b", "0")
	}
}

// Clients would look for some of the records in another partition than the copy chose.
func TestUnevenShardsNeedOnePartition(t *testing.T) {
	for partitions, fits := range map[int]bool{1: true, 2: false} {
		shards, _, o := startShardedCopy(t, 2, partitions)
		all := shards[0].assignment.Assignments
		all[0].GetInt32HashRange().MaxHashInclusive = 1<<30 - 1
		all[1].GetInt32HashRange().MinHashInclusive = 1 << 30
		if err := o.Run(t.Context(), false); fits {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, "one partition")
		}
	}
}
