package client

import (
	"context"
	"iter"
	"strconv"

	"github.com/zeebo/xxh3"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/key"
)

// PlacedRecord is a record of an ordered table, with what a copy needs to lie in the same partition.
type PlacedRecord struct {
	OrderedRecord
	// PartitionKey is empty if the record lies in the partition of its own key. Otherwise it was written
	// With another key, or is part of a sequence. That key is not stored, so this is a substitute: pass
	// it to With, in a table of the same number of Partitions.
	PartitionKey string
	Partitions   int
}

// ScanPlaced is Scan of the whole table, for tools that copy it.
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

// holds reports whether a key belongs to the partition, as Ordered.partition decides it.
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
