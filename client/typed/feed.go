package typed

import (
	"context"

	"github.com/arionkv/arion/client"
)

// Change is what has become of a record. A change of the kind client.ChangeWipe concerns many records; see Raw.Wipes.
type Change[V any] struct {
	Kind             client.ChangeKind
	HashKey, SortKey string
	// Value is the new value of a client.ChangePut, and otherwise zero.
	Value V
	// Old is the former value. It is nil unless the feed has that value and it can be decoded.
	Old *V
	// Raw has the rest, such as the ID and the time.
	Raw client.Change
}

// Consume runs one worker of a consumer group; see client.Table.Consume. A value that cannot be decoded counts as a
// failure of handle with ErrCodec, and holds up the worker. If the table has values of other types too, leave them out
// with o.Filter, such as `begins_with($sort_key, "order/")`.
func (t *Table[V]) Consume(
	ctx context.Context, o client.ConsumeOptions, handle func(context.Context, Change[V]) error,
) error {
	if handle == nil {
		return t.raw.Consume(ctx, o, nil) // which refuses it
	}
	o.Args = argsFor[V](o.Args)
	return t.raw.Consume(ctx, o, func(ctx context.Context, raw client.Change) error {
		c, err := t.changeOf(raw)
		if err != nil {
			return err
		}
		return handle(ctx, c)
	})
}

// Changes is client.Changes with decoded values. It belongs to one goroutine, except for Close.
type Changes[V any] struct {
	t   *Table[V]
	raw *client.Changes
}

// Changes follows the table for a program that keeps its own cursor; see client.Table.Changes.
func (t *Table[V]) Changes(ctx context.Context, o client.ChangesOptions) (*Changes[V], error) {
	o.Args = argsFor[V](o.Args)
	raw, err := t.raw.Changes(ctx, o)
	if err != nil {
		return nil, err
	}
	return &Changes[V]{t, raw}, nil
}

// Next waits for the next change. One whose value cannot be decoded comes with ErrCodec, and the feed goes on.
func (c *Changes[V]) Next() (Change[V], error) {
	raw, err := c.raw.Next()
	for err == nil && raw.Kind == 0 { // it only says that the feed has caught up
		raw, err = c.raw.Next()
	}
	if err != nil {
		return Change[V]{}, err
	}
	return c.t.changeOf(raw)
}

// Cursor returns the place behind the last change that Next has returned.
func (c *Changes[V]) Cursor() client.ChangesCursor { return c.raw.Cursor() }

// Close ends the feed.
func (c *Changes[V]) Close() error { return c.raw.Close() }

func (t *Table[V]) changeOf(raw client.Change) (c Change[V], err error) {
	c = Change[V]{Kind: raw.Kind, HashKey: string(raw.HashKey), SortKey: string(raw.SortKey), Raw: raw}
	if raw.OldValue != nil {
		if old, err := t.codec.Unmarshal(raw.OldValue); err == nil {
			c.Old = &old
		}
	}
	if raw.Kind == client.ChangePut {
		c.Value, err = t.decode(c.HashKey, c.SortKey, raw.Value)
	}
	return c, err
}
