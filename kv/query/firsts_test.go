package query_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/read"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/test/seed"
)

func TestGeneratedFirstsAgreeWithModel(t *testing.T) {
	random := seed.Rand(t)
	var records []modelRecord
	for h := range 25 {
		hashKey := strings.TrimPrefix(fmt.Sprint(h), "0") // one is empty, and some are prefixes of others
		for i := range []int{3, 1, 2, 10, 200}[h%5] {
			records = append(records, modelRecord{hashKey, fmt.Sprintf("%03d/%d", i, h), random.IntN(20), nil})
		}
	}
	slices.SortFunc(records, func(a, b modelRecord) int { return strings.Compare(a.stored(), b.stored()) })
	tb := newTable(t, 2, "g")
	tb.splitAt(key.SlotCount / 4)
	tb.store(records)
	records = slices.DeleteFunc(records, func(m modelRecord) bool {
		expires := m.group%4 == 3 || m.sortKey > "195"
		if expires {
			var b engine.Batch
			b.PutHeader([]byte(m.stored()), record.Header{Expire: 50}, []byte(`{"g":0}`))
			slot, _ := kv.SlotOfKey([]byte(m.stored()))
			require.NoError(t, tb.engineOf(slot).Apply(&b))
		}
		return expires
	})
	for range 150 {
		q := query.Query{FirstPerHashKey: true, Reverse: random.IntN(2) == 0, Limit: 1 + random.IntN(12)}
		below := 20
		from, to := "", "999"
		if random.IntN(2) == 0 {
			below = 1 + random.IntN(10)
			q.Where = fmt.Sprint("g < ", below)
		}
		if random.IntN(2) == 0 {
			from, to = fmt.Sprintf("%03d", random.IntN(2)*150), fmt.Sprintf("%03d", 1+random.IntN(200))
			q.SortKeyFrom, q.SortKeyBelow = []byte(from), []byte(to)
		}
		listed := func(string) bool { return true }
		if random.IntN(4) == 0 {
			q.Where = fmt.Sprintf(`g < %d and $hash_key in ("4", "14", "1", "3")`, below)
			listed = func(hashKey string) bool { return slices.Contains([]string{"4", "14", "1", "3"}, hashKey) }
		}
		hiding := random.IntN(2) == 0
		hidden := func(sortKey string) bool { return hiding && (sortKey[2] == '0' || strings.HasSuffix(sortKey, "3")) }
		maxRead := random.IntN(2) * 40 // ends a page after every batch
		tb.adjust = func(v *read.View) {
			v.NowSec, v.MaxRead = 100, maxRead
			if hiding {
				v.Shows = func(stored []byte, _ *kv.Record) bool {
					_, _, sortKey, _ := key.DecodeStored(stored)
					return !hidden(string(sortKey))
				}
			}
		}
		inOrder, seen := slices.Clone(records), map[string]bool{}
		if q.Reverse {
			slices.Reverse(inOrder)
		}
		want := sortKeysOf(inOrder, func(m modelRecord) bool {
			matches := m.group < below && from <= m.sortKey && m.sortKey < to && listed(m.hashKey) && !hidden(m.sortKey)
			first := matches && (m.hashKey == "" || !seen[m.hashKey])
			seen[m.hashKey] = seen[m.hashKey] || matches
			return first
		})
		require.Equal(t, want, tb.pages(q, nil).keys, "%+v", q)
		q.Limit = 0
		require.Equal(t, len(want), tb.count(q), "%+v", q)
	}
}

func TestFirstsCostDoesNotGrowWithRecordsPerHashKey(t *testing.T) {
	const hashKeys = 10
	rowsRead := func(perHashKey int, q query.Query) (rows int) {
		tb := newTable(t, 1)
		tb.fill(hashKeys*perHashKey, func(i int) (string, string, string) {
			return fmt.Sprint(i % hashKeys), fmt.Sprintf("%c%04d", "amz"[i/hashKeys%3], i), "{}"
		})
		q.FirstPerHashKey = true
		require.Len(t, tb.page(q).keys, hashKeys)
		for _, sent := range tb.requests {
			reader, v := tb.shardAt(uint16(sent.Slots.From))
			answer, err := reader.Query(v, &sent)
			require.NoError(t, err)
			rows += answer.Work.Rows
		}
		return rows
	}
	prefix := []byte("m")
	for _, q := range []query.Query{{}, {Reverse: true}, {SortKeyPrefix: prefix}, {SortKeyPrefix: prefix, Reverse: true}} {
		rows := rowsRead(480, q)
		require.Less(t, rows, 250)
		require.Equal(t, rows, rowsRead(960, q))
	}
}

func TestFirstsRejectOtherOrders(t *testing.T) {
	tb := newTable(t, 1, "g")
	tb.store([]modelRecord{{"a", "1", 0, nil}, {"b", "2", 0, nil}})
	cursor := tb.page(query.Query{Scan: true, Limit: 1}).cursor
	for _, q := range []query.Query{
		{Index: "g"}, {OrderBy: []string{"g"}}, {GroupBy: []string{"g"}}, {Aggregates: []string{"sum(g)"}}, {Cursor: cursor},
	} {
		q.FirstPerHashKey = true
		require.ErrorIs(t, tb.refusal(q), query.ErrInvalid, "%+v", q)
	}
}
