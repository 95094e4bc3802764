package clustercopy

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/maphash"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
)

// The two sides order their records differently and are read at different moments. So each is reduced
// to sums of hashes, which ignore order, with one sum for each span of expiry times: those that have
// passed by the end, and of which one side may have seen more, can then be left out.
const (
	expirySpan = 10 * time.Second
	// horizon bounds the number of spans. Later expiry times share the sum of records without one.
	horizon = 14 * 24 * time.Hour
	// clockMargin allows for the clocks of the two clusters and of this machine.
	clockMargin = time.Minute
)

type sum struct {
	records int64
	hashes  uint64
}

func (s sum) plus(o sum) sum { return sum{s.records + o.records, s.hashes + o.hashes} }

// digest summarises a table. It is safe for concurrent use.
type digest struct {
	seed  maphash.Seed
	began time.Time

	mu       sync.Mutex
	bySpan   map[int64]sum // by the start of the span, in Unix seconds
	longLife sum
}

func (d *digest) add(rows []client.Row) {
	d.mu.Lock()
	defer d.mu.Unlock()
	var h maphash.Hash
	for _, r := range rows {
		h.SetSeed(d.seed)
		var header [24]byte // the lengths keep a byte from passing between the parts
		binary.BigEndian.PutUint64(header[0:], uint64(len(r.HashKey)))
		binary.BigEndian.PutUint64(header[8:], uint64(len(r.SortKey)))
		binary.BigEndian.PutUint64(header[16:], uint64(r.Expires.Unix()))
		for _, part := range [][]byte{header[:], r.HashKey, r.SortKey, r.Value} {
			_, _ = h.Write(part) // it never fails
		}
		one := sum{1, h.Sum64()}
		if r.Expires.IsZero() || r.Expires.Sub(d.began) > horizon {
			d.longLife = d.longLife.plus(one)
			continue
		}
		span := r.Expires.Truncate(expirySpan).Unix()
		d.bySpan[span] = d.bySpan[span].plus(one)
	}
}

// at returns the sum of the records that are certainly alive at a moment, and counts the others.
func (d *digest) at(moment time.Time) (alive sum, expiring int64) {
	alive = d.longLife
	for span, s := range d.bySpan {
		if span > moment.Add(clockMargin).Unix() {
			alive = alive.plus(s)
		} else {
			expiring += s.records
		}
	}
	return alive, expiring
}

// scanFunc passes all records of a table to f, which may be called concurrently.
type scanFunc func(ctx context.Context, f func([]client.Row) error) error

// sumBoth reads two tables at the same time, and returns the sums of their records that are certainly
// alive at the end. expiring counts the other records of the second.
func sumBoth(ctx context.Context, first, second scanFunc) (a, b sum, expiring int64, err error) {
	seed, began := maphash.MakeSeed(), time.Now()
	sides, ctx := errgroup.WithContext(ctx)
	start := func(scan scanFunc) *digest {
		d := &digest{seed: seed, began: began, bySpan: map[int64]sum{}}
		sides.Go(func() error { return scan(ctx, func(rows []client.Row) error { d.add(rows); return nil }) })
		return d
	}
	ofFirst, ofSecond := start(first), start(second)
	if err := sides.Wait(); err != nil {
		return a, b, 0, err
	}
	ended := time.Now()
	a, _ = ofFirst.at(ended)
	b, expiring = ofSecond.at(ended)
	return a, b, expiring, nil
}

// reporting returns a scan that also tells read how many records each page has.
func (scan scanFunc) reporting(read func(ctx context.Context, records int) error) scanFunc {
	return func(ctx context.Context, f func([]client.Row) error) error {
		return scan(ctx, func(rows []client.Row) error {
			if err := f(rows); err != nil {
				return err
			}
			return read(ctx, len(rows))
		})
	}
}

// verify reads both tables again, and compares keys, values and expiry times. That also shows whether the source was written meanwhile.
func (c *Copy) verify(ctx context.Context, table string) (Result, error) {
	scanOf := func(cluster *admin.Admin) scanFunc {
		return func(ctx context.Context, f func([]client.Row) error) error { return c.readAll(ctx, cluster, table, f) }
	}
	want, got, expiring, err := sumBoth(ctx, scanOf(c.From).reporting(c.Read), scanOf(c.To))
	if err != nil {
		return Result{}, err
	}
	switch {
	case got.records != want.records:
		return Result{}, fmt.Errorf("%w: table %q has %d records there and %d here", ErrDiffers, table, want.records, got.records)
	case got != want:
		return Result{}, fmt.Errorf("%w: table %q has %d records on both sides, but some keys, values or expiry times are not the same", ErrDiffers, table, got.records)
	}
	return Result{Records: got.records + expiring, Expiring: expiring}, nil
}

func (c *Copy) readAll(ctx context.Context, of *admin.Admin, table string, f func([]client.Row) error) error {
	scanners, err := c.scanners(ctx, of, table)
	if err != nil {
		return err
	}
	lanes, ctx := errgroup.WithContext(ctx)
	lanes.SetLimit(c.Lanes)
	for _, s := range scanners {
		lanes.Go(func() error { return eachPage(ctx, s, f) })
	}
	return lanes.Wait()
}
