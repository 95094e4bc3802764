//go:build linux

package records

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/arionkv/arion/client"
)

// This file has the reads of groups and of one customer's orders: their checks, and the calls of each store.

func (o orders) groups(ctx context.Context, c ordersClient) error {
	want := map[int64]int64{}
	for total := range int64(totals) {
		want[total] = (int64(o) - total + totals - 1) / totals
	}
	got, err := c.countsByTotal(ctx)
	if err == nil && !maps.Equal(got, want) {
		err = fmt.Errorf("the counts by total are %v instead of %v", got, want)
	}
	return err
}

// ofCustomer returns how many orders the customer of order n has, and the last of them.
func (o orders) ofCustomer(n int) (count, last int) {
	first := n % o.customers()
	count = (int(o)-1-first)/o.customers() + 1
	return count, first + (count-1)*o.customers()
}

func (o orders) newest(ctx context.Context, c ordersClient, n int) error {
	hashKey, _ := o.keys(n)
	_, last := o.ofCustomer(n)
	read := func(visit visitor) error { return c.newestOf(ctx, hashKey, visit) }
	return expectSeries(last, o.customers(), pageRecords, read)
}

func (o orders) countOfCustomer(ctx context.Context, c ordersClient, n int) error {
	hashKey, _ := o.keys(n)
	want, _ := o.ofCustomer(n)
	got, err := c.count(ctx, hashKey)
	if err == nil && got != int64(want) {
		err = fmt.Errorf("counted %d orders of %s instead of %d", got, hashKey, want)
	}
	return err
}

func (a arionOrders) countsByTotal(ctx context.Context) (map[int64]int64, error) {
	q := client.Query{GroupBy: []string{"total"}, Aggregates: []string{"count(*)"}, Scan: true}
	result, err := a.table.Aggregate(ctx, q)
	counts := map[int64]int64{}
	for _, row := range result.Rows {
		total, errTotal := strconv.ParseInt(string(row.Keys[0]), 10, 64)
		count, errCount := strconv.ParseInt(string(row.Values[0]), 10, 64)
		counts[total] += count
		err = cmp.Or(err, errTotal, errCount)
	}
	return counts, err
}

func (a arionOrders) newestOf(ctx context.Context, hashKey []byte, visit visitor) error {
	found, err := a.table.MultiGetRange(ctx, hashKey, arionRanges[opNewest])
	for _, record := range slices.Backward(found.Records) {
		visit(record.SortKey, record.Value)
	}
	return err
}

func (c postgresOrders) countsByTotal(ctx context.Context) (map[int64]int64, error) {
	counts := map[int64]int64{}
	_, err := c.query(ctx, "select "+totalSQL+", count(*) from bench group by 1", func(row [][]byte) {
		counts[int64(binary.BigEndian.Uint64(row[0]))] += int64(binary.BigEndian.Uint64(row[1]))
	})
	return counts, err
}

func (c postgresOrders) newestOf(ctx context.Context, hashKey []byte, visit visitor) error {
	_, err := c.query(ctx, postgresReads[opNewest], func(row [][]byte) { visit(row[0], row[1]) }, hashKey)
	return err
}

func (c postgresOrders) count(ctx context.Context, hashKey []byte) (int64, error) {
	return postgresFeeds(c).count(ctx, hashKey)
}
