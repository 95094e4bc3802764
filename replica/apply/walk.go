package apply

import (
	"bytes"
	"slices"

	"github.com/google/btree"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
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

// A large write is often followed by a few walks of other hash keys. To see that more than manyUnplaced writes lie
// outside a span is far cheaper than to sort them, and a run does so up to maxGlances times.
const (
	manyUnplaced = 256
	maxGlances   = 8
)

// order brings the sorted index up to date with the writes in a span. It is built lazily, so runs without range
// reads do not pay for it.
func (v *overlay) order(s kv.Span) {
	if v.ordered == nil {
		v.ordered = btree.NewG(placedDegree, placed.before)
	}
	if unplaced := v.writes[v.placed:]; len(unplaced) > manyUnplaced && v.glances < maxGlances {
		if v.glances++; !slices.ContainsFunc(unplaced, func(p pending) bool { return s.Has(p.key) }) {
			return
		}
	}
	for ; v.placed < len(v.writes); v.placed++ {
		v.ordered.ReplaceOrInsert(placed{v.writes[v.placed].key, int32(v.placed)})
	}
}

// next returns the latest write to the lowest key in a span, or to the highest key if
// backwards. It returns nil if the run has written nothing there.
func (v *overlay) next(s kv.Span, backwards bool) *pending {
	if len(v.writes) == 0 {
		return nil
	}
	v.order(s)
	var out *pending
	take := func(p placed) bool {
		out = &v.writes[p.write]
		return false
	}
	if backwards {
		v.ordered.DescendLessOrEqual(placed{key: s.Upper}, func(p placed) bool {
			return bytes.Equal(p.key, s.Upper) || take(p)
		})
	} else {
		v.ordered.AscendGreaterOrEqual(placed{key: s.Lower}, take)
	}
	if out == nil || !s.Has(out.key) {
		return nil
	}
	return out
}

// walk calls visit for each live record in [lower, upper) until it returns false. It merges the
// engine's rows with the writes of the run, which take precedence.
//
// visit may write. The walk sees writes to keys that it has yet to reach, and never returns to a
// key that it has passed. Key and value are valid only during the call.
func (o *op) walk(lower, upper []byte, backwards bool, visit func(key []byte, rec found) (more bool, err error)) error {
	options := o.liveOptions(record.StartMS(o.nowSec), kv.Span{Lower: lower, Upper: upper})
	options.Reverse = backwards
	return o.walkRows(options, func(k []byte, rec found) (bool, error) {
		if !o.resolve(k, &rec) || !o.visible(k, &rec) {
			return true, nil
		}
		return visit(k, rec)
	})
}

// liveOptions let the engine leave out the records of a span that are gone at a time. Whether it does differs
// between replicas.
func (o *op) liveOptions(ms uint64, s kv.Span) engine.IterOptions {
	options := engine.IterOptions{Lower: s.Lower, Upper: s.Upper, GoneAtMS: ms, Skip: o.run.hidden}
	o.state.Deferred.Prepare(&options)
	return options
}

// walkRows is walk for all rows as they are stored, whether or not they are alive.
func (o *op) walkRows(options engine.IterOptions, visit func(key []byte, rec found) (more bool, err error)) error {
	c := o.openCursor(options)
	defer c.close()
	for c.next() {
		if c.gone {
			continue
		}
		if more, err := visit(c.key, c.rec); err != nil || !more {
			return err
		}
	}
	return c.err
}

// deadRun is the number of dead rows in succession that cost about as much as a seek.
const deadRun = 8

// sight says which records a walk shows, at a time within the present second.
type sight struct {
	// It shows those that are alive at hidesMS, unless a deferred rule has ended their hash key by ms.
	ms, hidesMS uint64
	// vacant is where earlier walks have found nothing to show. Their times must not have been later.
	vacant *clearedSpans
}

// exactly is the sight of the records that are alive at a millisecond.
func (o *op) exactly(ms uint64) sight { return sight{ms, ms, &o.run.vacant} }

// openCursorAt lets the engine leave out only what the sight hides, so all replicas show the same records.
func (o *op) openCursorAt(at sight, s kv.Span) cursor {
	options := o.liveOptions(at.ms, s)
	options.GoneAtMS = min(options.GoneAtMS, max(at.hidesMS, record.StartMS(o.nowSec)))
	return o.openCursor(options)
}

// walkAt is a walk forwards for a visitor that does not write.
//
// Each field that is added walks to the first live one. So that they do not all step over the same deleted fields,
// it notes long runs of dead rows as vacant, and seeks across those that are.
func (o *op) walkAt(at sight, s kv.Span, visit func(key []byte, rec object.Record) (more bool)) error {
	c := o.openCursorAt(at, s)
	defer c.close()
	var vacantFrom []byte
	for dead := 0; c.next(); {
		if !c.gone && o.resolve(c.key, &c.rec) && o.visible(c.key, &c.rec) && !c.rec.Expiry().Over(at.hidesMS) {
			if dead > deadRun {
				at.vacant.claim(kv.Span{Lower: vacantFrom, Upper: bytes.Clone(c.key)}, o.run.writes)
			}
			if dead, vacantFrom = 0, nil; !visit(c.key, objectRecord(&c.rec)) {
				return nil
			}
			continue
		}
		if dead++; dead%deadRun != 0 {
			continue
		}
		if vacantFrom == nil {
			vacantFrom = bytes.Clone(c.key)
		}
		if end := at.vacant.endOf(c.key, o.run.writes); end != nil {
			c.close()
			c = o.openCursorAt(at, kv.Span{Lower: end, Upper: s.Upper})
		}
	}
	if vacantFrom != nil && c.err == nil {
		at.vacant.claim(kv.Span{Lower: vacantFrom, Upper: bytes.Clone(s.Upper)}, o.run.writes)
	}
	return c.err
}
