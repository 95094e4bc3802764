package client_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/test/skip"
)

// putCarts stores n records with one value, under the hash keys "0", "1" and so on.
func (s *sim) putCarts(n int, value string) {
	for i := range n {
		s.Put("temp", b(fmt.Sprint(i)), b("cart"), b(value))
	}
}

func TestDeleteWhereSparesRecordsThatStopMatching(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.putCarts(300, `{"status":"abandoned"}`)
		q := client.Query{Where: "status = ?", Args: []any{"abandoned"}, Scan: true}
		dry := must(s.tab.DeleteWhere(t.Context(), q, client.BulkOptions{DryRun: true}))
		require.Equal(t, client.BulkResult{Matched: 300}, dry)

		pay := func(client.BulkResult) error {
			_, err := s.tab.UpdateWhere(t.Context(), q, client.Update{Set: `status = "paid"`}, client.BulkOptions{})
			return err
		}
		r := must(s.tab.DeleteWhereAsync(t.Context(), q, client.BulkOptions{Batch: 256, Progress: pay}).Wait(t.Context()))
		require.Equal(t, client.BulkResult{Matched: 300, Changed: 256, Skipped: 44}, r)
		require.Equal(t, 44, s.Len("temp"))

		four := client.Query{Where: "exists($value)", Scan: true, Limit: 4}
		r = must(s.tab.DeleteWhere(t.Context(), four, client.BulkOptions{}))
		require.EqualValues(t, 4, r.Changed)
		require.Equal(t, 40, s.Len("temp"))
	})
}

func TestUpdateWhereMovesEachRecordOnceWithinItsIndex(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.putCarts(1100, `{"n":0}`)
		index := admin.Index{Name: "by_n", Paths: []string{"n"}}
		require.NoError(t, admin.New(s.tab.Client()).CreateIndex(t.Context(), "temp", index))
		q := client.Query{Where: "n >= 0"}
		r := must(s.tab.UpdateWhere(t.Context(), q, client.Update{Set: "n += 1"}, client.BulkOptions{}))
		require.Equal(t, client.BulkResult{Matched: 1100, Changed: 1100, Index: "by_n"}, r)
		require.EqualValues(t, 1100, must(s.tab.QueryCount(t.Context(), client.Query{Where: "n = 1"})))
	})
}

// HTTP pauses a change after each request's time.
func TestPausedUpdateGoesOnWithTheOtherRecords(t *testing.T) {
	skip.IfShort(t)
	simulate(t, func(t *testing.T, s *sim) {
		index := admin.Index{Name: "by_n", Paths: []string{"n"}}
		require.NoError(t, admin.New(s.tab.Client()).CreateIndex(t.Context(), "temp", index))
		for _, filter := range []string{"n >= 0", "exists($value)"} {
			s.putCarts(1100, `{"n":0}`)
			var written sync.Map
			write := func(_ context.Context, txn *kv.Txn, _ *kv.WriteID) (query.Outcome, error) {
				time.Sleep(time.Second)
				s.Put("temp", txn.HashKey, b("cart"), b(`{"n":1}`))
				if _, ok := written.LoadOrStore(string(txn.HashKey), true); ok {
					return query.Failed, errors.New("written twice")
				}
				return query.Changed, nil
			}
			change := query.Change{Update: must(expr.ParseUpdate("n += 1")), Write: write, Timeout: time.Second}
			q := client.Query{Where: filter, Scan: true}
			tally := must(change.Run(t.Context(), s.tab.QueryTableForTest(), q))
			require.NotEmpty(t, tally.Cursor)
			changed := tally.Changed
			for tally.Cursor != "" {
				q.Cursor = tally.Cursor
				tally = must(change.Run(t.Context(), s.tab.QueryTableForTest(), q))
				changed += tally.Changed
			}
			require.EqualValues(t, 1100, changed)
		}
	})
}

func TestThrottledUpdatePausesInTime(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		index := admin.Index{Name: "by_n", Paths: []string{"n"}}
		require.NoError(t, admin.New(s.tab.Client()).CreateIndex(t.Context(), "temp", index))
		s.putCarts(300, `{"n":0}`)
		throttle := time.NewTicker(time.Second / 5)
		defer throttle.Stop()
		write := func(context.Context, *kv.Txn, *kv.WriteID) (query.Outcome, error) {
			<-throttle.C
			return query.Changed, nil
		}
		change := query.Change{Update: must(expr.ParseUpdate("n += 1")), Write: write, Timeout: 5 * time.Second}
		for _, filter := range []string{"n >= 0", "exists($value)"} {
			began := time.Now()
			tally := must(change.Run(t.Context(), s.tab.QueryTableForTest(), client.Query{Where: filter, Scan: true}))
			require.Less(t, time.Since(began), 3*change.Timeout, filter)
			require.NotEmpty(t, tally.Cursor, filter)
		}
	})
}

func TestUpdateWhereSaysWhichPartItDid(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.putCarts(300, `{"n":0}`)
		q, u := client.Query{Where: "exists(n)", Scan: true}, client.Update{Set: "n += 1"}
		enough := errors.New("enough")
		stop := func(client.BulkResult) error { return enough }
		r, err := s.tab.UpdateWhere(t.Context(), q, u, client.BulkOptions{Batch: 256, Progress: stop})
		require.Equal(t, enough, err)
		require.EqualValues(t, 256, r.Changed)

		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		r, err = s.tab.UpdateWhere(ctx, q, u, client.BulkOptions{Batch: 256, Progress: func(client.BulkResult) error {
			cancel()
			return nil
		}})
		require.ErrorIs(t, err, client.ErrCanceled)
		require.Equal(t, client.BulkResult{Matched: 256, Changed: 256, Resume: r.Resume}, r)

		s.Put("temp", b("7"), b("cart"), b(`{"n":"seven"}`))
		r, err = s.tab.UpdateWhere(t.Context(), q, u, client.BulkOptions{})
		require.ErrorIs(t, err, client.ErrInvalidArgument)
		require.ErrorContains(t, err, `1 of 300 failed, first: record "7" "cart"`)
		require.Equal(t, client.BulkResult{Matched: 300, Changed: 299, Failed: 1, Resume: r.Resume}, r)
		rest := q
		rest.Cursor = r.Resume
		r = must(s.tab.UpdateWhere(t.Context(), rest, client.Update{Set: "n = 7"}, client.BulkOptions{}))
		require.Equal(t, client.BulkResult{Matched: 1, Changed: 1}, r, "only the failed record is left")

		s.putCarts(5000, `{"n":0}`)
		full := s.refuse(frame.RPCArionTxn, 0, code.DiskInsufficient)
		r, err = s.tab.UpdateWhere(t.Context(), q, u, client.BulkOptions{})
		require.ErrorIs(t, err, client.ErrDiskFull)
		require.Equal(t, r.Matched, r.Failed)
		require.LessOrEqual(t, r.Failed, int64(1000), "only the page that was being written")
		full.Remove()

		s.refuse(frame.RPCArionTxn, 0, code.Timeout)
		r, err = s.tab.UpdateWhere(t.Context(), q, u, client.BulkOptions{})
		require.True(t, client.IsUnknownOutcome(err), "%v", err)
		require.Equal(t, r.Matched, r.Unknown)
	})
}

func TestProgressCannotMakeAHalfDoneChangeRetryable(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.putCarts(20, `{"n":0,"text":"a"}`)
		ctx, timeout := t.Context(), errOf(s.tab.Get(within(t, 0), b("h"), nil))
		q, u := client.Query{Where: "exists(n)", Scan: true}, client.Update{Set: "n += 1"}
		limited := client.Query{Where: "exists(n)", Scan: true, Limit: 4}
		for _, stop := range []error{timeout, fmt.Errorf("read the rate: %w", timeout)} {
			require.True(t, client.IsRetryable(stop))
			o := client.BulkOptions{Batch: 2, Progress: func(client.BulkResult) error { return stop }}
			panics := client.BulkOptions{Batch: 2, Progress: func(client.BulkResult) error { panic(stop) }}
			for _, err := range []error{
				errOf(s.tab.UpdateWhere(ctx, q, u, o)),
				errOf(s.tab.UpdateWhereAsync(ctx, q, u, o).Wait(ctx)),
				errOf(s.tab.UpdateWhereAsync(ctx, q, u, panics).Wait(ctx)),
				errOf(s.tab.DeleteWhere(ctx, limited, o)),
			} {
				require.ErrorIs(t, err, stop)
				require.False(t, client.IsRetryable(err), "%v", err)
			}
			require.Same(t, stop, errOf(s.tab.DeleteWhere(ctx, q, o)), "a second run deletes only the rest")
			invalid := client.Update{Set: "text += 1"}
			require.Same(t, stop, errOf(s.tab.UpdateWhere(ctx, q, invalid, o)), "no record has changed")
		}

		cancelled := client.BulkOptions{Batch: 2, Progress: func(client.BulkResult) error {
			time.Sleep(2 * time.Second)
			return fmt.Errorf("read the rate: %w", &client.Error{Kind: client.ErrCanceled})
		}}
		err := errOf(s.tab.UpdateWhereAsync(ctx, q, u, cancelled).AddTimeout(time.Second).Wait(ctx))
		require.ErrorIs(t, err, client.ErrTimeout)
		require.False(t, client.IsRetryable(err))
	})
}

func TestChangesByFilterRefuseWhatTheyWouldIgnore(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.putCarts(1, `{"n":0}`)
		ctx, keys := t.Context(), []client.Key{{HashKey: b("0"), SortKey: b("cart")}}
		var o client.BulkOptions
		for cause, err := range map[string]error{
			"needs a filter": errOf(s.tab.DeleteWhere(ctx, client.Query{Scan: true}, o)),
			"negative":       errOf(s.tab.DeleteWhere(ctx, client.Query{Where: "n = 0", Scan: true, Limit: -1}, o)),
			"return fields":  errOf(s.tab.DeleteWhere(ctx, client.Query{Where: "n = 0", Fields: []string{"n"}}, o)),
			"only Set": errOf(s.tab.UpdateWhere(ctx, client.Query{Where: "n = 0"}, client.Update{If: "a = 1"},
				o)),
			"no checks":                errOf(s.tab.BatchDelIf(ctx, keys)),
			"must not have a sort key": errOf(s.tab.BatchDelIf(ctx, keys, client.HasValue(b("other"), nil))),
			"unsupported check type":   errOf(s.tab.BatchDelIf(ctx, keys, client.IsAtLeast(nil, 1))),
		} {
			require.ErrorIs(t, err, client.ErrInvalidArgument, cause)
			require.ErrorContains(t, err, cause)
		}
		require.Equal(t, 1, s.Len("temp"))
	})
}

func TestBatchDelIfWithAndWithoutTransactions(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for range 2 {
			keys := []client.Key{{HashKey: b("absent")}}
			for _, hashKey := range []string{"", "h"} {
				for _, value := range []string{"old junk", "new junk", "old gold"} {
					s.Put("temp", b(hashKey), b(value), b(value))
					keys = append(keys, client.Key{HashKey: b(hashKey), SortKey: b(value)})
				}
			}
			junk := client.Check{Type: client.ValueHasPostfix, Operand: b("junk")}
			r := must(s.tab.BatchDelIf(t.Context(), keys, client.Matches(nil, `begins_with($value, "old")`), junk))
			require.Equal(t, client.BulkResult{Matched: 7, Changed: 2, Skipped: 5}, r)
			require.Equal(t, 4, s.Len("temp"))
			require.False(t, must(s.tab.Exist(t.Context(), nil, b("old junk"))))
			s.refuse(frame.RPCArionTxn, 0, code.HandlerNotFound)
		}
	})
}
