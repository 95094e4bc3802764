package query

import (
	"bytes"
	"slices"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
)

// A query's order and cursors tie it to one range of an index, even if a hash key or another element of an array leads
// to far fewer records. A shard then lists those records first, and reads only their entries. Its answer is the same.

const (
	// maxShortlist bounds the records of a shortlist.
	maxShortlist = 512
	// seekCost is about the number of entries that a walk passes in the time that one listed record takes.
	seekCost = 8
	// maxOtherSpans bounds the further elements that are probed.
	maxOtherSpans = 7
)

// Shortlist is a few entries of an index, or a few records, among which are all that pass the filter.
type Shortlist struct {
	// Index is 0 if the spans hold stored keys.
	Index uint64
	Spans []expr.Span
}

// FindShortlist returns a shortlist that is much cheaper to read than the plan's range of its index, or nil.
func (p *Plan) FindShortlist(shard Shard) (best *Shortlist) {
	lists := p.possibleShortlists()
	if len(lists) == 0 || shard.Probe(p.Used.ID(), p.allSpans, shortProbe) < shortProbe {
		return nil
	}
	fewest := maxShortlist
	for i, list := range lists {
		n := shard.Probe(list.Index, list.Spans, fewest)
		if n < fewest {
			best, fewest = &lists[i], n
		}
	}
	if best == nil || shard.Probe(p.Used.ID(), p.allSpans, fewest*seekCost) < fewest*seekCost {
		return nil
	}
	return best
}

func (p *Plan) possibleShortlists() (lists []Shortlist) {
	if maxShortlist*SizeOfSpan(p.Positions) > maxNarrowingBytes {
		return nil
	}
	if p.hashKeys != nil && !p.ofHashKey {
		lists = append(lists, Shortlist{Spans: p.storedSpans()})
	}
	for _, spans := range p.Where.OtherSpans(p.Used.Paths, p.onlyHashKey(), maxOtherSpans) {
		lists = append(lists, Shortlist{Index: p.Used.ID(), Spans: spans})
	}
	return lists
}

// PositionOf returns the position at which the plan would find a record, or nil; see FoundAt.
func (p *Plan) PositionOf(stored, value []byte) []byte {
	for position := range fieldindex.Positions(p.Used, stored, value) {
		if p.withinSpans(position) {
			return bytes.Clone(position)
		}
	}
	return nil
}

// ConfineTo narrows the streams to the positions of a shortlist's records, which it sorts.
func (p *Plan) ConfineTo(positions [][]byte) {
	slices.SortFunc(positions, bytes.Compare)
	var spans []expr.Span
	for _, position := range slices.CompactFunc(positions, bytes.Equal) {
		spans = append(spans, expr.Span{From: position, To: above(position)})
	}
	p.findStreams(spans)
}
