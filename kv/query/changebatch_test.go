package query_test

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/query"
)

const batchedRecords = 1300

var errOfWrite = errors.New("the write has failed")

// batchedTable counts the writes of a change without applying them. The record "7" is skipped, and "8" is rejected.
type batchedTable struct {
	*table
	// most, unless 0, is the number of keys after which a shard stops.
	most int
	// failure, if not nil, may return the outcome with which a whole batch fails.
	failure func(*kv.Batch) (query.Outcome, bool)

	writing          sync.Mutex
	writes           map[string]int
	batches, singles int
}

func newBatchedTable(t *testing.T, index string) *batchedTable {
	b := &batchedTable{table: newTable(t, 4, index), writes: map[string]int{}}
	b.fill(batchedRecords, func(i int) (string, string, string) {
		return strconv.Itoa(i), "", `{"n":` + strconv.Itoa(i) + "}"
	})
	return b
}

func (b *batchedTable) resultOf(hashKey []byte) byte {
	b.writes[string(hashKey)]++
	return map[string]byte{"7": 1, "8": 2 + byte(object.TooLarge)}[string(hashKey)]
}

func explainFault(object.Fault) error { return errOfWrite }

func (b *batchedTable) write(_ context.Context, txn *kv.Txn, _ *kv.WriteID) (query.Outcome, error) {
	b.writing.Lock()
	defer b.writing.Unlock()
	b.singles++
	result := query.ResultsOf([]byte{b.resultOf(txn.HashKey)}, explainFault)[0]
	return result.Outcome, result.Err
}

func (b *batchedTable) writeBatch(
	_ context.Context, batch *kv.Batch, _ *kv.WriteID,
) ([]query.Result, query.Outcome, error) {
	b.writing.Lock()
	defer b.writing.Unlock()
	b.batches++
	if b.failure != nil {
		if outcome, fails := b.failure(batch); fails {
			return nil, outcome, errOfWrite
		}
	}
	first, _ := kv.SlotOfKey(batch.Keys[0])
	var results []byte
	for i, stored := range batch.Keys {
		slot, hashKey, _, _ := key.DecodeStored(stored)
		if !batch.Valid() || b.engineOf(slot) != b.engineOf(first) {
			return nil, query.Failed, errors.New("the batch is invalid, or has keys of several shards")
		}
		if i < cmp.Or(b.most, len(batch.Keys)) {
			results = append(results, b.resultOf(hashKey))
		}
	}
	return query.ResultsOf(results, explainFault), query.Changed, nil
}

func (b *batchedTable) run(ctx context.Context, c query.Change, q query.Query) (query.Tally, error) {
	var err error
	c.Update, err = expr.ParseUpdate("n += 1")
	require.NoError(b.t, err)
	c.Write, c.WriteBatch = b.write, b.writeBatch
	q.Where, q.Scan = "n >= 0", true
	return c.Run(ctx, b.Table, q)
}

func (b *batchedTable) requireEachWrittenOnce() {
	require.Len(b.t, b.writes, batchedRecords)
	for hashKey, n := range b.writes {
		require.Equal(b.t, 1, n, hashKey)
	}
}

func TestBatchesCountEachRecordOnce(t *testing.T) {
	rejectHalf := func(batch *kv.Batch) (query.Outcome, bool) { return query.Rejected, batch.Keys[0][0] >= 0x80 }
	for name, c := range map[string]struct {
		prepare          func(*batchedTable)
		batches, singles bool
	}{
		"whole batches":    {func(*batchedTable) {}, true, false},
		"early stops":      {func(b *batchedTable) { b.most = 100 }, true, false},
		"rejected batches": {func(b *batchedTable) { b.failure = rejectHalf }, true, true},
	} {
		for _, index := range []string{"n", "other"} {
			b := newBatchedTable(t, index)
			c.prepare(b)
			tally, err := b.run(t.Context(), query.Change{}, query.Query{})
			require.NoError(t, err, name)
			require.ErrorContains(t, tally.FirstFailure, `record "8" "": the write has failed`, name)
			tally.FirstFailure, tally.Index, tally.Resume = nil, "", ""
			require.Equal(t, query.Tally{Matched: batchedRecords, Changed: batchedRecords - 2, Skipped: 1, Failed: 1}, tally)
			require.Equal(t, []bool{c.batches, c.singles}, []bool{b.batches > 0, b.singles > 0}, name)
			require.Less(t, b.batches, 25, name)
			b.requireEachWrittenOnce()
		}
	}
}

func TestABatchWithAnUnknownOutcomeCountsAllItsKeysAndStopsTheRun(t *testing.T) {
	b := newBatchedTable(t, "other")
	var lost int64
	b.failure = func(batch *kv.Batch) (query.Outcome, bool) {
		if b.batches == 1 {
			lost = int64(len(batch.Keys))
		}
		return query.Unknown, b.batches == 1
	}
	cursor := "unset"
	tally, err := b.run(t.Context(), query.Change{Checkpoint: func(c string) { cursor = c }}, query.Query{})
	require.ErrorIs(t, err, errOfWrite)
	require.Equal(t, lost, tally.Unknown)
	require.EqualValues(t, len(b.writes), tally.Matched-lost)
	require.Zero(t, b.singles)
	require.Equal(t, tally.Resume, cursor)
}

func TestAnUpdateThatIsCancelledDuringItsBatchesResumesAtItsCheckpoint(t *testing.T) {
	for _, index := range []string{"n", "other"} {
		for _, reverse := range []bool{false, true} {
			b := newBatchedTable(t, index)
			ctx, cancel := context.WithCancel(t.Context())
			b.most = 50
			b.failure = func(*kv.Batch) (query.Outcome, bool) {
				cancel()
				return query.Changed, false
			}
			q := query.Query{Reverse: reverse}
			_, err := b.run(ctx, query.Change{Batch: 400, Checkpoint: func(c string) { q.Cursor = c }}, q)
			require.ErrorIs(t, err, context.Canceled)
			require.Len(t, b.writes, 400)
			_, err = b.run(t.Context(), query.Change{}, q)
			require.NoError(t, err)
			b.requireEachWrittenOnce()
		}
	}
}

func TestAnUpdateThatPausesWhileItReadsAheadResumesAtItsCursor(t *testing.T) {
	b := newBatchedTable(t, "other")
	var q query.Query
	for more := true; more; more = q.Cursor != "" {
		tally, err := b.run(t.Context(), query.Change{Timeout: time.Nanosecond}, q)
		require.NoError(t, err)
		q.Cursor = tally.Cursor
	}
	b.requireEachWrittenOnce()
}

func TestOnlyADeleteThatAsksForItReportsLessOftenThanEveryThousandRecords(t *testing.T) {
	update, err := expr.ParseUpdate("n += 1")
	require.NoError(t, err)
	for _, c := range []struct {
		query.Change
		want []int64
	}{
		{query.Change{}, []int64{1000, batchedRecords}},
		{query.Change{Batch: 700}, []int64{700, 1000, batchedRecords}},
		{query.Change{Batch: 1 << 30}, []int64{batchedRecords}},
		{query.Change{Batch: 1 << 30, Update: update}, []int64{1000, batchedRecords}},
	} {
		b := newBatchedTable(t, "other")
		var reported []int64
		c.Write, c.WriteBatch = b.write, b.writeBatch
		c.Progress = func(now query.Tally) error {
			reported = append(reported, now.Matched)
			return nil
		}
		_, err := c.Run(t.Context(), b.Table, query.Query{Where: "n >= 0", Scan: true})
		require.NoError(t, err)
		require.Equal(t, c.want, reported)
		b.requireEachWrittenOnce()
	}
}
