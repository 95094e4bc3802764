package typed

import (
	"context"

	"github.com/arionkv/arion/client"
)

// Change describes a change to a record. A change of the kind client.ChangeWipe affects many records; see
// Raw.Wipes.
type Change[V any] struct {
	Kind             client.ChangeKind
	HashKey, SortKey string
	// Value is the new value for a client.ChangePut, and the zero value for other kinds.
	Value V
	// Old is the previous value. It is nil if the feed does not contain that value, or if it cannot be decoded.
	Old *V
	// Raw is the undecoded change, which has the remaining details, such as the ID and the time.
	Raw client.Change
}

// Consume runs one worker of a consumer group; see client.Table.Consume. A value that cannot be decoded is
// treated as if handle had failed with ErrCodec, and blocks the worker. If the table also contains values of
// other types, exclude them with o.Filter, such as `begins_with($sort_key, "order/")`.
func (t *Table[V]) Consume(
	ctx context.Context, o client.ConsumeOptions, handle func(context.Context, Change[V]) error,
) error {
	if handle == nil {
		return t.raw.Consume(ctx, o, nil) // returns the error for a nil handler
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

// Changes is like client.Changes, but decodes the values. Only Close may be called concurrently with other
// methods.
type Changes[V any] struct {
	t   *Table[V]
	raw *client.Changes
}

// Changes opens the table's change feed for a program that stores its own cursor; see client.Table.Changes.
func (t *Table[V]) Changes(ctx context.Context, o client.ChangesOptions) (*Changes[V], error) {
	o.Args = argsFor[V](o.Args)
	raw, err := t.raw.Changes(ctx, o)
	if err != nil {
		return nil, err
	}
	return &Changes[V]{t, raw}, nil
}

// Next waits for the next change. If its value cannot be decoded, Next returns the change together with
// ErrCodec, and the feed remains usable.
func (c *Changes[V]) Next() (Change[V], error) {
	raw, err := c.raw.Next()
	for err == nil && raw.Kind == 0 { // skip markers that only signal that the feed has caught up
		raw, err = c.raw.Next()
	}
	if err != nil {
		return Change[V]{}, err
	}
	return c.t.changeOf(raw)
}

// Cursor returns the position after the last change that Next returned.
func (c *Changes[V]) Cursor() client.ChangesCursor { return c.raw.Cursor() }

// Close closes the feed.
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
