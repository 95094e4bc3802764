package query_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/read"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

type memorySpool struct{ bytes.Buffer }

func (s *memorySpool) Reader() *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(s.Bytes()), 0, int64(s.Len()))
}

// throughExternalSort reads all pages of q, or as many as the external sort's limit allows.
func (tb *table) throughExternalSort(q query.Query, b *query.ExternalSort) (all result) {
	tb.options.ExternalSort = b
	defer func() { tb.options.ExternalSort = nil }()
	for more := true; more; more = q.Cursor != "" && len(all.keys) != b.Limit {
		if b.Limit > 0 {
			q.Limit = min(q.Limit, b.Limit-len(all.keys))
		}
		p := tb.page(q)
		all = result{append(all.keys, p.keys...), p.cursor, p.index, all.examined + p.examined}
		q.Cursor = p.cursor
	}
	return all
}

func TestExternalSortGivesTheSameRecordsAndCursorsAsPasses(t *testing.T) {
	skip.IfShort(t)
	r, spilled := seed.Rand(t), 0
	tb := newTable(t, 2, "s n", "n", "tags[*] n")
	tb.fill(150, func(i int) (string, string, string) {
		return fmt.Sprint("h", r.IntN(9)), fmt.Sprint(i), randomDocument(r)
	})
	for range 100 {
		q := randomQuery(r)
		if len(q.OrderBy) == 0 {
			q.OrderBy = []string{"s"}
		}
		q.NoValue = r.IntN(4) == 0
		tb.undoSplits()
		tb.options.MaxBytes, tb.adjust = 0, nil
		want := tb.pages(q, nil).keys

		tb.splitAt(r.Uint32N(key.SlotCount))
		tb.options.MaxBytes = pick(r, 0, 2000, 1)
		maxRead := pick(r, 0, 200)
		tb.adjust = func(v *read.View) { v.MaxRead = maxRead }
		spool := new(memorySpool)
		b := &query.ExternalSort{Spool: spool, Limit: pick(r, 0, 0, 1+r.IntN(150)), Memory: pick(r, 0, 1, 3000)}
		q.Limit = pick(r, 1, 7, 1000)
		got := tb.throughExternalSort(q, b)
		if got.cursor != "" {
			require.Len(t, got.keys, b.Limit, "%+v", q)
			q.Cursor, q.Limit = got.cursor, 1000
			tb.options.MaxBytes = 0
			got.keys = append(got.keys, tb.pages(q, nil).keys...)
		}
		require.Equal(t, want, got.keys, "%+v", q)
		spilled += min(spool.Len(), 1)
	}
	require.Greater(t, spilled, 10)
}

func numberedTable(t *testing.T, n int) (tb *table, descending []string) {
	tb = newTable(t, 1)
	tb.fill(n, func(i int) (string, string, string) {
		descending = append(descending, fmt.Sprint(n-1-i))
		return fmt.Sprint("h", i%500), fmt.Sprint(i), fmt.Sprintf(`{"n":%d}`, i)
	})
	return tb, descending
}

func TestExternalSortReadsEachRecordOnce(t *testing.T) {
	tb, want := numberedTable(t, 3000)
	tb.options.MaxBytes = 500 // enough replies for two levels of stored runs
	q := query.Query{Scan: true, OrderBy: []string{"n desc"}, Limit: 100}
	got := tb.throughExternalSort(q, &query.ExternalSort{Spool: new(memorySpool), Memory: 1})
	require.Equal(t, want, got.keys)
	require.Equal(t, len(want), got.examined)
}

func TestExternalSortLosesNoRowOfAReplyThatExceedsTheServersList(t *testing.T) {
	tb, want := numberedTable(t, 2*query.MaxSorted+500)
	q := query.Query{Scan: true, OrderBy: []string{"n desc"}, NoValue: true, Limit: query.MaxSorted}
	got := tb.throughExternalSort(q, &query.ExternalSort{Spool: new(memorySpool)})
	require.Equal(t, want, got.keys)
	require.Greater(t, got.examined, len(want), "the first reply must have been discarded")
}

func TestExternalSortStoresLittleMoreThanItsLimit(t *testing.T) {
	tb, want := numberedTable(t, 5000)
	tb.options.MaxBytes = 2000
	q := query.Query{Scan: true, OrderBy: []string{"n desc"}, Limit: 100}
	var all, some memorySpool
	tb.throughExternalSort(q, &query.ExternalSort{Spool: &all, Memory: 1})
	require.Equal(t, want[:100], tb.throughExternalSort(q, &query.ExternalSort{Spool: &some, Limit: 100}).keys)
	require.Less(t, some.Len(), all.Len()/4)
}

func TestExternalSortIsUsedForTimesOnlyIfSomeShardSortsAllMatches(t *testing.T) {
	tb := newTable(t, 2, "at")
	tb.ServerOf = func(slot uint16) string { return fmt.Sprint(slot / (key.SlotCount / 2)) }
	tb.measure(2000, time.RFC3339)
	tb.scanForms(always)
	q := query.Query{Where: `at >= "2032-03-01T00:00Z"`, OrderBy: []string{"at"}, Limit: 100}
	require.Less(t, tb.throughExternalSort(q, &query.ExternalSort{Spool: new(memorySpool), Limit: 100}).examined, 500)

	tb.store([]modelRecord{{"h", "late", 0, "2032-03-01T10:00:00+02:00"}})
	tb.scanForms(always)
	want := tb.pages(q, nil)
	for range 2 { // each shard replies first once
		got := tb.throughExternalSort(q, &query.ExternalSort{Spool: new(memorySpool)})
		require.Equal(t, want.keys, got.keys)
		require.Less(t, got.examined, 3*len(want.keys))
	}
}

type fullSpool struct{ memorySpool }

var errFull = errors.New("no space left")

func (*fullSpool) Write([]byte) (int, error) { return 0, errFull }

func TestExternalSortReportsAFullSpool(t *testing.T) {
	tb, _ := numberedTable(t, 10)
	tb.options.ExternalSort = &query.ExternalSort{Spool: new(fullSpool), Memory: 1}
	_, _, err := tb.run(query.Query{Scan: true, OrderBy: []string{"n"}}).Page(t.Context())
	require.ErrorIs(t, err, errFull)
	require.ErrorIs(t, err, query.ErrSpool)
	require.NotErrorIs(t, err, query.ErrTooLarge)
}
