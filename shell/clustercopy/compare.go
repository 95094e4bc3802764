package clustercopy

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
)

// compareLanes is the number of scans at a time with which Equal reads a table of records.
const compareLanes = 8

// Side is a table that Equal reads.
type Side struct {
	Cluster *admin.Admin
	Table   string
	Bins    bool // its model is bins, and not records
}

// Equal reads two tables, and returns an error that matches ErrDiffers unless they have the same keys,
// values and expiry times. Records that expire within about a minute of its end are left out. It
// reports the records that it has read here to read, concurrently.
func Equal(ctx context.Context, here, there Side, read func(records int)) error {
	ours := scanFunc(here.scan).reporting(func(_ context.Context, records int) error { read(records); return nil })
	switch want, got, _, err := sumBoth(ctx, ours, there.scan); {
	case err != nil:
		return err
	case got.records != want.records:
		return fmt.Errorf("%w: %d records here and %d there", ErrDiffers, want.records, got.records)
	case got != want:
		return fmt.Errorf("%w: %d records on both sides, but some keys, values or expiry times are not the same", ErrDiffers, got.records)
	}
	return nil
}

func (s Side) scan(ctx context.Context, f func([]client.Row) error) error {
	if !s.Bins {
		return (&Copy{Lanes: compareLanes}).readAll(ctx, s.Cluster, s.Table, f)
	}
	b, err := s.Cluster.Client().Table(s.Table).Bins(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = b.Close() }() // it has only read
	return b.Scan(ctx, "", 0, func(r *client.BinRecord) error {
		if r.Set == aerospike.MonitorSet { // the state of a transaction stays in its cluster
			return nil
		}
		return f([]client.Row{rowOfBins(r)})
	})
}

// rowOfBins returns a row that is equal for two records with the same set, digest, bins and expiry time.
func rowOfBins(r *client.BinRecord) client.Row {
	row := client.Row{HashKey: r.Digest, SortKey: []byte(r.Set), Expires: r.Expires}
	slices.SortFunc(r.Bins, func(a, b bins.Op) int { return strings.Compare(a.Name, b.Name) })
	for _, b := range r.Bins {
		row.Value = append(binary.AppendUvarint(row.Value, uint64(len(b.Name))), b.Name...)
		row.Value = append(binary.AppendUvarint(append(row.Value, b.Particle), uint64(len(b.Value))), b.Value...)
	}
	return row
}
