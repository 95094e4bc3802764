package client_test

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/fakekv"
)

func entriesOf(n, hashKeys int) (entries []client.Entry, keys []client.Key) {
	for i := range n {
		k := client.Key{HashKey: b(fmt.Sprint("h", i%hashKeys)), SortKey: b(fmt.Sprint(i))}
		entries, keys = append(entries, client.Entry{HashKey: k.HashKey, SortKey: k.SortKey, Value: b(fmt.Sprint("v", i))}), append(keys, k)
	}
	return entries, keys
}

func TestBatchGetCopiesItsKeys(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		entries, keys := entriesOf(2, 1)
		must(s.tab.BatchSet(t.Context(), entries))
		s.Script(fakekv.Match{RPC: "BATCH_GET"}, 0, fakekv.Action{Delay: time.Millisecond})
		d := s.tab.BatchGetAsync(t.Context(), keys)
		keys[0].SortKey[0], keys[1] = '1', client.Key{}
		require.Equal(t, []client.GetResult{{Value: b("v0")}, {Value: b("v1")}}, must(d.Wait(t.Context())))
	})
}

func TestBatchGetCountsAgainstTheLimit(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		must(s.tab.Partitions(t.Context()))
		s.Script(fakekv.Match{RPC: "BATCH_GET"}, 0, fakekv.Action{Silence: true})
		_, keys := entriesOf(1, 1)
		s.tab.BatchGetAsync(t.Context(), keys)
		require.ErrorIs(t, errOf(s.tab.BatchGet(t.Context(), keys)), client.ErrOverloaded)
	}, client.WithMaxInFlight(1, 1<<20, client.FailFast))
}

func TestBatchWithOneUnknownOutcomeIsUnknown(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.refuse("PUT", 0, code.Busy)
		s.refuse("MULTI_PUT", 0, code.Timeout)
		entries, _ := entriesOf(4, 2)
		errs, err := s.tab.BatchSet(t.Context(), append(entries[:2], entries[3]))
		require.True(t, client.IsRetryable(errs[0]))
		require.ErrorContains(t, err, "3 of 3 failed")
		require.True(t, client.IsUnknownOutcome(err))
		require.False(t, client.IsRetryable(err))
	})
}

func TestLargeBatchesAreCut(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		entries, keys := entriesOf(1002, 1)
		must(s.tab.BatchSet(t.Context(), entries))
		for i, got := range must(s.tab.BatchGet(t.Context(), keys)) {
			require.Equal(t, entries[i].Value, got.Value)
		}
		must(s.tab.BatchDel(t.Context(), keys))
		require.Zero(t, must(s.tab.SortKeyCount(t.Context(), b("h0"))))
		require.Equal(t, []int{3, 3, 3}, []int{s.Count("MULTI_PUT"), s.Count("BATCH_GET"), s.Count("MULTI_REMOVE")})
	})
}

// Records without a hash key lie in different partitions, and one call has one TTL.
func TestBatchSetKeepsApartWhatDiffers(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		entries := []client.Entry{
			{SortKey: b("a"), TTL: time.Hour}, {SortKey: b("b"), TTL: time.Hour},
			{HashKey: b("h"), SortKey: b("a"), TTL: time.Hour}, {HashKey: b("h"), SortKey: b("b"), TTL: time.Minute},
		}
		must(s.tab.BatchSet(t.Context(), entries))
		for _, e := range entries {
			require.Equal(t, e.TTL, must(s.tab.TTL(t.Context(), e.HashKey, e.SortKey)))
		}
	})
}

func TestCancelledBatchTellsWhatBecameOfEachPart(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(fakekv.Match{RPC: "PUT"}, 0, fakekv.Action{Silence: true})
		entries, _ := entriesOf(3, 2)
		d := s.tab.BatchSetAsync(t.Context(), entries)
		synctest.Wait()
		d.Cancel()
		errs, err := d.Wait(t.Context())
		require.ErrorIs(t, err, client.ErrCanceled)
		require.NoError(t, errors.Join(errs[0], errs[2]))
		require.True(t, client.IsUnknownOutcome(errs[1]))
	})
}

func TestDelRangeCountsWhatWentBeforeAFailure(t *testing.T) {
	for rpc, failure := range map[string]fakekv.Action{"MULTI_REMOVE": {Error: "ERR_ACL_DENY"}, "SCAN": {Silence: true}} {
		simulate(t, func(t *testing.T, s *sim) {
			fill(s.Cluster, "h", 350)
			s.lackRangeDeletes()
			s.Script(fakekv.Match{RPC: rpc}, 0, failure)
			s.Script(fakekv.Match{RPC: rpc}, 1, fakekv.Action{})
			n, err := s.tab.DelRange(within(t, time.Second), b("h"), client.Range{})
			require.Error(t, err)
			require.NotErrorIs(t, err, client.ErrScannerClosed, "the caller knows of no scanner")
			require.Positive(t, n)
			require.Equal(t, 350-n, must(s.tab.SortKeyCount(t.Context(), b("h"))))
		})
	}
}

func TestBatchGetWithoutRoutingEndsOnTime(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		silent := s.Script(fakekv.Match{RPC: frame.RPCQueryConfig}, 0, fakekv.Action{Silence: true})
		_, keys := entriesOf(3, 3)
		start := time.Now()
		results, err := s.tab.BatchGet(within(t, time.Second), keys)
		require.ErrorContains(t, err, "3 of 3 failed")
		require.ErrorIs(t, results[2].Err, client.ErrTimeout)
		require.Equal(t, time.Second, time.Since(start))

		require.ErrorIs(t, errOf(s.tab.BatchGet(t.Context(), keys)), client.ErrTimeout)
		require.Equal(t, 3*time.Second, time.Since(start), "the time-out of reads")

		d := s.tab.BatchGetAsync(t.Context(), keys)
		d.Cancel()
		synctest.Wait()
		require.ErrorIs(t, errOf(d.Result()), client.ErrCanceled)

		time.AfterFunc(8*time.Second, silent.Remove)
		require.NoError(t, errOf(s.tab.BatchGet(within(t, time.Minute), keys)), "a deadline outlasts the time-out of one query")
		require.ErrorIs(t, errOf(s.tab.Client().Table("none").BatchGet(t.Context(), keys)), client.ErrTableNotFound)
	}, client.WithTimeouts(client.Timeouts{Read: 2 * time.Second}))
}

// Keys that shared a partition may no longer. A server would answer "not found" for those of others.
func TestBatchGetGroupsAgainAfterADoubling(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		entries, keys := entriesOf(100, 100)
		must(s.tab.BatchSet(t.Context(), entries))
		s.Split("temp")
		for p := range 16 {
			answer(t, s, fakekv.Match{RPC: "BATCH_GET", Table: "temp", Partition: p + 1}, func(q *rrdb.BatchGetRequest) frame.Message {
				for _, k := range q.Keys {
					assert.EqualValues(t, p, key.Hash(k.HashKey.Bytes(), nil)%16)
				}
				return nil
			})
		}
		for i, got := range must(s.tab.BatchGet(t.Context(), keys)) {
			require.Equal(t, client.GetResult{Value: entries[i].Value}, got)
		}
	})
}

func TestFailedPartitionFailsOnlyItsItems(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		entries, keys := entriesOf(60, 40)
		s.Script(fakekv.Match{Table: "temp", Partition: 1 + 3}, 0, fakekv.Action{Error: "ERR_ACL_DENY"})
		written, setErr := s.tab.BatchSet(t.Context(), entries)
		read, getErr := s.tab.BatchGet(t.Context(), keys)
		deleted, delErr := s.tab.BatchDel(t.Context(), keys)
		failed := 0
		for i, k := range keys {
			var want error
			if key.Hash(k.HashKey, nil)%8 == 3 {
				want = client.ErrDenied
				failed++
			}
			for _, err := range []error{written[i], read[i].Err, deleted[i]} {
				require.ErrorIs(t, err, want, "item %d", i)
			}
		}
		for op, err := range map[string]error{"set": setErr, "get": getErr, "del": delErr} {
			require.ErrorContains(t, err, fmt.Sprintf("batch-%s temp: %d of 60 failed", op, failed))
		}
	})
}

// Later parts are started by the goroutine that reads replies, which must not wait for room.
func TestCompoundCallsFinishWithRoomForOneCall(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		entries, keys := entriesOf(30, 30)
		must(s.tab.BatchSet(t.Context(), entries))
		s.Split("temp")
		require.NoError(t, errOf(s.tab.BatchGet(t.Context(), keys)))
		fill(s.Cluster, "h", 250)
		require.EqualValues(t, 250, must(s.tab.DelRange(t.Context(), b("h"), client.Range{})))
	}, client.WithMaxInFlight(1, 1, client.Block), client.WithCallbackWorkers(0))
}

func TestBatchesAreDividedByBytesOnlyOnRequest(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		var entries []client.Entry
		for i := range 300 {
			entries = append(entries, client.Entry{HashKey: b("h"), SortKey: fmt.Append(nil, i), Value: make([]byte, 4000)})
		}
		require.ErrorIs(t, errOf(s.tab.BatchSet(t.Context(), entries)), client.ErrTooLarge)
		must(s.open(t, client.WithMaxBatchBytes(1<<20)).BatchSet(t.Context(), entries))
		require.Equal(t, 2, s.Applied("MULTI_PUT"))
		require.EqualValues(t, 300, must(s.tab.SortKeyCount(t.Context(), b("h"))))
	})
}
