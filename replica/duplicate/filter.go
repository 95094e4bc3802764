package duplicate

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"slices"

	"github.com/sirupsen/logrus"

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
// records were withheld. The flag stays set until an unfiltered copy has sent them.

// loadFilter compiles the duplication's filter. If the filter has been removed, it returns errAnew to restart
// with a full copy.
func (s *sending) loadFilter() error {
	if len(s.To.Filter) == 0 {
		if s.cursor.Filtered {
			return errAnew{"the duplication's filter was removed"}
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
	if s.filter == nil || c.Kind != feed.Put {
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
	if errors.Is(err, row.ErrUndecided) {
		s.noteUndecided(r.Set, c.Key[key.SlotLen:], err)
		return false, nil
	}
	return err == nil && out.Code == bins.OK, err
}

// loggedUndecided is the number of skipped records that a sender names in the log.
const loggedUndecided = 100

// noteUndecided counts and logs a record that is skipped because the filter could not be evaluated. Stopping the
// duplication instead would withhold all later writes.
func (s *sending) noteUndecided(set, digest []byte, cause error) {
	s.mu.Lock()
	s.status.Undecided++
	count := s.status.Undecided
	s.mu.Unlock()
	if count <= loggedUndecided {
		record := logrus.Fields{"table": s.Table, "set": string(set), "digest": hex.EncodeToString(digest)}
		s.runner.log.WithFields(record).WithError(cause).Warn("duplication skipped a record")
	}
}
