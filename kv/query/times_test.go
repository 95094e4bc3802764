package query_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/read"
	"github.com/arionkv/arion/replica/timeforms"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
	"github.com/arionkv/arion/test/timemodel"
)

type trackedForms struct{ *timeforms.Tracker }

func (f trackedForms) TimeForms(x *fieldindex.Index) *timeforms.Index { return f.Of(x.ID()) }

// scanForms lets a shard know the forms that its indexes have now, whenever known returns true.
func (tb *table) scanForms(known func() bool) {
	trackers := map[read.Source]*timeforms.Tracker{}
	for _, e := range tb.engines {
		trackers[e] = new(timeforms.Tracker)
		for _, x := range tb.declared {
			require.True(tb.t, trackers[e].Of(x.ID()).BeginScan())
			require.NoError(tb.t, trackers[e].Of(x.ID()).Scan(e, x.Fields, func() bool { return false }))
		}
	}
	tb.adjust = func(v *read.View) {
		if known() {
			v.TimeForms = trackedForms{trackers[v.Engine]}
		}
	}
}

func always() bool { return true }

// modelRecord is a record whose sort key is its number.
type modelRecord struct {
	hashKey, sortKey string
	group            int
	at               any
}

func (m modelRecord) stored() string {
	return string(key.AppendStored(nil, []byte(m.hashKey), []byte(m.sortKey)))
}

func (tb *table) store(records []modelRecord) {
	tb.fill(len(records), func(i int) (string, string, string) {
		m := records[i]
		value, err := json.Marshal(map[string]any{"at": m.at, "g": m.group, "all": []any{m.at, m.at}})
		require.NoError(tb.t, err)
		return m.hashKey, m.sortKey, string(value)
	})
}

func sortKeysOf(records []modelRecord, keep func(modelRecord) bool) (keys []string) {
	for _, m := range records {
		if keep(m) {
			keys = append(keys, m.sortKey)
		}
	}
	return keys
}

// time returns the result of time(at), or "" if that is missing.
func (m modelRecord) time() string {
	canonical, _ := timemodel.Bucket(m.at, "")
	return canonical
}

// rank returns the text by which a value sorts.
func (m modelRecord) rank() string {
	text, isText := m.at.(string)
	_, isTimestamp := timemodel.Parse(text)
	switch {
	case m.at == nil:
		return ""
	case !isText:
		return "number"
	case isTimestamp:
		text = m.time()
	}
	return "text " + text
}

func sortedBy(records []modelRecord, rank func(modelRecord) string) []modelRecord {
	return slices.SortedFunc(slices.Values(records), func(a, b modelRecord) int {
		return cmp.Or(strings.Compare(rank(a), rank(b)), strings.Compare(a.stored(), b.stored()))
	})
}

func generateRecords(g *timemodel.Generator, n int) (records []modelRecord) {
	for i := range n {
		records = append(records, modelRecord{fmt.Sprint("h", i%5), fmt.Sprintf("%03d", i), i % 3, g.Value()})
	}
	return records
}

func TestGeneratedTimeQueriesAgreeWithModel(t *testing.T) {
	skip.IfShort(t)
	random := seed.Rand(t)
	for range 16 {
		g := timemodel.NewGenerator(random)
		tb := newTable(t, 2, "at", "g at", "$hash_key at", "all[*]", "time(at)")
		tb.splitAt(key.SlotCount / 4)
		servers := uint16(1 + random.IntN(3))
		tb.ServerOf = func(slot uint16) string { return fmt.Sprint(slot / (key.SlotCount / 4) % servers) }
		records := generateRecords(g, 60)
		tb.store(records)
		records = sortedBy(records, modelRecord.rank)
		tb.scanForms(func() bool { return random.IntN(5) > 0 }) // replicas and pages differ in what they know
		for range 8 {
			test := g.Test()
			want := sortKeysOf(records, func(m modelRecord) bool { return test.Holds(m.at, timemodel.Current) })
			for _, q := range []query.Query{
				{Where: test.Text("at"), Scan: true}, {Where: test.Text("at"), Index: "at"},
				{Where: "g in (0, 1, 2) and (" + test.Text("at") + ")", Index: "g at"},
			} {
				q.Limit, q.Reverse = 3+random.IntN(30), random.IntN(2) == 0
				require.ElementsMatch(t, want, tb.pages(q, nil).keys, "%+v", q)
				q.Limit = 0
				require.Equal(t, len(want), tb.count(q), "%+v", q)
			}
			if comparesTime(test) && random.IntN(2) == 0 {
				tb.description.Level = release.Times.Level()
			}
			checkTimeOrders(tb, records, test, 2+random.IntN(20))
			tb.description.Level = release.Latest
			one := g.Comparison()
			want = sortKeysOf(records, func(m modelRecord) bool { return one.Holds(m.at, timemodel.Current) })
			require.ElementsMatch(t, want, tb.pages(query.Query{Where: one.Text("all[*]"), Limit: 9}, nil).keys, one)
		}
		checkTimeFunction(tb, sortedBy(records, modelRecord.time), g.Comparison().Constants[0])
	}
}

func comparesTime(test timemodel.Test) bool {
	return slices.ContainsFunc(test.Parts, comparesTime) || slices.ContainsFunc(test.Constants, func(c string) bool {
		_, isTimestamp := timemodel.Parse(c)
		return isTimestamp
	})
}

func checkTimeOrders(tb *table, records []modelRecord, test timemodel.Test, limit int) {
	for prefix, keep := range map[string]func(modelRecord) bool{
		"":                      func(modelRecord) bool { return true },
		"g in (0, 2) and ":      func(m modelRecord) bool { return m.group != 1 },
		"$hash_key = 'h1' and ": func(m modelRecord) bool { return m.hashKey == "h1" },
	} {
		want := sortKeysOf(records, func(m modelRecord) bool { return keep(m) && test.Holds(m.at, timemodel.Current) })
		q := query.Query{Where: prefix + "(" + test.Text("at") + ")", OrderBy: []string{"at"}, Limit: limit, Scan: true}
		require.Equal(tb.t, want, tb.pages(q, nil).keys, "%+v", q)
		slices.Reverse(want)
		q.OrderBy = []string{"at desc"}
		require.Equal(tb.t, want, tb.pages(q, nil).keys, "%+v", q)
	}
}

func checkTimeFunction(tb *table, records []modelRecord, bound string) {
	least, isTime := timemodel.Bucket(bound, "")
	if !isTime || bound == "never" { // the filter does not accept that word as a bound
		return
	}
	want := sortKeysOf(records, func(m modelRecord) bool { return m.time() >= least })
	for _, order := range []string{"time(at)", "at"} {
		q := query.Query{Where: "time(at) >= ?", Args: []any{bound}, OrderBy: []string{order}, Limit: 7}
		require.Equal(tb.t, want, tb.pages(q, nil).keys, bound)
		require.Equal(tb.t, "time(at)", tb.page(q).index)
	}
}

func TestGeneratedTimeBucketsAgreeWithModel(t *testing.T) {
	random := seed.Rand(t)
	records := generateRecords(timemodel.NewGenerator(random), 200)
	for i := range records {
		records[i].hashKey, records[i].sortKey = fmt.Sprint(i), fmt.Sprint(records[i].at)
	}
	tb := newTable(t, 2)
	tb.store(records)
	for _, unit := range []string{"second", "minute", "hour", "day", "week", "month", "quarter", "year"} {
		counts := map[string]int{}
		for _, m := range records {
			bucket, _ := timemodel.Bucket(m.at, unit)
			counts[bucket]++
		}
		var want []string
		for _, bucket := range slices.Sorted(maps.Keys(counts)) {
			want = append(want, fmt.Sprint(cmp.Or(bucket, "null"), " ", counts[bucket]))
		}
		for _, path := range []string{"at", "$sort_key"} {
			by := []string{fmt.Sprintf("time(%s, %q)", path, unit)}
			var got []string
			for _, g := range tb.groups(query.Query{Scan: true, GroupBy: by, OrderBy: by, Aggregates: []string{"count(*)"}}) {
				got = append(got, strings.Trim(string(g.Keys[0]), `"`)+" "+string(g.Values[0]))
			}
			require.Equal(t, want, got, by)
		}
	}
}

var firstMeasurement = time.Date(2032, 3, 1, 0, 0, 0, 0, time.UTC)

// measure stores n records, which are 10 seconds apart.
func (tb *table) measure(n int, layout string) {
	tb.fill(n, func(i int) (string, string, string) {
		at := firstMeasurement.Add(time.Duration(i) * 10 * time.Second).Format(layout)
		return fmt.Sprint("d", i%50), fmt.Sprint(i), `{"at":"` + at + `"}`
	})
}

// boundedQueries returns the same queries with timestamps as bounds, and with prefixes that are compared as text.
func boundedQueries(separator string) (timed, text []query.Query) {
	for _, order := range [][]string{nil, {"at"}, {"at desc"}} {
		q := query.Query{Where: "at >= ? and at < ?", OrderBy: order, Limit: 100}
		q.Args = []any{"2032-03-01T03:00:00+02:00", "2032-03-01T04:00Z"}
		timed = append(timed, q)
		q.Args = []any{"2032-03-01" + separator + "01", "2032-03-01" + separator + "04"}
		text = append(text, q)
	}
	return timed, text
}

func TestCleanIndexExaminesAsFewRowsAsTextBounds(t *testing.T) {
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05.000-07:00", time.DateTime} {
		tb := newTable(t, 1, "at")
		tb.measure(2000, layout)
		tb.scanForms(always)
		timed, text := boundedQueries(layout[10:11])
		for i := range timed {
			got, want := tb.pages(timed[i], nil), tb.pages(text[i], nil)
			require.Len(t, want.keys, 3*360)
			require.Equal(t, want.keys, got.keys)
			require.GreaterOrEqual(t, float64(want.examined), 0.9*float64(got.examined), "%+v", timed[i])
		}
	}
}

func TestOrderByTimeAsksEachServerForItsShare(t *testing.T) {
	tb := newTable(t, 4, "at")
	tb.ServerOf = func(slot uint16) string { return fmt.Sprint(slot / (key.SlotCount / 4)) }
	tb.fill(4000, func(i int) (string, string, string) {
		at := firstMeasurement.Add(time.Duration(i) * 700 * time.Millisecond).Format("2006-01-02T15:04:05.000Z")
		return fmt.Sprint("d", i), fmt.Sprint(i), `{"at":"` + at + `"}`
	})
	tb.scanForms(always)
	for _, order := range []string{"at", "at desc"} {
		text := query.Query{Where: `at >= "2032"`, OrderBy: []string{order}, Limit: 500}
		timed := text
		timed.Where = `at >= "2032-03-01T00:00Z"`
		want, got := tb.pages(text, nil), tb.pages(timed, nil)
		require.Len(t, want.keys, 4000)
		require.Equal(t, want.keys, got.keys)
		require.GreaterOrEqual(t, float64(want.examined), 0.9*float64(got.examined), order)
	}
}

func TestLongOrderUnderTimeBound(t *testing.T) {
	for _, level := range []int32{release.Times.Level(), release.Latest} {
		tb := newTable(t, 1, "at")
		tb.description.Level = level
		tb.options.MaxBytes = 2000
		tb.measure(300, time.RFC3339)
		q := query.Query{Where: `at >= "2032-03-01T00:00Z"`, OrderBy: []string{"at"}}
		require.NoError(t, tb.refusal(q), "the shard has yet to scan its index")
		tb.store([]modelRecord{{"h", "open", 0, "never"}, {"h", "late", 0, "2032-03-01T10:00:00+02:00"}})
		tb.scanForms(always)
		require.NoError(t, tb.refusal(q))
		q.OrderBy = []string{"at", "g"}
		require.NoError(t, tb.refusal(q))
		q.OrderBy = []string{"g", "at"}
		require.ErrorIs(t, tb.refusal(q), query.ErrTooLarge)
	}
}

func TestOtherStringsKeepTheirOrderUnderATimeBound(t *testing.T) {
	for _, values := range [][]string{
		{"2032-04", "2032-05", "2032-05-01", "2032-05-01T09:00+02:00", "2032-05-01T08:00Z", "2032-06", "later", "never"},
		{"2032-05-01 08:00:00", "2032-05-01 09:00:00", "later", "n", "ne", "never", "not yet", "some day"},
	} {
		tb := newTable(t, 2, "at")
		var records []modelRecord
		for i, at := range values {
			records = append(records, modelRecord{fmt.Sprint("h", -i), at, 0, at})
		}
		tb.store(records)
		tb.scanForms(always)
		q := query.Query{Where: `at > "2032-03-01T00:00Z" or at > "a"`, OrderBy: []string{"at"}, Limit: 1}
		require.Equal(t, values, tb.pages(q, nil).keys)
		q.Reverse = true
		slices.Reverse(values)
		require.Equal(t, values, tb.pages(q, nil).keys)
	}
}

func TestOrderFollowsInstantsUnderAnyComparisonWithATimestamp(t *testing.T) {
	values := []string{"2032-05-01T09:00+02:00", "2032-05-01T08:00Z", "2032-05-01T04:00-05:00", "never"}
	tb := newTable(t, 2, "at", "g at")
	for _, at := range values {
		tb.store([]modelRecord{{at, at, 0, at}})
	}
	tb.scanForms(always)
	for _, where := range []string{"at != ?", "not (at < ?)", "not (at in (?))", "g = 0 or at = ?", "g = 0 and at != ?"} {
		for _, index := range []string{"", "at", "g at"} {
			q := query.Query{Where: where, Args: []any{firstMeasurement}, OrderBy: []string{"at"}, Limit: 3}
			q.Index, q.Scan = index, true
			require.Equal(t, values, tb.pages(q, nil).keys, "%+v", q)
		}
	}
}

func TestCleanIndexGivesTheOrderWithoutABound(t *testing.T) {
	tb := newTable(t, 1, "at", "$hash_key at")
	tb.measure(2000, time.RFC3339)
	tb.scanForms(always)
	for _, q := range []query.Query{
		{Where: "at != ?", Index: "at"}, {Where: "exists(at) and at != ?"}, {Where: "at != ?", HashKey: []byte("d0")},
	} {
		q.Args = []any{firstMeasurement}
		q.OrderBy = []string{"at"}
		q.Limit = 5
		page := tb.page(q)
		require.Len(t, page.keys, 5)
		require.Less(t, page.examined, 15, "%+v", q)
	}
}

// snapshotHook calls a function just before a snapshot is taken.
type snapshotHook struct {
	read.Source
	before func()
}

func (s snapshotHook) NewSnapshot(o engine.SnapshotOptions) (engine.Snapshot, error) {
	s.before()
	return s.Source.NewSnapshot(o)
}

// notingEngine passes each batch to a tracker, as a replica does.
type notingEngine struct {
	engine.Engine
	tracker timeforms.Tracker
}

func (e *notingEngine) Apply(b *engine.Batch) error {
	return e.tracker.Store(b, func() error { return e.Engine.Apply(b) })
}

func TestEntryInAnotherZoneIsWrittenBetweenPlanAndSnapshot(t *testing.T) {
	for racing := range 2 { // the home shard, and its neighbour
		tb := newTable(t, 2, "at")
		tb.ServerOf = func(uint16) string { return "one" }
		tb.measure(100, time.RFC3339)
		x := tb.declared[0].Fields
		for i, e := range tb.engines {
			noting := &notingEngine{Engine: e}
			require.True(t, noting.tracker.Of(x.ID()).BeginScan())
			require.NoError(t, noting.tracker.Of(x.ID()).Scan(e, x, func() bool { return false }))
			tb.engines[i] = noting
		}
		q := query.Query{Where: `at > "2032-03-01T12:00Z"`}
		require.Empty(t, tb.page(q).keys) // the client learns the shards
		var want []string
		opened := 0
		tb.adjust = func(v *read.View) {
			e := v.Engine.(*notingEngine)
			v.TimeForms = trackedForms{&e.tracker}
			opened++
			if opened != racing+1 {
				return
			}
			v.Engine = snapshotHook{e, func() {
				for i := 0; want == nil; i++ {
					m := modelRecord{fmt.Sprint(i), "west", 0, "2032-03-01T08:00:00-05:00"}
					if tb.engineOf(key.SlotOf(key.Hash([]byte(m.hashKey), nil))) == e {
						tb.store([]modelRecord{m})
						want = []string{"west"}
					}
				}
			}}
		}
		require.Equal(t, []string{"west"}, tb.page(q).keys)
	}
}

// BenchmarkTimeBounds compares queries on an index in UTC whose bounds are timestamps with the same queries on text.
func BenchmarkTimeBounds(b *testing.B) {
	tb := newTable(b, 4, "at")
	tb.ServerOf = func(slot uint16) string { return fmt.Sprint(slot / (key.SlotCount / 4) % 3) }
	tb.measure(50_000, time.RFC3339)
	tb.scanForms(always)
	timed, text := boundedQueries("T")
	for i, name := range []string{"page", "ascending", "descending", "count"} {
		for j, q := range []query.Query{text[i%3], timed[i%3]} {
			b.Run(name+"/"+[]string{"text", "time"}[j], func(b *testing.B) {
				rows := 0
				q.Limit = 1000
				for b.Loop() {
					if name == "count" {
						q.Limit = 0
						rows = tb.count(q)
					} else {
						rows = tb.page(q).examined
					}
				}
				b.ReportMetric(float64(rows), "rows/op")
			})
		}
	}
}
