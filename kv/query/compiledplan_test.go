package query

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/seed"
)

// sampleOrder is like the orders of test/bench/records.
func sampleOrder(r *rand.Rand) []byte {
	n, status := r.IntN(1e6), "open"
	if n%4 != 0 {
		status = fmt.Sprintf("step-%03d", r.IntN(1000))
	}
	doc := fmt.Appendf(nil, `{"status":%q,"placed_at":%d,"total":%d,"delivery":"step-000","note":"`, status, n, n%100)
	return append(doc, strings.Repeat("f", 298-len(doc))+`"}`...)
}

func sampleTicket(r *rand.Rand) []byte {
	oneOf := func(words ...string) string { return words[r.IntN(len(words))] }
	return fmt.Appendf(nil, `{"id":%d,"state":%q,"urgent":%t,"customer":{"name":"customer %d","address":{"city":%q,`+
		`"zip":"%05d"}},"tags":[%q,"web"],"price":%d.%02d,"subject":%q,"assignee":null}`,
		r.IntN(1e6), oneOf("new", "open", "waiting", "closed"), r.IntN(10) == 0, r.IntN(5000),
		oneOf("Oslo", "Lisbon", "Köln", "Buenos Aires"), r.IntN(1e5), oneOf("billing", "login", "bug"),
		r.IntN(500), r.IntN(100), strings.Repeat("It does not work. ", 2+r.IntN(6)))
}

// sampleReading has a time within one week.
func sampleReading(r *rand.Rand) []byte {
	return fmt.Appendf(nil, `{"device":"device-%d","at":"2031-03-%02dT%02d:%02d:%02dZ","temp":%.2f,"ok":true}`,
		r.IntN(10), 1+r.IntN(7), r.IntN(24), r.IntN(60), r.IntN(60), 40*r.Float64())
}

var sampleScans = []struct {
	name     string
	document func(*rand.Rand) []byte
	query    Query
}{
	{"orders/few", sampleOrder, Query{Where: `total = 7`}},
	{"orders/most", sampleOrder, Query{Where: `total >= 10`}},
	{"orders/and", sampleOrder, Query{Where: `status = "open" and total between 10 and 20`}},
	{"orders/in", sampleOrder, Query{Where: `total in (3, 17, 40, 85)`}},
	{"orders/key", sampleOrder, Query{Where: `ends_with($sort_key, "7")`}},
	{"orders/sum", sampleOrder, Query{Aggregates: []string{"sum(total)"}}},
	{"orders/product", sampleOrder, Query{Aggregates: []string{"sum(total * placed_at)"}}},
	{"orders/groups", sampleOrder, Query{GroupBy: []string{"total"}, Aggregates: []string{"count(*)"}}},
	{"orders/keygroups", sampleOrder, Query{GroupBy: []string{"$hash_key"}, Aggregates: []string{"max(total)"}}},
	{"tickets/decimal", sampleTicket, Query{Where: `price > 489.99`}},
	{"tickets/nested", sampleTicket, Query{Where: `customer.address.city = "Oslo"`}},
	{"tickets/or", sampleTicket, Query{Where: `urgent = true or price < 5 or state = "lost"`}},
	{"tickets/not", sampleTicket, Query{Where: `state not in ("new", "open")`}},
	{"tickets/element", sampleTicket, Query{Where: `tags[*] = "bug"`}},
	{"tickets/sum", sampleTicket, Query{Aggregates: []string{"sum(price)"}}},
	{"tickets/product", sampleTicket, Query{Aggregates: []string{"sum(price * 1.2 - id)"}}},
	{"tickets/groups", sampleTicket, Query{
		GroupBy: []string{"customer.address.city"}, Aggregates: []string{"count(*)", "avg(price)"},
	}},
	{"tickets/top", sampleTicket, Query{OrderBy: []string{"price desc"}, Limit: 10}},
	{"readings/hours", sampleReading, Query{GroupBy: []string{`time(at, "hour")`}, Aggregates: []string{"avg(temp)"}}},
	{"readings/latest", sampleReading, Query{Aggregates: []string{"max(at)"}}},
	{"readings/quarters", sampleReading, Query{GroupBy: []string{"time(at, 15m)"}, Aggregates: []string{"avg(temp)"}}},
	{"readings/seconds", sampleReading, Query{GroupBy: []string{`time(at, "second")`}}},
}

func sampleRows(r *rand.Rand, document func(*rand.Rand) []byte) []kv.Row {
	rows := make([]kv.Row, 1024)
	block := make([]byte, 0, 400*len(rows)) // values lie side by side, as they do in a file
	for i := range rows {
		rows[i].Key = key.AppendStored(nil, fmt.Append(nil, "customer", i%50), fmt.Append(nil, i))
		block = append(block[len(block):], document(r)...)
		rows[i].Value = block
	}
	return rows
}

func planOfScan(tb testing.TB, q Query, compiled bool) *Plan {
	r, err := NewWith(Table{}, q, Options{NoIndex: true})
	require.NoError(tb, err)
	if r.fold != nil {
		r.request.Mode, r.request.Fold = kv.SelectFold, r.fold.encode()
	}
	if r.order != nil {
		r.order.keep = q.Limit
		r.request.Order = r.order.encode()
	}
	p := PlanFor(&r.request, key.AllSlots, nil, nil)
	require.Equal(tb, kv.NoObstacle, p.Answer.Obstacle, p.Answer.Reason)
	if compiled {
		p.Compile()
	}
	return p
}

// answerOfScan returns the rows of a plan's reply by their keys.
func answerOfScan(t *testing.T, p *Plan, rows []kv.Row) map[string]string {
	answer := map[string]string{}
	emit := func(key []byte, r *kv.Record) { answer[string(key)] = string(r.Value) }
	take := emit
	if p.Reducer != nil {
		take = p.Reducer.Add
	}
	for i := range rows {
		if p.Passes(rows[i].Key, rows[i].Value, 0) {
			take(rows[i].Key, &rows[i].Record)
		}
	}
	if p.Reducer != nil {
		require.NoError(t, p.Reducer.Rows(emit))
	}
	return answer
}

func TestCompiledPlansAnswerAndCountLikePlainOnes(t *testing.T) {
	r := seed.Rand(t)
	for _, scan := range sampleScans {
		rows := sampleRows(r, scan.document)
		for range len(rows) / 3 {
			damaged := rows[r.IntN(len(rows))].Value
			damaged[r.IntN(len(damaged))] = `"\e.-0 }`[r.IntN(8)]
		}
		plain, compiled := planOfScan(t, scan.query, false), planOfScan(t, scan.query, true)
		if groups, ok := plain.Reducer.(*grouping); ok {
			groups.byBucket = nil
		}
		want := answerOfScan(t, plain, rows)
		require.NotEmpty(t, want, scan.name)
		require.Equal(t, want, answerOfScan(t, compiled, rows), scan.name)
		require.Equal(t, plain.Cost(), compiled.Cost(), scan.name)
		if groups, ok := plain.Reducer.(*grouping); ok {
			require.Equal(t, groups.bytes, compiled.Reducer.(*grouping).bytes, scan.name)
		}
	}
}

// BenchmarkEvaluate measures what a scan spends on one record once it has been read.
func BenchmarkEvaluate(b *testing.B) {
	for _, scan := range sampleScans {
		rows := sampleRows(rand.New(rand.NewPCG(1, 1)), scan.document)
		for _, way := range []string{"plain", "compiled"} {
			b.Run(scan.name+"/"+way, func(b *testing.B) {
				p := planOfScan(b, scan.query, way == "compiled")
				for left := b.N; left > 0; left -= len(rows) {
					for i := range min(left, len(rows)) {
						if row := &rows[i]; p.Passes(row.Key, row.Value, 0) && p.Reducer != nil {
							p.Reducer.Add(row.Key, &row.Record)
						}
					}
				}
			})
		}
	}
}
