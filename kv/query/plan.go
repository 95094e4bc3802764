package query

import (
	"bytes"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// Plan is how a shard answers a kv.Select. It knows no storage, so that replicas and package fakekv share it.
// It is not for concurrent use.
type Plan struct {
	*kv.Select
	// Answer is filled in, except for what only the read can tell.
	Answer kv.Selected
	// Used is the index of the query, or nil.
	Used *fieldindex.Index
	// Spans hold the positions of all records that pass, in the order of the walk.
	Spans []expr.Span

	slots    key.Slots
	sortKeys kv.SortKeys
	scratch  []byte
}

// NewPlan plans q for a shard that has q's first slot, in a table with the declared indexes. Unless Answer has an
// obstacle, the caller goes on to check that the index is built.
func NewPlan(q *kv.Select, shard key.Slots, declared []setting.Index) *Plan {
	p := &Plan{Select: q, Answer: kv.Selected{Shard: shard}, slots: key.Slots{From: q.Slots.From, To: min(q.Slots.To, shard.To)}}
	p.sortKeys = kv.SortKeys(expr.Span(q.SortKeys).And(q.Where.SortKeys()))
	x := p.choose(declared)
	if x != nil {
		p.Used, p.Answer.Index, p.Answer.IndexID = x.Fields, x.Name, x.ID()
	}
	switch {
	case x == nil && q.Index != "":
		p.Answer.Obstacle = kv.NoSuchIndex
	case q.Settled && q.Chosen != p.Answer.IndexID:
		p.Answer.Obstacle = kv.IndexChanged
	case x == nil && len(q.HashKey) == 0 && !q.MayScan:
		p.Answer.Obstacle = kv.NoIndexFits
	case q.Mode != kv.SelectProgress:
		p.findSpans()
	}
	return p
}

// choose returns the named index, or else the oldest of those that the filter narrows by the most paths. The records of
// one hash key are read without an index, unless one is named.
func (p *Plan) choose(declared []setting.Index) (best *setting.Index) {
	most := 0
	for i := range declared {
		switch x := &declared[i]; {
		case x.Name == p.Index:
			return x
		case p.Index != "", len(p.HashKey) > 0, p.Settled && x.ID() != p.Chosen:
		case x.ID() == p.OlderThan:
			return best
		case expr.Span(p.sortKeys).Within(expr.WithPrefix(x.Fields.Prefix)):
			if used := p.Where.Narrow(x.Fields.Paths, nil).Used; used > most {
				best, most = x, used
			}
		}
	}
	return best
}

// ByIndex reports whether positions are those of the chosen index. Otherwise they are stored keys.
func (p *Plan) ByIndex() bool { return p.Used != nil && p.Mode != kv.SelectMissing }

func (p *Plan) findSpans() {
	spans := []expr.Span{spanOfSlots(p.slots)}
	if p.ByIndex() {
		spans = p.Where.Narrow(p.Used.Paths, nil).Spans
	} else if len(p.HashKey) > 0 {
		all := kv.SpanOf(p.HashKey, nil)
		s := expr.Span{From: slices.Concat(all.Lower, p.sortKeys.From), To: all.Upper}
		if p.sortKeys.To != nil {
			s.To = slices.Concat(all.Lower, p.sortKeys.To)
		}
		spans[0] = spans[0].And(s)
	}
	for _, s := range spans {
		if s = s.And(p.Positions); !s.Empty() {
			p.Spans = append(p.Spans, s)
		}
	}
	if p.Reverse {
		slices.Reverse(p.Spans)
	}
}

// Concerns reports whether the query is about a stored key.
func (p *Plan) Concerns(stored []byte) bool {
	slot, hashKey, sortKey, err := key.DecodeStored(stored)
	return err == nil && p.slots.Has(slot) && p.sortKeys.Has(sortKey) && (len(p.HashKey) == 0 || bytes.Equal(hashKey, p.HashKey))
}

// PositionOf returns the position of a record, which is valid until the next call. ok is false if it has none.
func (p *Plan) PositionOf(stored, value []byte) (position []byte, ok bool) {
	if !p.ByIndex() {
		return stored, true
	}
	p.scratch, ok = p.Used.AppendPosition(p.scratch[:0], stored, value)
	return p.scratch, ok
}

// Passes reports whether a record passes the filter.
func (p *Plan) Passes(stored, value []byte) bool {
	_, hashKey, sortKey, _ := key.DecodeStored(stored) // Concerns has checked it
	return p.Where.Match(expr.Row{HashKey: hashKey, SortKey: sortKey, Value: value})
}

// Shown returns what is returned of a value, which is valid until the next call.
func (p *Plan) Shown(value []byte) []byte {
	switch {
	case p.NoValues:
		return nil
	case p.Fields == nil:
		return value
	}
	p.scratch = p.Fields.Project(p.scratch[:0], value)
	return p.scratch
}

func spanOfSlots(s key.Slots) expr.Span {
	lower, upper := s.Bounds()
	return expr.Span{From: lower, To: upper}
}
