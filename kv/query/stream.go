package query

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
)

// A shardStream is the sequence of records, in the query's order, from one shard or from several shards that
// one server merges.
type shardStream struct {
	slots []key.Slots // each range is believed to be within one shard
	rows  []kv.Row    // fetched but not yet delivered
	left  expr.Span   // the unread positions after rows
	ended bool        // nothing remains to be fetched
	// oversized is true if the next record exceeds the stream's share of memory. The record is then only
	// fetched when the merge needs it.
	oversized     bool
	requests      int
	unmatchedRows int // number of records that were examined and did not match
}

func (s *shardStream) needsFetch() bool { return len(s.rows) == 0 && !s.ended }

func (s *shardStream) exhausted() bool { return len(s.rows) == 0 && s.ended }

func (s *shardStream) unasked() bool { return s.requests == 0 && !s.ended }

func (s *shardStream) width() (slots uint32) {
	for _, piece := range s.slots {
		slots += widthOf(piece)
	}
	return slots
}

// restart discards all replies from the shards, and recreates the streams.
func (r *Run) restart() {
	r.streams, r.count = nil, 0
	r.sortsAll = false
	r.planned, r.ordering = false, ordering{}
	if r.order != nil {
		if r.order.mustSort {
			r.ordering.flags = needsSort
		}
		r.top = topList{
			maxRows: min(r.wanted, MaxSorted), maxBytes: r.options.MaxBytes, reverse: r.request.Reverse, ranks: r.order.ranks,
		}
		if b := r.options.ExternalSort; b != nil && !b.isComplete() {
			b.reset(r.order.ranks, r.request.Reverse)
			r.maxReply = reducedPageBytes
		}
	}
	if r.merger != nil {
		r.merger.restartPass()
	}
	var resumed []key.Slots
	for _, s := range r.progress {
		r.addStreams(s, r.table.Layout.cut(s.slots), true)
		resumed = append(resumed, s.slots...)
	}
	r.addStreams(shardStream{left: r.request.Positions}, r.table.Layout.cut(without(r.request.Slots, resumed)), true)
}

// addStreams adds a stream for each of the given shards. Each new stream starts as a copy of the model argument.
// If byServer is true, shards whose leaders are on the same server may share one stream.
func (r *Run) addStreams(model shardStream, shards []key.Slots, byServer bool) {
	byServer = byServer && !r.perShard && len(shards) > 1 && r.mayMergeAtServers()
	ofServer := map[string]*shardStream{}
	for _, slots := range shards {
		if r.hashSlots != nil && !slices.ContainsFunc(r.hashSlots, slots.Has) {
			continue
		}
		var server string
		if byServer {
			server = r.table.ServerOf(uint16(slots.From))
		}
		s := ofServer[server]
		if server == "" || s == nil || len(s.slots) > kv.MaxAlso {
			s = new(model)
			s.slots, s.rows = nil, nil
			r.streams, ofServer[server] = append(r.streams, s), s
		}
		s.slots = append(s.slots, slots)
	}
}

func (r *Run) mayMergeAtServers() bool {
	q := &r.request
	perShard := q.Mode == kv.SelectMissing || q.Mode == kv.SelectProgress || q.Mode == kv.SelectStale
	return r.table.ServerOf != nil && !perShard && (r.byIndex() || !q.Settled)
}

// separateShards gives every unfinished shard its own stream.
func (r *Run) separateShards() {
	for _, s := range r.streams {
		if len(s.slots) > 1 && !s.ended {
			r.addStreams(*s, s.slots[1:], false)
			s.slots = s.slots[:1]
		}
	}
}

// minScans is the number of streams into which a long scan is divided, so that a large shard can use several
// CPUs.
const minScans = 4

// divideScans splits the remaining slots of a scan's streams in half, if there are fewer than minScans
// streams.
func (r *Run) divideScans() {
	if r.byIndex() || r.hashSlots != nil {
		return
	}
	streams := r.batch(nil, (*shardStream).needsFetch)
	for i := 0; i < min(len(streams), minScans-len(streams)); i++ {
		s := streams[i]
		left := slotsWithin(s.slots[0], s.left)
		if s.requests > 1 && left.From+1 < left.To {
			middle := (left.From + left.To) / 2
			s.slots = []key.Slots{{From: left.From, To: middle}}
			r.addStreams(shardStream{left: s.left}, []key.Slots{{From: middle, To: left.To}}, false)
		}
	}
}

// keepServed restricts a stream to the slots that a reply covers, and creates new streams for its other
// slots.
func (r *Run) keepServed(s *shardStream, a *Answer) {
	var served, refused, unknown []key.Slots
	for i, slots := range s.slots {
		var shard key.Slots
		if i == 0 {
			shard = a.Shard
		} else if i <= len(a.Also) {
			shard = a.Also[i-1]
		}
		if !shard.Valid() || !shard.Has(uint16(slots.From)) {
			refused = append(refused, slots)
			continue
		}
		r.table.Layout.learn(shard)
		if r.shards != nil {
			r.shards[shard] = true
		}
		served = append(served, overlap(slots, shard))
		if shard.To < slots.To {
			unknown = append(unknown, guessShards(key.Slots{From: shard.To, To: slots.To}, shard)...)
		}
	}
	s.slots = served
	r.addStreams(shardStream{left: s.left, unmatchedRows: s.unmatchedRows}, refused, false)
	r.addStreams(shardStream{left: s.left, unmatchedRows: s.unmatchedRows}, unknown, true)
}

// batch appends the streams for which test returns true, up to the limit on concurrent requests.
func (r *Run) batch(streams []*shardStream, test func(*shardStream) bool) []*shardStream {
	most := maxScans
	if r.byIndex() && !r.reduces() {
		most = maxCalls
	}
	for _, s := range r.streams {
		if len(streams) < most && test(s) {
			streams = append(streams, s)
		}
	}
	return streams
}

// earliestStream returns the stream whose next position comes first in the query's order, and that position. If
// the stream's next record has not been fetched yet, the position is the earliest one that the record could
// have.
func (r *Run) earliestStream() (first *shardStream, at []byte) {
	for _, s := range r.streams {
		head, ok := r.headOf(s)
		order := bytes.Compare(head, at)
		if r.request.Reverse {
			order = compareEnds(at, head)
		}
		// After a split, a stream may have stopped at an entry that now belongs to its sibling. Break ties so
		// that a cursor at that bound does not repeat the record.
		if ok && (first == nil || order < 0 || order == 0 && s.needsFetch() != r.request.Reverse) {
			first, at = s, head
		}
	}
	return first, at
}

func (r *Run) headOf(s *shardStream) (head []byte, ok bool) {
	if len(s.rows) > 0 {
		return r.placeOf(&s.rows[0]), true
	}
	if s.unasked() && r.request.Settled && !r.byIndex() {
		s.left = s.left.And(spanOfSlots(s.slots[0]))
		s.ended = s.left.Empty()
	}
	return boundOf(s.left, r.request.Reverse), !s.ended
}

// placeOf returns the part of a row's position that determines its order.
func (r *Run) placeOf(row *kv.Row) []byte { return row.Key[expr.KeyLen(row.Key, r.ordering.skip):] }

// compareEnds compares two upper bounds. nil is greater than any other bound.
func compareEnds(a, b []byte) int {
	return cmp.Or(trueFirst(a != nil, b != nil), bytes.Compare(a, b))
}
