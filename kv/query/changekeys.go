package query

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/kv/key"
)

// An update can move a record forward in the index that is being read, so that the record would be found and
// updated a second time. Concurrent writers can do the same. An update that uses an index therefore collects
// the keys first, and then changes the records in key order, because keys never change. If the keys do not
// fit in memory, it processes the lowest keys, and then runs the query again for the rest.
//
// The collected keys are complete unless the read was torn; see moved.go. In that case the change falls back
// to a scan, if the query allows one.

const (
	// maxKeyBytes is the memory limit for the collected keys.
	maxKeyBytes = 64 << 20
	// keyOverhead is the memory overhead per collected key.
	keyOverhead = 32
)

// keyCursorMark is the prefix of a cursor that byKeys returns. It is followed by an encoded Token whose Bound is
// a stored key. The prefix is unambiguous, because an ordinary query cursor never contains a dot.
const keyCursorMark = "k."

// byKeys changes the matching records in key order. cursor must be empty, or a cursor that byKeys returned.
func (r *changeRun) byKeys(ctx context.Context, cursor string) error {
	for {
		run, from, err := r.resumeKeys(cursor)
		if err != nil {
			return err
		}
		set, err := r.collect(ctx, run, from)
		if err != nil {
			return err
		}
		if run.torn && len(set.keys) < r.left() {
			if r.mayScan(run) {
				return r.byPages(ctx, run.cursorAt(from), false)
			}
			r.tally.MayHaveMissed = true
		}
		r.reader, r.tally.Index = run, cmp.Or(r.tally.Index, run.Index)
		if r.query.Limit > 0 { // a second read could select other records, so a cursor must list the keys
			r.rest.pending, r.rest.exhausted = set.keys, true
			r.rest.taken += len(set.keys)
			return r.writePending(ctx)
		}
		r.began = time.Now() // a slow query must not use up the time for the writes
		next, err := r.changeSet(ctx, run, set)
		if err != nil || next == nil {
			return err
		}
		cursor = keyCursorMark + run.cursorAt(next)
		if r.Timeout > 0 {
			r.pauseAt(cursor)
			return nil
		}
	}
}

// mayScan reports whether the query may read its records with a scan in key order instead of using an index.
func (r *changeRun) mayScan(run *Run) bool {
	return run.request.MayScan && r.query.Index == "" && len(r.query.OrderBy) == 0 && !r.query.Reverse
}

// resumeKeys returns a Run for the whole query, and the stored key at which cursor resumes.
func (r *changeRun) resumeKeys(cursor string) (run *Run, from []byte, err error) {
	q := r.query
	q.Cursor, q.Limit = "", min(q.Limit, r.left())
	run, err = NewWith(r.table, q, r.Options)
	if err != nil || cursor == "" {
		return run, nil, err
	}
	text, marked := strings.CutPrefix(cursor, keyCursorMark)
	if !marked {
		return nil, nil, refuse(ErrInvalid, "an update that uses an index or a sort order cannot start from a query's cursor")
	}
	token, err := DecodeToken(text, run.selection)
	if err != nil {
		return nil, nil, &Refusal{ErrInvalid, err}
	}
	run.token.Table = token.Table
	return run, token.Bound, nil
}

// changeSet changes the records in set until it is time to pause. It returns the stored key at which to
// resume, or nil if no records remain.
func (r *changeRun) changeSet(ctx context.Context, run *Run, set *keySet) (next []byte, _ error) {
	cursorAfter := func(last []byte) string { return keyCursorMark + run.cursorAt(above(last)) }
	for keys := set.keys; len(keys) > 0; {
		n := min(len(keys), r.step(max(changeBatch, r.batchSize())))
		if err := r.change(ctx, decodeKeys(keys[:n]), cursorAfter); err != nil {
			return nil, err
		}
		keys = keys[n:]
		if len(keys) > 0 && r.shouldPause() {
			return keys[0], nil
		}
	}
	return set.below, nil
}

// collect runs the query, and returns the stored keys of the matching records, starting at the given key. If the
// keys do not all fit in memory, it keeps the lowest ones.
func (r *changeRun) collect(ctx context.Context, run *Run, from []byte) (*keySet, error) {
	set := &keySet{from: from, maxBytes: maxKeyBytes}
	run.perShard = true
	// Stop at a torn read if the remaining keys are not wanted: a fallback scan does not need them, and a sweep
	// that may pause has no time to collect them.
	run.stopIfTorn = (r.mayScan(run) && r.query.Limit == 0) || (r.Update == nil && r.mayPause())
	err := run.Each(ctx, func(record Record) bool {
		set.add(key.AppendStored(nil, record.HashKey, record.SortKey))
		return true
	})
	if err != nil && !errors.Is(err, errTorn) {
		return nil, err
	}
	if set.below != nil && r.query.Limit > 0 { // a second run could select different records within the limit
		return nil, refuse(ErrInvalid, "the keys of %d records exceed %d MiB; lower the limit or omit it",
			r.query.Limit, set.maxBytes>>20)
	}
	set.sort()
	return set, nil
}

func decodeKeys(stored [][]byte) []Key {
	keys := make([]Key, len(stored))
	for i := range stored {
		_, keys[i].HashKey, keys[i].SortKey, _ = key.DecodeStored(stored[i]) // cannot fail: all keys are checked
	}
	return keys
}

// A keySet collects the stored keys that are within a half-open range. Whenever the total size of the keys would
// exceed maxBytes, the set drops its highest keys and lowers the upper bound of the range.
type keySet struct {
	from, below []byte // below is nil as long as all keys fit
	maxBytes    int
	keys        [][]byte
	bytes       int
}

func (s *keySet) add(k []byte) {
	if bytes.Compare(k, s.from) < 0 || s.below != nil && bytes.Compare(k, s.below) >= 0 {
		return
	}
	s.keys = append(s.keys, k)
	s.bytes += len(k) + keyOverhead
	if s.bytes > s.maxBytes {
		s.shrink()
	}
}

// shrink removes the highest keys to free a quarter of the memory. It keeps at least one key.
func (s *keySet) shrink() {
	s.sort()
	s.bytes = 0
	for i, k := range s.keys {
		if s.bytes > s.maxBytes/4*3 {
			s.below = k
			s.keys = slices.Delete(s.keys, i, len(s.keys))
			return
		}
		s.bytes += len(k) + keyOverhead
	}
}

// sort sorts the keys and removes duplicates.
func (s *keySet) sort() {
	slices.SortFunc(s.keys, bytes.Compare)
	s.keys = slices.CompactFunc(s.keys, bytes.Equal)
}
