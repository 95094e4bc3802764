package client

import (
	"context"
	"iter"
	"strconv"

	"github.com/zeebo/xxh3"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/key"
)

// PlacedRecord is a record of an ordered table, together with the information needed to copy it into the same
// partition of another table.
type PlacedRecord struct {
	OrderedRecord
	// PartitionKey is empty if the record is stored in the partition of its own key. Otherwise the record was
	// written with the option With, or is part of a sequence. The original partition key is not stored, so
	// PartitionKey is a substitute that maps to the same partition. Pass it to With when writing to a table
	// that has the same number of Partitions.
	PartitionKey string
	Partitions   int
}

// ScanPlaced is like Scan over the whole table, but also returns each record's placement. It is intended for
// tools that copy a table.
func (o *Ordered) ScanPlaced(ctx context.Context) iter.Seq2[PlacedRecord, error] {
	return func(yield func(PlacedRecord, error) bool) {
		substitutes := map[placement]string{}
		o.merge(ctx, recordRow(""), key.RowEnd(0, key.RowRecord), func(p placement, row *arion.RangeRow) bool {
			r, err := o.record(row.Key, row)
			placed := PlacedRecord{OrderedRecord: r, Partitions: int(p.count)}
			if !p.holds(r.Key) {
				if substitutes[p] == "" {
					substitutes[p] = p.anyKey()
				}
				placed.PartitionKey = substitutes[p]
			}
			return yield(placed, err) && err == nil
		}, func(err error) { yield(PlacedRecord{}, err) })
	}
}

// holds reports whether key k belongs to the partition, using the same hash as Ordered.partition.
func (p placement) holds(k string) bool {
	return key.PartitionAt(uint16(uint32(xxh3.HashString(k))>>16), p.count) == p.index
}

func (p placement) anyKey() string {
	for i := 0; ; i++ {
		if k := strconv.Itoa(i); p.holds(k) {
			return k
		}
	}
}
