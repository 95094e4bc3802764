package sim

import (
	"context"
	"math/rand/v2"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/linear"
)

// filteringDoor makes a third of its gets, puts and removes in other ways: as a query for the first match of a hash
// key, as a put that bypasses the default TTL, and as a delete by filter, which is sent as a batch.
type filteringDoor struct {
	door
	table  *client.Table
	random *rand.Rand
}

func (d filteringDoor) call(ctx context.Context, in linear.Input) (linear.Output, error) {
	q := client.Query{HashKey: []byte(in.Hash), Where: "$sort_key = ?", Args: []any{cellName(in.Cell)}}
	switch {
	case d.random.IntN(3) > 0:
	case in.Kind == linear.Put:
		return linear.Output{}, d.table.SetTTL(ctx, q.HashKey, cellKey(in.Cell), []byte(in.Value), client.Permanent)
	case in.Kind == linear.Remove:
		result, err := d.table.DeleteWhere(ctx, q, client.BulkOptions{})
		if err != nil && result.Changed+result.Unknown > 0 {
			err = &client.Error{Op: "delete-where", Kind: client.ErrUnavailable, Cause: err, Unknown: true}
		}
		return linear.Output{}, err
	case in.Kind == linear.Get:
		q.FirstPerHashKey, q.Reverse = true, d.random.IntN(2) == 0
		for r, err := range d.table.QueryAll(ctx, q) {
			return linear.Output{Value: string(r.Value)}, err
		}
		return linear.Output{}, nil
	}
	return d.door.call(ctx, in)
}
