//go:build linux

package records

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"math/rand/v2"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/bench/load"
)

// Order n is a JSON document that was placed at the time n. Its hash key is a customer.
const (
	orderBytes     = 300
	customerOrders = 10
	// Every fourth order is open. Writes go to the others, so that the answer to each query is known.
	openEvery = 4
	// Order n has the total n % totals, so that 1 % have any one of them.
	totals        = 100
	queryOrders   = 20
	countedOrders = 10_000
	leastOrders   = max(totals, openEvery*queryOrders)
)

// visitor is given each order of an answer, and must not keep it.
type visitor func(sortKey, value []byte)

// ordersClient makes the calls of one caller.
type ordersClient interface {
	load(ctx context.Context, rows []client.Row) error
	get(ctx context.Context, hashKey, sortKey []byte, visit visitor) error
	put(ctx context.Context, hashKey, sortKey, value []byte) error
	update(ctx context.Context, hashKey, sortKey []byte, field, text string) error
	// newestOpen reads the last queryOrders open orders up to a time, by the index.
	newestOpen(ctx context.Context, until int, visit visitor) error
	// countOpen counts the open orders from a time on and before another, by the index.
	countOpen(ctx context.Context, from, before int) (int64, error)
	// oldestQueued reads the first order with the status "queued", by the index.
	oldestQueued(ctx context.Context, visit visitor) error
	// newestOf reads the last pageRecords orders of a customer, from the newest on.
	newestOf(ctx context.Context, hashKey []byte, visit visitor) error
	count(ctx context.Context, hashKey []byte) (int64, error)
	// These five scan the table.
	withTotal(ctx context.Context, total int, visit visitor) error
	placedAt(ctx context.Context, when int, visit visitor) error
	countWithTotal(ctx context.Context, total int) (int64, error)
	sumOfTotals(ctx context.Context) (int64, error)
	countsByTotal(ctx context.Context) (map[int64]int64, error)
	// setIndex builds or drops the index on status and placed_at, unless that is done.
	setIndex(ctx context.Context, wanted bool) error
}

// orders is the generator for a table of so many orders.
type orders int

func (o orders) customers() int { return int(o) / customerOrders }

func (o orders) keys(n int) (hashKey, sortKey []byte) {
	return load.HashKey(nil, scatter(n, o.customers())), load.SortKey(nil, n)
}

func (o orders) row(n int) client.Row {
	status := "open"
	if n%openEvery != 0 {
		status = anyStep()
	}
	const end = `"}`
	value := fmt.Appendf(make([]byte, 0, 2*orderBytes), `{"status":%q,"placed_at":%d,"total":%d,"delivery":"step-000","note":"`, status, n, n%totals)
	hashKey, sortKey := o.keys(n)
	return client.Row{HashKey: hashKey, SortKey: sortKey, Value: append(hex.AppendEncode(value, noteOf(n))[:orderBytes-len(end)], end...)}
}

func noteOf(n int) []byte { return load.ValueOf(n, orderBytes/2) }

// anyStep returns a text that nearly always differs from the stored one.
func anyStep() string { return fmt.Sprintf("step-%03d", rand.IntN(1000)) }

// isOrder knows a document by the start of its note, since PostgreSQL reorders the members.
func isOrder(n int, sortKey, value []byte) bool {
	var note [16]byte
	hex.Encode(note[:], noteOf(n)[:len(note)/2])
	return numberOf(sortKey) == n && len(value) >= orderBytes && bytes.Contains(value, note[:])
}

// notOpen returns an order near n that may be written.
func notOpen(n int) int {
	if n%openEvery == 0 {
		return max(n-1, 1)
	}
	return n
}

// expectOrders checks that a read returns so many orders, from first downwards in steps of openEvery.
func expectOrders(first, want int, read func(visitor) error) error {
	return expectSeries(first, openEvery, want, read)
}

func expectSeries(first, step, want int, read func(visitor) error) error {
	var got, wrong int
	err := read(func(sortKey, value []byte) {
		if got >= want || !isOrder(first-got*step, sortKey, value) {
			wrong++
		}
		got++
	})
	if err == nil && (got != want || wrong > 0) {
		err = fmt.Errorf("wanted %d orders from %d downwards, and got %d, with %d wrong", want, first, got, wrong)
	}
	return err
}

func (o orders) get(ctx context.Context, c ordersClient, n int) error {
	hashKey, sortKey := o.keys(n)
	return expectOrders(n, 1, func(visit visitor) error { return c.get(ctx, hashKey, sortKey, visit) })
}

func (orders) query(ctx context.Context, c ordersClient, n int) error {
	n = max(n, openEvery*queryOrders)
	return expectOrders(n-n%openEvery, queryOrders, func(visit visitor) error { return c.newestOpen(ctx, n, visit) })
}

func (o orders) count(ctx context.Context, c ordersClient, n int) error {
	want := min(countedOrders, int(o)/openEvery)
	from := min(n, int(o)-want*openEvery)
	got, err := c.countOpen(ctx, from, from+want*openEvery)
	if err == nil && got != int64(want) {
		err = fmt.Errorf("counted %d open orders from %d on, instead of %d", got, from, want)
	}
	return err
}

// poll looks at the head of the queue, which is empty.
func (orders) poll(ctx context.Context, c ordersClient, _ int) error {
	return expectOrders(0, 0, func(visit visitor) error { return c.oldestQueued(ctx, visit) })
}

// passQueue takes the n-th of the orders that are not open through the queue.
func (o orders) passQueue(ctx context.Context, c ordersClient, n int) error {
	hashKey, sortKey := o.keys(n + n/(openEvery-1) + 1)
	if err := c.update(ctx, hashKey, sortKey, "status", "queued"); err != nil {
		return err
	}
	return c.update(ctx, hashKey, sortKey, "status", anyStep())
}

func (o orders) put(ctx context.Context, c ordersClient, n int) error {
	row := o.row(notOpen(n))
	return c.put(ctx, row.HashKey, row.SortKey, row.Value)
}

func updateOf(field string) func(orders, context.Context, ordersClient, int) error {
	return func(o orders, ctx context.Context, c ordersClient, n int) error {
		hashKey, sortKey := o.keys(notOpen(n))
		return c.update(ctx, hashKey, sortKey, field, anyStep())
	}
}

func (o orders) find(ctx context.Context, c ordersClient) error {
	n := rand.IntN(int(o))
	return expectOrders(n, 1, func(visit visitor) error { return c.placedAt(ctx, n, visit) })
}

func (o orders) countByFilter(ctx context.Context, c ordersClient) error {
	got, err := c.countWithTotal(ctx, totals-1)
	if want := int64(o) / totals; err == nil && got != want {
		err = fmt.Errorf("counted %d orders instead of %d", got, want)
	}
	return err
}

func (o orders) sum(ctx context.Context, c ordersClient) error {
	sumBelow := func(n int64) int64 { return n * (n - 1) / 2 }
	want := int64(o)/totals*sumBelow(totals) + sumBelow(int64(o)%totals)
	got, err := c.sumOfTotals(ctx)
	if err == nil && got != want {
		err = fmt.Errorf("the sum is %d instead of %d", got, want)
	}
	return err
}

func (o orders) scan(ctx context.Context, c ordersClient) error {
	const total = totals - 1
	seen, wrong := map[int]bool{}, 0
	err := c.withTotal(ctx, total, func(sortKey, value []byte) {
		n := numberOf(sortKey)
		if seen[n] || n%totals != total || !isOrder(n, sortKey, value) {
			wrong++
		}
		seen[n] = true
	})
	if want := int(o) / totals; err == nil && (len(seen) != want || wrong > 0) {
		err = fmt.Errorf("found %d orders of %d, with %d wrong or repeated", len(seen), want, wrong)
	}
	return err
}
