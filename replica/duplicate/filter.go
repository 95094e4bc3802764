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
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// In a table that uses the bins model, a duplication filter can withhold records from the destination. A full
// copy, in either direction, treats a missing record as deleted. The cursor therefore has a flag that shows that
// records were withheld. The flag stays set for the life of the duplication, even if its filter is removed.

// loadFilter compiles the duplication's filter, or else its removed filter.
func (s *sending) loadFilter() error {
	encoded := s.To.Filter
	if len(encoded) == 0 {
		encoded = s.To.RemovedFilter
	}
	if len(encoded) == 0 || s.filter != nil {
		return nil
	}
	filter, code := bins.NewFilter(encoded)
	if code != bins.OK {
		return errors.New("the filter is not a valid expression")
	}
	s.filter, s.cursor.Filtered = filter, true
	return nil
}

// holdIfOutdated blocks while this sender's filter differs from the filter in the table's current settings. The
// next Tick then replaces the sender. A client that has just set a filter expects the filter to apply to the
// client's next write, so call holdIfOutdated after reading each page.
func (s *sending) holdIfOutdated(ctx context.Context) error {
	changed := func(d setting.Duplication) bool { return d.ID == s.To.ID && !bytes.Equal(d.Filter, s.To.Filter) }
	for s.Latest != nil && slices.ContainsFunc(s.Latest(), changed) && ctx.Err() == nil {
		wait.Sleep(ctx, look)
	}
	return ctx.Err()
}

// passes reports whether c passes the filter and should be sent. Deletes and truncations are always sent,
// because they have no bins to evaluate.
func (s *sending) passes(c *feed.Change) (bool, error) {
	removed := len(s.To.Filter) == 0
	if s.filter == nil || c.Kind != feed.Put || (removed && c.TimeMS > s.To.RemovedMS) {
		return true, nil
	}
	r, err := row.Decode(c.Value)
	if err != nil {
		return false, err
	}
	rec := kv.Record{Value: c.Value, Expire: c.Expire, WriteTimeMS: c.TimeMS}
	out, err := row.Read(&rec, &row.Request{
		Key: c.Key, Set: r.Set, Filter: s.filter, NowMS: uint64(s.runner.now().UnixMilli()),
	})
	switch {
	case !errors.Is(err, row.ErrUndecided):
		return err == nil && out.Code == bins.OK, err
	case removed: // the operator's way to continue
		return true, nil
	}
	return false, stopped("the record with digest %x in set %q can be neither sent nor skipped: %w; simplify or remove "+
		"the filter with set_xdr_filter", c.Key[key.SlotLen:], r.Set, err)
}
