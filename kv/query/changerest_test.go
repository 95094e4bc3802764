package query_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/test/seed"
)

// faultyTable applies each write ID once, as a shard does, and lets writes fail in every way.
type faultyTable struct {
	*table
	writing sync.Mutex
	rnd     *rand.Rand
	// One in odds writes fails, unless odds is 0. lossOnly restricts the failures to lost replies.
	odds     int
	lossOnly bool
	// A record cannot be changed while rejects returns true for it.
	rejects   func(hashKey string) bool
	interrupt context.CancelFunc

	ids      uint64
	outcomes map[uint64][]query.Result
	changes  map[string]int
}

func newFaultyTable(t *testing.T, rnd *rand.Rand, index string, records int, padding string) *faultyTable {
	f := &faultyTable{
		table: newTable(t, 4, index), rnd: rnd, rejects: func(string) bool { return false },
		outcomes: map[uint64][]query.Result{}, changes: map[string]int{},
	}
	f.fill(records, func(i int) (string, string, string) {
		return strconv.Itoa(i), padding, `{"n":` + strconv.Itoa(i) + "}"
	})
	return f
}

func (f *faultyTable) apply(keys [][]byte, deletes bool, id *kv.WriteID) ([]query.Result, query.Outcome, error) {
	f.writing.Lock()
	defer f.writing.Unlock()
	if id.IsZero() {
		f.ids++
		*id = kv.WriteID{Sequence: f.ids, LifeSec: 1}
	}
	const refused, lostRequest, lostReply, interrupted, throttled = 0, 1, 2, 3, 4
	fault := -1
	switch {
	case f.lossOnly:
		fault = lostReply
	case f.odds > 0 && f.rnd.IntN(f.odds) == 0:
		fault = f.rnd.IntN(5)
	}
	switch {
	case fault == refused:
		return nil, query.Failed, errOfWrite
	case fault == lostRequest:
		return nil, query.Unknown, errOfWrite
	case fault == throttled && len(keys) > 1:
		return nil, query.Rejected, errOfWrite
	case fault == interrupted:
		f.interrupt()
	}
	if f.outcomes[id.Sequence] == nil {
		for _, stored := range keys[:max(1, len(keys)-f.rnd.IntN(3))] {
			f.outcomes[id.Sequence] = append(f.outcomes[id.Sequence], f.change(stored, deletes))
		}
	}
	if fault == lostReply {
		return nil, query.Unknown, errOfWrite
	}
	return f.outcomes[id.Sequence], query.Changed, nil
}

func (f *faultyTable) change(stored []byte, deletes bool) query.Result {
	_, hashKey, sortKey, _ := key.DecodeStored(stored)
	if f.rejects(string(hashKey)) {
		return query.Result{Outcome: query.Rejected, Err: errOfWrite}
	}
	f.changes[string(hashKey)]++
	if deletes {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.fill(1, func(int) (string, string, string) { return string(hashKey), string(sortKey), "{}" })
	}
	return query.Result{Outcome: query.Changed}
}

// run runs a change through all its pauses, and returns the last tally.
func (f *faultyTable) run(c query.Change, q query.Query) (query.Tally, error) {
	c.Write = func(_ context.Context, txn *kv.Txn, id *kv.WriteID) (query.Outcome, error) {
		stored := key.AppendStored(nil, txn.HashKey, txn.Then[0].SortKey)
		results, outcome, err := f.apply([][]byte{stored}, c.Update == nil, id)
		if err != nil {
			return outcome, err
		}
		return results[0].Outcome, results[0].Err
	}
	c.WriteBatch = func(_ context.Context, b *kv.Batch, id *kv.WriteID) ([]query.Result, query.Outcome, error) {
		return f.apply(b.Keys, c.Update == nil, id)
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	f.interrupt = cancel
	q.Where, q.Scan = "n >= 0", true
	for {
		tally, err := c.Run(ctx, f.Table, q)
		require.Equal(f.t, tally.Matched, tally.Changed+tally.Skipped+tally.Failed+tally.Unknown)
		if q.Cursor = tally.Cursor; q.Cursor == "" {
			return tally, err
		}
	}
}

func increment(t *testing.T) query.Change {
	update, err := expr.ParseUpdate("n += 1")
	require.NoError(t, err)
	return query.Change{Update: update}
}

func TestAChangeThatIsResumedAfterAnyFailuresChangesEachRecordOnce(t *testing.T) {
	const records = 120
	rnd := seed.Rand(t)
	for range 50 {
		index := []string{"n", "other"}[rnd.IntN(2)]
		f := newFaultyTable(t, rand.New(rand.NewPCG(rnd.Uint64(), 0)), index, records, "")
		f.odds, f.rejects = 2+rnd.IntN(10), func(hashKey string) bool { return strings.HasSuffix(hashKey, "7") }
		c, q := increment(t), query.Query{Reverse: rnd.IntN(2) == 0}
		c.Batch = 1 + rnd.IntN(records)
		want := records
		if rnd.IntN(2) == 0 {
			q.Limit = 1 + rnd.IntN(records)
			want = q.Limit
		}
		switch rnd.IntN(4) {
		case 0:
			c.Update = nil
		case 1:
			c.Timeout = time.Nanosecond
		case 2:
			q.OrderBy = []string{"n"}
		}
		description := fmt.Sprintf("index %s, %+v, %+v", index, c, q)
		for runs := 0; ; runs++ {
			require.Less(t, runs, 10_000, description)
			tally, err := f.run(c, q)
			if err == nil && tally.Failed == 0 && tally.Resume == "" {
				break
			}
			if err == nil {
				f.rejects = func(string) bool { return false }
			}
			q.Cursor = tally.Resume
		}
		require.Len(t, f.changes, want, description)
		for hashKey, n := range f.changes {
			require.Equal(t, 1, n, "record %s, %s", hashKey, description)
		}
	}
}

func TestAnOutcomeThatTheServersHaveForgottenStaysUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFaultyTable(t, seed.Rand(t), "other", 30, "")
		f.lossOnly = true
		c := increment(t)
		c.Batch = 10
		first, err := f.run(c, query.Query{})
		require.ErrorIs(t, err, errOfWrite)

		time.Sleep(query.ResolveWithin + time.Second)
		f.lossOnly = false
		clear(f.outcomes)
		second, err := f.run(c, query.Query{Cursor: first.Resume})
		require.NoError(t, err)
		require.ErrorIs(t, second.FirstFailure, query.ErrForgotten)
		require.Equal(t, []int64{first.Unknown, 30 - first.Unknown}, []int64{second.Unknown, second.Changed})
		for _, n := range f.changes {
			require.Equal(t, 1, n)
		}
	})
}

func TestACursorCountsTheFailedRecordsThatItCannotList(t *testing.T) {
	f := newFaultyTable(t, seed.Rand(t), "other", 30, strings.Repeat("k", 50_000))
	f.rejects = func(string) bool { return true }
	first, err := f.run(increment(t), query.Query{})
	require.NoError(t, err)
	require.Equal(t, []int64{30, 10}, []int64{first.Failed, first.Unlisted})

	f.rejects = func(string) bool { return false }
	second, err := f.run(increment(t), query.Query{Cursor: first.Resume})
	require.NoError(t, err)
	require.Equal(t, []int64{20, 10}, []int64{second.Changed, second.Unlisted})
}

func TestListedKeysAreWrittenOnlyByTheSameKindOfChangeOnTheSameTable(t *testing.T) {
	f := newFaultyTable(t, seed.Rand(t), "other", 3, "")
	f.rejects = func(string) bool { return true }
	first, err := f.run(increment(t), query.Query{})
	require.NoError(t, err)
	f.rejects = func(string) bool { return false }

	_, err = f.run(query.Change{}, query.Query{Cursor: first.Resume})
	require.ErrorIs(t, err, query.ErrToken)
	_, err = f.run(increment(t), query.Query{Cursor: first.Resume, SortKeyPrefix: []byte("x")})
	require.ErrorIs(t, err, query.ErrToken)
	f.description.Number++
	second, err := f.run(increment(t), query.Query{Cursor: first.Resume})
	require.ErrorIs(t, err, query.ErrTableChanged)
	require.Equal(t, first.Resume, second.Resume)
	require.Empty(t, f.changes)
}
