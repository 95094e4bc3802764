package admin

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"hash/maphash"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
)

// The two tables return their records in different orders, and are read at slightly different times. Each
// table is therefore reduced to sums of record hashes, which do not depend on order. There is one sum for
// each interval of expiry times. Intervals that have expired by the end of the comparison are excluded,
// because one scan may have seen records that expired before the other scan reached them.
const (
	expirySpan = 10 * time.Second
	// horizon limits the number of expiry intervals. Records that expire later are added to the same sum as
	// records that never expire.
	horizon = 14 * 24 * time.Hour
	// clockMargin allows for clock skew between the two clusters and the local machine.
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
	bySpan   map[int64]sum // keyed by the start of the expiry interval, in Unix seconds
	longLife sum
}

func (d *digest) add(rows []client.Row) {
	d.mu.Lock()
	defer d.mu.Unlock()
	var h maphash.Hash
	for _, r := range rows {
		h.SetSeed(d.seed)
		var header [24]byte // hash the lengths too, so that the boundaries between the parts are unambiguous
		binary.BigEndian.PutUint64(header[0:], uint64(len(r.HashKey)))
		binary.BigEndian.PutUint64(header[8:], uint64(len(r.SortKey)))
		binary.BigEndian.PutUint64(header[16:], uint64(r.Expires.Unix()))
		for _, part := range [][]byte{header[:], r.HashKey, r.SortKey, r.Value} {
			_, _ = h.Write(part) // Write never fails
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

// at returns the sum of the hashes of the records that have certainly not expired at the given moment. It also
// returns the number of records that may have expired by then.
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

// CompareOptions configure CompareTables.
type CompareOptions struct {
	Lanes int // the number of concurrent scans of each table; the default is 8
	// Read, if not nil, is called with the number of records in each batch that is read from the first table.
	// It may be called concurrently. It may block to throttle the comparison, or return an error to stop it.
	Read func(ctx context.Context, records int) error
}

// Comparison is the result of CompareTables.
type Comparison struct {
	Equal                 bool
	Records, OtherRecords int64 // the number of records compared in the first and the second table
	// Expiring is the number of records in the second table that were excluded because they expire within about
	// a minute of the end of the comparison.
	Expiring int64
}

// CompareTables scans a table in this cluster and a table in any cluster concurrently, and reports whether
// they have the same keys, values and expiry times. The tables must have the model records or bins, and must
// not be written to during the comparison. If a Table has an ID, its name must refer to that ID throughout
// the comparison, or CompareTables fails with client.ErrTableNotFound.
func (a *Admin) CompareTables(ctx context.Context, t Table, other *Admin, otherTable Table, o CompareOptions) (Comparison, error) {
	if other == nil || t.Name == "" || otherTable.Name == "" {
		return Comparison{}, misuse("a comparison requires two table names and an Admin for the second table", "")
	}
	checkNames := func() error { return cmp.Or(a.checkName(ctx, &t), other.checkName(ctx, &otherTable)) }
	if err := checkNames(); err != nil {
		return Comparison{}, err
	}
	seed, began := maphash.MakeSeed(), time.Now()
	sides, scanning := errgroup.WithContext(ctx)
	start := func(of *Admin, t Table, read func(context.Context, int) error) *digest {
		d := &digest{seed: seed, began: began, bySpan: map[int64]sum{}}
		sides.Go(func() error {
			return of.scanAll(scanning, t, cmp.Or(o.Lanes, 8), func(rows []client.Row) error {
				if d.add(rows); read == nil {
					return nil
				}
				return read(scanning, len(rows))
			})
		})
		return d
	}
	first, second := start(a, t, o.Read), start(other, otherTable, nil)
	if err := sides.Wait(); err != nil {
		return Comparison{}, err
	}
	ended := time.Now()
	if err := checkNames(); err != nil {
		return Comparison{}, err
	}
	want, _ := first.at(ended)
	got, expiring := second.at(ended)
	return Comparison{got == want, want.records, got.records, expiring}, nil
}

// checkName fails if t has an ID and its name no longer refers to the table with that ID.
func (a *Admin) checkName(ctx context.Context, t *Table) error {
	if t.ID == 0 {
		return nil
	}
	_, err := a.reread(ctx, t)
	return err
}

// scanAll passes all records of a table to f, which may be called concurrently.
func (a *Admin) scanAll(ctx context.Context, t Table, lanes int, f func([]client.Row) error) error {
	if t.Model() == "bins" {
		return a.scanBins(ctx, t.Name, f)
	}
	const parts = 32
	scanners, err := a.c.Table(t.Name).UnorderedScanners(ctx, parts, client.ScanOptions{Expiry: true})
	if err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(lanes)
	for _, s := range scanners {
		group.Go(func() error {
			defer s.Close()
			for {
				rows, err := s.NextPage(ctx)
				if errors.Is(err, io.EOF) {
					return nil
				} else if err == nil {
					err = f(rows)
				}
				if err != nil {
					return err
				}
			}
		})
	}
	return group.Wait()
}

func (a *Admin) scanBins(ctx context.Context, table string, f func([]client.Row) error) error {
	b, err := a.c.Table(table).Bins(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = b.Close() }() // nothing was written, so the error is irrelevant
	return b.Scan(ctx, "", 0, func(r *client.BinRecord) error {
		if r.Set == aerospike.MonitorSet { // transaction state is local to each cluster
			return nil
		}
		return f([]client.Row{rowOfBins(r)})
	})
}

// rowOfBins converts a record to a row for hashing. Two records produce equal rows if they have the same set,
// digest, bins and expiry time.
func rowOfBins(r *client.BinRecord) client.Row {
	row := client.Row{HashKey: r.Digest, SortKey: []byte(r.Set), Expires: r.Expires}
	slices.SortFunc(r.Bins, func(a, b bins.Op) int { return strings.Compare(a.Name, b.Name) })
	for _, b := range r.Bins {
		row.Value = append(binary.AppendUvarint(row.Value, uint64(len(b.Name))), b.Name...)
		row.Value = append(binary.AppendUvarint(append(row.Value, b.Particle), uint64(len(b.Value))), b.Value...)
	}
	return row
}
