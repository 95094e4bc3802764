package query_test

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/read"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
	"github.com/arionkv/arion/test/timemodel"
)

// untidyValues returns a source of timestamps, long strings with a common start, and many repetitions of both.
func untidyValues(random *rand.Rand) func() any {
	g, repeats, long := timemodel.NewGenerator(random), random.IntN(4), random.IntN(2) == 0
	common := []any{g.Value(), g.Value(), g.Value()}
	return func() any {
		switch {
		case random.IntN(4) < repeats:
			return common[random.IntN(len(common))]
		case long && random.IntN(3) == 0:
			start := []string{"2032-03-01T00:00:00Z", "x", "x\x00"}[random.IntN(3)]
			start += strings.Repeat("y", expr.KeyCut-2-len(start))
			return start + strings.Repeat("z", random.IntN(5)) + []string{"", "\x00", "a", "b"}[random.IntN(4)]
		}
		return g.Value()
	}
}

func TestGeneratedOrdersAgreeWithModel(t *testing.T) {
	skip.IfShort(t)
	random := seed.Rand(t)
	for range 12 {
		tb := newTable(t, 2, "at", "g at", "at g", "$hash_key at")
		tb.splitAt(key.SlotCount / 4)
		servers := uint16(1 + random.IntN(3))
		tb.ServerOf = func(slot uint16) string { return fmt.Sprint(slot / (key.SlotCount / 4) % servers) }
		var records []modelRecord
		next := untidyValues(random)
		for i := range 200 {
			records = append(records, modelRecord{fmt.Sprint("h", i%7), fmt.Sprintf("%03d", i), i % 3, next()})
		}
		tb.store(records)
		tb.scanForms(func() bool { return random.IntN(4) > 0 })
		byTime := modelRecord.rank
		byGroup := func(m modelRecord) string { return fmt.Sprint(m.group, m.rank()) }
		thenGroup := func(m modelRecord) string {
			return strings.ReplaceAll(m.rank(), "\x00", "\x01") + fmt.Sprint("\x00", m.group)
		}
		for _, c := range []struct {
			query.Query
			rank func(modelRecord) string
			keep func(modelRecord) bool
		}{
			{Query: query.Query{OrderBy: []string{"at"}, Index: "at"}, rank: byTime},
			{Query: query.Query{OrderBy: []string{"at"}, Scan: true}, rank: byTime},
			{Query: query.Query{OrderBy: []string{"at"}, Index: "at g"}, rank: thenGroup},
			{Query: query.Query{OrderBy: []string{"at", "g"}, Index: "at g"}, rank: thenGroup},
			{
				Query: query.Query{OrderBy: []string{"at", "g"}, Index: "at", Where: "at != '1999-01-01T00:00Z'"},
				rank:  thenGroup,
			},
			{Query: query.Query{OrderBy: []string{"g", "at"}, Index: "g at"}, rank: byGroup},
			{Query: query.Query{OrderBy: []string{"g", "at"}, Where: "g in (0, 1, 2)"}, rank: byGroup},
			{Query: query.Query{OrderBy: []string{"at"}, Where: "g in (0, 1, 2)", Index: "g at"}, rank: byTime},
			{
				Query: query.Query{OrderBy: []string{"at"}, HashKey: []byte("h1"), Index: "at"}, rank: byTime,
				keep: func(m modelRecord) bool { return m.hashKey == "h1" },
			},
			{
				Query: query.Query{OrderBy: []string{"at"}, HashKey: []byte("h1")}, rank: byTime,
				keep: func(m modelRecord) bool { return m.hashKey == "h1" },
			},
		} {
			kept := func(m modelRecord) bool { return c.keep == nil || c.keep(m) }
			want := sortKeysOf(sortedBy(records, c.rank), kept)
			if c.Limit, c.Reverse = 5+random.IntN(60), random.IntN(2) == 0; c.Reverse {
				slices.Reverse(want)
			}
			require.Equal(t, want, tb.pages(c.Query, nil).keys, "%+v", c.Query)
		}
	}
}

func TestOrderByTimeHidesRecordsAndReturnsEachOnce(t *testing.T) {
	tb := newTable(t, 2, "tags[*] at")
	var want []string
	tb.fill(120, func(i int) (string, string, string) {
		hashKey := []string{"shown", "hidden"}[i%2] + fmt.Sprint(i%10)
		if i%2 == 0 {
			want = append(want, fmt.Sprint(i))
		}
		return hashKey, fmt.Sprint(i), `{"tags":["a","b"],"at":"` + spell(i, i%3) + `"}`
	})
	tb.adjust = func(v *read.View) {
		v.Shows = func(stored []byte, _ *kv.Record) bool { return !bytes.Contains(stored, []byte("hidden")) }
	}
	q := query.Query{Where: "tags[*] in ('a', 'b')", OrderBy: []string{"at"}, Limit: 7}
	require.Equal(t, want, tb.pages(q, nil).keys)
	q.Reverse = true
	slices.Reverse(want)
	require.Equal(t, want, tb.pages(q, nil).keys)
}

func TestVeryLongStringsSortByAllTheirBytes(t *testing.T) {
	skip.IfShort(t)
	tb := newTable(t, 1, "at")
	var want []string
	for i := range 150 { // more than a shard keeps waiting
		want = append(want, fmt.Sprintf("%03d", i))
		tb.store([]modelRecord{{fmt.Sprint(i), want[i], 0, strings.Repeat("x", 70_000) + want[i]}})
	}
	for range 2 {
		for _, index := range []string{"", "at"} {
			q := query.Query{OrderBy: []string{"at"}, Index: index, Scan: true, NoValue: true, Limit: 100}
			q.Reverse = want[0] != "000"
			require.Equal(t, want, tb.pages(q, nil).keys, index)
		}
		slices.Reverse(want)
	}
}

func TestKeysKeepTheirByteOrder(t *testing.T) {
	long := strings.Repeat("k", 300)
	keys := []string{"2032-05-01T08:00:00.5Z", "2032-05-01T08:00:00Z", "2032-05-01T09:00:00+02:00"}
	keys = append(keys, long+"a", long+"b")
	tb := newTable(t, 2, "$sort_key", "$hash_key")
	for _, k := range keys {
		tb.store([]modelRecord{{k, k, 0, nil}})
	}
	for _, path := range []string{"$sort_key", "$hash_key"} {
		for _, tb.options.NoIndex = range []bool{false, true} {
			require.Equal(t, keys, tb.pages(query.Query{OrderBy: []string{path}, Scan: true, Limit: 2}, nil).keys, path)
		}
	}
}

func TestCursorKeepsTheOrderOfItsFirstPage(t *testing.T) {
	asText := []string{"2032-05-01T04:00-05:00", "2032-05-01T08:00Z", "2032-05-01T09:00+02:00"}
	asInstants := []string{asText[2], asText[1], asText[0]}
	tb := newTable(t, 2, "at")
	for _, at := range asText {
		tb.store([]modelRecord{{at, at, 0, at}})
	}
	const before, after = int32(release.Ranks - 1), int32(release.Ranks)
	for _, index := range []string{"", "at"} {
		q := query.Query{OrderBy: []string{"at"}, Index: index, Scan: true, Limit: 1}
		tb.description.Level = before
		require.Equal(t, asText, tb.pages(q, func(result) { tb.description.Level = after }).keys)
		// Another client may not have heard of the level yet.
		require.Equal(t, asInstants, tb.pages(q, func(result) { tb.description.Level = before }).keys)
	}
}

// spellings lists ways to write the ith of n times, which are a second apart unless they repeat.
var spellings = map[string]func(i, n int) string{
	"UTC":        func(i, _ int) string { return spell(i, 0) },
	"one offset": func(i, _ int) string { return spell(i, 1) },
	"four days":  func(i, n int) string { return spell(i/(n/4)*24*60*60, 0) },
	"four zones": func(i, _ int) string { return spell(i, []int{-8, 0, 1, 9}[i%4]) },
	"summer time": func(i, n int) string {
		return spell(i, 2-2*i/n)
	},
	"strays": func(i, n int) string {
		strays := map[int]string{0: "2032-03-01", 50: spell(i, -11), n / 2: "2032-03-01 noon", n - 50: spell(i, 12)}
		return cmp.Or(strays[i], spell(i, 0))
	},
}

func spell(second, zone int) string {
	at := firstMeasurement.Add(time.Duration(second) * time.Second)
	return at.In(time.FixedZone("", zone*60*60)).Format(time.RFC3339)
}

func TestPagingByTimeReadsAboutWhatItReturns(t *testing.T) {
	skip.IfShort(t)
	for name, spelling := range spellings {
		for _, n := range []int{5_000, 50_000} {
			tb := newTable(t, 4, "at")
			tb.ServerOf = func(uint16) string { return "only" }
			tb.fill(n, func(i int) (string, string, string) {
				return fmt.Sprint("d", i), fmt.Sprint(i), `{"at":"` + spelling(i, n) + `"}`
			})
			tb.scanForms(always)
			for _, order := range []string{"at", "at desc"} {
				q := query.Query{Where: `at >= "2032-02-29T00:00:00Z"`, OrderBy: []string{order}, Limit: 100}
				tb.page(q) // the client learns the shards
				tb.rowsRead = 0
				first, firstKeys := tb.page(q), tb.rowsRead
				q.Limit, tb.rowsRead = 2000, 0
				all := tb.pages(q, nil)
				t.Logf("%s, %d, %s: examined %d and %d; read %d and %d keys",
					name, n, order, first.examined, all.examined, firstKeys, tb.rowsRead)
				require.Len(t, all.keys, n)
				require.LessOrEqual(t, first.examined, 110)
				require.LessOrEqual(t, all.examined, n+n/10)
				// Each zone has its own iterators, which pass over the keys of the other zones.
				require.LessOrEqual(t, firstKeys, 1000)
				require.LessOrEqual(t, tb.rowsRead, 4*n)
			}
		}
	}
}

func TestOrderSeeksPastExcludedEqualTimes(t *testing.T) {
	tb := newTable(t, 1, "at")
	tb.fill(2000, func(i int) (string, string, string) {
		return fmt.Sprint("d", i), fmt.Sprint(i), `{"at":"` + spellings["four days"](i, 2000) + `"}`
	})
	tb.scanForms(always)
	for operator, order := range map[string]string{">": "at", "<": "at desc"} {
		where := "at " + operator + " '2032-03-02T00:00Z'"
		page := tb.page(query.Query{Where: where, OrderBy: []string{order}, Limit: 10})
		require.Len(t, page.keys, 10)
		require.Less(t, page.examined, 40, order)
	}
}

func TestOrderByComputedTerm(t *testing.T) {
	tb := newTable(t, 2, "g")
	tb.store([]modelRecord{{"a", "12", 3, 4}, {"b", "10", 5, 2}, {"c", "missing", 9, "x"}, {"d", "14", 2, 7}})
	q := query.Query{OrderBy: []string{"g * at desc"}, Scan: true, Limit: 1}
	require.Equal(t, []string{"14", "12", "10", "missing"}, tb.pages(q, nil).keys)
}

func TestTimestampsOfGoAndJavaInOrders(t *testing.T) {
	asText := []string{"2032-05-01 09:00:00 +0200 CEST", "2032-05-01 12:00:00 +0900 JST", "2032-05-01T05:00:00Z",
		"2032-05-01T06:00+02:00[Europe/Berlin]", "2032-05-01T06:30:00Z"}
	tb := newTable(t, 2, "at")
	for _, at := range asText {
		tb.store([]modelRecord{{at, at, 0, at}})
	}
	for _, known := range []bool{false, true} {
		tb.scanForms(func() bool { return known })
		q := query.Query{Where: "at > '2032-04-01T00:00Z'", OrderBy: []string{"at"}, Limit: 1}
		tb.description.Level = release.Times.Level()
		require.Equal(t, asText, tb.pages(q, nil).keys)
		tb.description.Level = release.Ranks.Level()
		require.Equal(t, []string{asText[1], asText[3], asText[2], asText[4], asText[0]}, tb.pages(q, nil).keys)
	}
}

func TestIndexIsReadableDuringItsRevision(t *testing.T) {
	tb := newTable(t, 1, "g time(at)")
	tb.indexes.All[0].Revised, tb.indexes.All[0].RevisedTo = false, []byte{0x80}
	tb.storeIndexes()
	var records []modelRecord
	for i := range 20 {
		records = append(records, modelRecord{fmt.Sprint(i), fmt.Sprint(i), 0, "never"})
	}
	tb.store(records)
	require.Len(t, tb.pages(query.Query{Where: "g = 0", Limit: 7}, nil).keys, len(records))
	stale, err := tb.run(query.Query{Index: "g time(at)"}).Stale(t.Context())
	require.NoError(t, err)
	require.Zero(t, stale)
	require.NoError(t, tb.run(query.Query{Index: "g time(at)"}).Missing(t.Context(), func(r query.Record) bool {
		t.Errorf("record %s is reported as missing", r.SortKey)
		return true
	}))
}

func TestStrayValueWidensNoRange(t *testing.T) {
	tb := newTable(t, 1, "at")
	tb.measure(3000, time.RFC3339)
	tb.store([]modelRecord{{"h", "date", 0, "2032-03-01"}, {"h", "west", 0, "2032-02-29T19:00:00-11:00"}})
	tb.scanForms(always)
	r := tb.run(query.Query{Where: `at >= "2032-03-01T05:59:00Z" and at < "2032-03-01T06:01:00Z"`})
	n, err := r.Count(t.Context())
	require.NoError(t, err)
	require.EqualValues(t, 13, n)
	require.LessOrEqual(t, r.Examined, int64(15))
}

// BenchmarkOrders reads a page of 1,000 records in the order of an index.
func BenchmarkOrders(b *testing.B) {
	for name, value := range map[string]func(i int) string{
		"numbers": func(i int) string { return fmt.Sprint(i) },
		"strings": func(i int) string { return fmt.Sprintf(`"%x"`, uint32(i)*2654435761) },
		"times":   func(i int) string { return `"` + spell(i, 0) + `"` },
	} {
		tb := newTable(b, 4, "at")
		tb.ServerOf = func(slot uint16) string { return fmt.Sprint(slot / (key.SlotCount / 4) % 3) }
		tb.fill(20_000, func(i int) (string, string, string) {
			return fmt.Sprint("d", i), "", `{"at":` + value(i) + "}"
		})
		tb.scanForms(always)
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				tb.page(query.Query{Index: "at", OrderBy: []string{"at desc"}, Limit: 1000})
			}
		})
	}
}
