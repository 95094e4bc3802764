package apply

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/google/btree"

	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// placed is an entry in the overlay's sorted index of writes.
type placed struct {
	key   []byte
	write int32 // the last one of the key
}

func (p placed) before(other placed) bool { return bytes.Compare(p.key, other.key) < 0 }

const placedDegree = 16 // of the tree; as good as any near it

// order brings the sorted index up to date with v.writes. It is built lazily, so runs without range
// reads do not pay for it.
func (v *overlay) order() {
	if v.ordered == nil {
		v.ordered = btree.NewG(placedDegree, placed.before)
	}
	for ; v.placed < len(v.writes); v.placed++ {
		v.ordered.ReplaceOrInsert(placed{v.writes[v.placed].key, int32(v.placed)})
	}
}

// next returns the latest write to the lowest key in [lower, upper), or to the highest key if
// backwards. It returns nil if the run has written nothing there.
func (v *overlay) next(lower, upper []byte, backwards bool) *pending {
	v.order()
	var out *pending
	take := func(p placed) bool {
		out = &v.writes[p.write]
		return false
	}
	if backwards {
		v.ordered.DescendLessOrEqual(placed{key: upper}, func(p placed) bool {
			return bytes.Equal(p.key, upper) || take(p)
		})
	} else {
		v.ordered.AscendGreaterOrEqual(placed{key: lower}, take)
	}
	if out == nil || bytes.Compare(out.key, lower) < 0 || bytes.Compare(out.key, upper) >= 0 {
		return nil
	}
	return out
}

// The most rows and bytes that a walk fetches from the engine at once.
const (
	walkRows  = 256
	walkBytes = 1 << 20
)

// stored is a cursor over the engine's rows in a range. Most walks stop early, so pages start small
// and double up to walkRows.
type stored struct {
	iter engine.Iter
	page engine.Page
	row  int
	rows int // of the next page: few walks go far
}

// fill loads the next page if the current one is used up. It returns false at the end of the range.
func (s *stored) fill() (ok bool, err error) {
	if s.row < s.page.Len() {
		return true, nil
	}
	s.row = 0
	err = s.iter.Next(s.rows, walkBytes, &s.page)
	s.rows = min(2*s.rows, walkRows)
	return s.page.Len() > 0, err
}

// walk calls visit for each live record in [lower, upper) until it returns false. It merges the
// engine's rows with the writes of the run, which take precedence.
//
// visit may write. The walk sees writes to keys that it has yet to reach, and never returns to a
// key that it has passed. Key and value are valid only during the call.
func (o *op) walk(lower, upper []byte, backwards bool, visit func(key []byte, rec found) (more bool, err error)) error {
	return o.walkAt(record.StartMS(o.nowSec), lower, upper, backwards, visit)
}

// walkAt is walk for a visitor that ignores the records which have expired at a millisecond of the
// present second. Whether it is shown those differs between replicas.
func (o *op) walkAt(ms uint64, lower, upper []byte, backwards bool, visit func(key []byte, rec found) (more bool, err error)) error {
	options := engine.IterOptions{Lower: lower, Upper: upper, Reverse: backwards, GoneAtMS: ms, Skip: o.run.hidden}
	o.state.Deferred.Prepare(&options)
	return o.walkRows(options, func(k []byte, rec found) (bool, error) {
		if !o.resolve(k, &rec) || !o.visible(k, &rec) {
			return true, nil
		}
		return visit(k, rec)
	})
}

// walkRows is walk for all rows as they are stored, whether or not they are alive.
func (o *op) walkRows(options engine.IterOptions, visit func(key []byte, rec found) (more bool, err error)) error {
	lower, upper, backwards := options.Lower, options.Upper, options.Reverse
	if bytes.Compare(lower, upper) >= 0 {
		return nil
	}
	options.Skip, options.Label = slices.Concat(options.Skip, o.run.removed), "apply"
	it, err := o.storage.NewIter(options)
	if err != nil {
		return fmt.Errorf("iterate: %w", err)
	}
	defer it.Close()
	below := stored{iter: it, rows: 1}
	for {
		ok, err := below.fill()
		if err != nil {
			return fmt.Errorf("iterate: %w", err)
		}
		// The overlay is searched anew for each row, since visit may have written to it. The bounds
		// shrink as the walk proceeds, and serve as its cursor there.
		written := o.run.next(lower, upper, backwards)
		if !ok && written == nil {
			return nil
		}
		k, rec, there, err := nearer(&below, written, backwards)
		if err != nil {
			return err
		}
		if backwards {
			upper = bytes.Clone(k)
		} else {
			lower = append(bytes.Clone(k), 0)
		}
		if !there {
			continue
		}
		if more, err := visit(k, rec); err != nil || !more {
			return err
		}
	}
}

// nearer takes the stored row at hand or a write of the run, whichever the walk meets first. One of
// them may be missing. Of the same key, the write replaces the row.
func nearer(below *stored, written *pending, backwards bool) (k []byte, rec found, there bool, err error) {
	if below.row < below.page.Len() {
		switch k = below.page.Key(below.row); {
		case written != nil && bytes.Equal(k, written.key):
			below.row++
		case written == nil || (bytes.Compare(k, written.key) < 0) != backwards:
			rec, err = decode(k, below.page.Value(below.row))
			below.row++
			return k, rec, true, err
		}
	}
	return written.key, written.found, !written.gone, nil
}
