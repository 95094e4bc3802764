package backup

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

// Transaction 1 has written a, but not b, which it has locked. Transaction 2 builds on it within one shard.
func TestWhatBuildsOnAnIncompleteTransactionIsLeftOut(t *testing.T) {
	const stampMS = (key.EpochUnix + 100) * 1000
	var w feed.Writer
	mark := func(hashKey string, id uint64, step feed.Step, records uint32) {
		w.Mark(txn.MarkKey([]byte(hashKey)), feed.Txn{ID: id, Step: step, Deadline: 130, Records: records})
	}
	put := func(hashKey, sortKey string) {
		w.Put(key.AppendStored(nil, []byte(hashKey), []byte(sortKey)), nil, 0, false)
	}
	w.Reset(stampMS)
	put("a", "before")
	w.End()
	mark("b", 1, feed.Locked, 0)
	w.End()
	mark("", 1, feed.Committed, 2)
	mark("a", 1, feed.RolledForward, 0)
	put("a", "1")
	put("a", "2")
	w.End()
	for i, pair := range [][2]string{{"a", "c"}, {"d", "e"}} {
		mark("", uint64(2+i), feed.Committed, 2)
		for _, hashKey := range pair {
			mark(hashKey, uint64(2+i), feed.RolledForward, 0)
			put(hashKey, "x")
		}
		w.End()
	}
	put("c", "plain")
	w.End()
	batches := [][]byte{append([]byte{}, w.Bytes()...)}
	for _, hashKey := range []string{"a", "d"} {
		w.Reset(stampMS)
		w.Note(txn.MarkKey([]byte(hashKey)), true)
		batches = append(batches, append([]byte{}, w.Bytes()...))
	}

	tracker := txn.NewTracker(stampMS, nil, nil)
	require.NoError(t, tracker.Take(batches[0]))
	left := tracker.End(stampMS + 60_000)
	require.Equal(t, map[uint64]bool{1: true, 2: true}, left.IDs)

	var restored []string
	visit := WithoutHashKeys(left, func(rule []byte) []byte { return rule }, func(_ uint64, batch []byte) error {
		if rule, _ := feed.NoteOf(batch); rule != nil {
			restored = append(restored, "rule on "+string(rule[len(rule)-1:]))
		}
		return feed.Read(batch, func(c *feed.Change) error {
			_, hashKey, sortKey, err := key.DecodeStored(c.Key)
			restored = append(restored, string(hashKey)+"/"+string(sortKey))
			return err
		})
	})
	for _, batch := range batches {
		require.NoError(t, visit(1, batch))
	}
	require.Equal(t, []string{"a/before", "d/x", "e/x", "rule on d"}, restored)
}
