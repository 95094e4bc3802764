package query

import (
	"bytes"
	"slices"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
)

// A query's sort order and cursors tie it to one range of an index, even if a hash key or another array
// element would select far fewer records. In that case a shard first builds a shortlist of those records, and
// then reads only their index entries. The result is the same.

const (
	// maxShortlist is the maximum number of records in a shortlist.
	maxShortlist = 512
	// seekCost is the approximate number of index entries that can be scanned in the time that it takes to look
	// up one shortlisted record.
	seekCost = 8
	// maxOtherSpans is the maximum number of other array elements that are probed.
	maxOtherSpans = 7
)

// A Shortlist is a small set of index entries, or of records, that includes every record that matches the
// filter.
type Shortlist struct {
	// Index is the ID of the index, or 0 if Spans contains stored keys.
	Index uint64
	Spans []expr.Span
}

// FindShortlist returns a shortlist that is much cheaper to read than the plan's index range, or nil if there
// is none.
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

// PositionOf returns the lowest index position of a record that is within the plan's key ranges, or nil if there
// is none. The query returns the record at that position; see FoundAt.
func (p *Plan) PositionOf(x *fieldindex.Index, stored, value []byte) []byte {
	for position := range fieldindex.Positions(x, stored, value) {
		if p.withinSpans(position) {
			return bytes.Clone(position)
		}
	}
	return nil
}

// ConfineTo restricts the streams to the given positions, which are those of a shortlist's records. It sorts
// positions in place.
func (p *Plan) ConfineTo(positions [][]byte) {
	slices.SortFunc(positions, bytes.Compare)
	var spans []expr.Span
	for _, position := range slices.CompactFunc(positions, bytes.Equal) {
		spans = append(spans, expr.Span{From: position, To: above(position)})
	}
	p.findStreams(&p.Part, spans)
}
