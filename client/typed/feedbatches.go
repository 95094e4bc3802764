package typed

import (
	"context"

	"github.com/arionkv/arion/client"
)

// ConsumeBatches is like Consume, but passes several changes at a time; see client.Table.ConsumeBatches. A value that
// cannot be decoded fails its whole batch.
func (t *Table[V]) ConsumeBatches(
	ctx context.Context, o client.ConsumeOptions, handle func(context.Context, []Change[V]) error,
) error {
	if handle == nil {
		return t.raw.ConsumeBatches(ctx, o, nil) // returns the error for a nil handler
	}
	o.Args = argsFor[V](o.Args)
	return t.raw.ConsumeBatches(ctx, o, func(ctx context.Context, raw []client.Change) (err error) {
		batch := make([]Change[V], len(raw))
		for i := range raw {
			if batch[i], err = t.changeOf(raw[i]); err != nil {
				return err
			}
		}
		return handle(ctx, batch)
	})
}
