package client

import (
	"context"
	"iter"
	"strconv"

	"github.com/zeebo/xxh3"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/key"
)

func (o toolOrdered) ScanPlaced(ctx context.Context) iter.Seq2[toolapi.Placed[OrderedRecord], error] {
	return func(yield func(toolapi.Placed[OrderedRecord], error) bool) {
		substitutes := map[placement]string{}
		o.merge(ctx, recordRow(""), key.RowEnd(0, key.RowRecord), func(p placement, row *arion.RangeRow) bool {
			r, err := o.record(row.Key, row)
			placed := toolapi.Placed[OrderedRecord]{Record: r, Partitions: int(p.count)}
			if !p.holds(r.Key) {
				if substitutes[p] == "" {
					substitutes[p] = p.anyKey()
				}
				placed.PartitionKey = substitutes[p]
			}
			return yield(placed, err) && err == nil
		}, func(err error) { yield(toolapi.Placed[OrderedRecord]{}, err) })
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
