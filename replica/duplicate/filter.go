package duplicate

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/setting"
)

// A filter withholds records of model bins. A full copy, in either direction, takes a missing record for a deleted one.
// So the cursor remembers that records were withheld, until a copy without a filter has sent them.

// loadFilter compiles the filter of the setting, or starts over if that has been removed.
func (s *sending) loadFilter() error {
	if len(s.To.Filter) == 0 {
		if s.cursor.Filtered {
			return errAnew{"its filter has been removed"}
		}
		return nil
	}
	s.cursor.Filtered = true
	if s.filter == nil {
		var code uint8
		if s.filter, code = bins.NewFilter(s.To.Filter); code != bins.OK {
			return errors.New("the filter is not a valid expression")
		}
	}
	return nil
}

// holdIfOutdated waits while the table has another filter than this sender, which the next Tick replaces. A client that
// has set a filter relies on it for its next write. The caller has read its page already.
func (s *sending) holdIfOutdated(ctx context.Context) error {
	changed := func(d setting.Duplication) bool { return d.ID == s.To.ID && !bytes.Equal(d.Filter, s.To.Filter) }
	for s.Latest != nil && slices.ContainsFunc(s.Latest(), changed) && ctx.Err() == nil {
		wait.Sleep(ctx, look)
	}
	return ctx.Err()
}

// passes reports whether a change is to be sent. Deletes and truncations always are: they have no bins to judge.
func (s *sending) passes(c *feed.Change) (bool, error) {
	if s.filter == nil || c.Kind != feed.Put {
		return true, nil
	}
	r, err := row.Decode(c.Value)
	if err != nil {
		return false, err
	}
	rec := kv.Record{Value: c.Value, Expire: c.Expire, WriteTimeMS: c.TimeMS}
	out, err := row.Read(&rec, &row.Request{
		Key: c.Key, Set: r.Set, Filter: s.filter, NowMS: uint64(s.runner.now().UnixMilli()), Level: s.runner.level.Load(),
	})
	return err == nil && out.Code == bins.OK, err
}
