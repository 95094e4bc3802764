package read

import (
	"bytes"
	"container/heap"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
)

const (
	// A lane first reads minLaneRows entries, and later half as many as it has read so far.
	minLaneRows = 16
	// longRun is the number of entries with one value after which the rest of them get lanes of their own.
	longRun = 8
)

// rankedEntries is the row source for a walk over an index whose order differs from the order of its ranks. It reads
// each expr.Lane only as far as necessary, and releases an entry once no lane can have an earlier one. The shards must
// be frozen. See docs/design/0092-times.md.
type rankedEntries struct {
	entries *entries // classifies the entries
	walk    *walk
	shards  []*shard
	// wanted contains the ranks that the walk is to return, and ranks those of the current pass over the lanes. They
	// differ if the pass had to drop waiting entries.
	wanted, ranks expr.Span

	started   bool
	lanes     laneQueue
	waiting   *waitingList
	openLanes int
	scratch   *scratch
	document  expr.Document
}

// A lane reads an expr.Lane from one shard.
type lane struct {
	expr.Lane
	stream stream
	skip   int // see candidate
	read   int // entries
}

func newRankedEntries(e *entries, w *walk, shards []*shard, ranks expr.Span) *rankedEntries {
	return &rankedEntries{
		entries: e, walk: w, shards: shards, wanted: ranks, ranks: ranks,
		lanes: laneQueue{reverse: w.reverse}, waiting: newWaitingList(w.reverse), scratch: getScratch(),
	}
}

func (r *rankedEntries) close() {
	for _, l := range r.lanes.items {
		l.stream.moveTo(kv.Span{})
	}
	putScratch(r.scratch)
	r.waiting.release()
}

func (r *rankedEntries) fetch(batch []candidate, rows, size int) ([]candidate, error) {
	if !r.started {
		r.started = true
		r.beginPass()
		// The next page may have to repeat the work that precedes the first entry, so that work must not end this page.
		defer r.walk.forgive(r.walk.work())
	}
	for len(batch) < rows && size > 0 {
		switch {
		case r.hasNext():
			batch = append(batch, candidate{})
			c := &batch[len(batch)-1]
			r.waiting.pop(c)
			c.stored = r.entries.recordAt(c.entry)
			r.entries.noteTie(c)
			size -= len(c.position)
		case r.lanes.Len() > 0:
			if err := r.readLane(); err != nil {
				return batch, err
			}
		case r.wanted.Within(r.ranks):
			return batch, nil
		default:
			r.wanted = r.wanted.And(r.ranks.Beyond(r.walk.reverse))
			r.ranks = r.wanted
			r.beginPass()
		}
	}
	return batch, nil
}

func (r *rankedEntries) beginPass() {
	for _, s := range r.shards {
		for _, stream := range s.part.Streams {
			for _, span := range stream.Spans {
				r.addLanes(s, stream.Skip, s.part.Ranking.Lanes(span, r.ranks))
			}
		}
	}
}

func (r *rankedEntries) addLanes(s *shard, skip int, lanes []expr.Lane) {
	for i := range lanes {
		rows := stream{shard: s, options: s.entryOptions(r.walk.reverse), scratch: r.scratch}
		heap.Push(&r.lanes, &lane{Lane: lanes[i], stream: rows, skip: skip})
	}
}

// hasNext reports whether the first waiting entry precedes all unread entries.
func (r *rankedEntries) hasNext() bool {
	head := r.waiting.head()
	if head == nil || r.lanes.Len() == 0 {
		return head != nil
	}
	rank, unread := head.rank(), r.lanes.items[0].Ranks
	if r.walk.reverse {
		return unread.To != nil && bytes.Compare(rank, unread.To) >= 0
	}
	return bytes.Compare(rank, unread.From) < 0
}

// readLane reads some entries from the lane that can have the earliest.
func (r *rankedEntries) readLane() error {
	l := r.lanes.items[0]
	s, page := l.stream.shard, &r.scratch.page
	if l.Ended() || l.Ranks.And(r.ranks).Empty() {
		r.pause(heap.Pop(&r.lanes).(*lane))
		return nil
	}
	if l.stream.span.Lower == nil {
		l.stream.moveTo(engineSpans(s.index.ID(), []expr.Span{l.Keys})[0])
		r.openLanes++
	}
	if err := l.stream.fill(min(max(l.read/2, minLaneRows), pageRows), pageBytes); err != nil {
		return err
	}
	n := page.Len()
	if n == 0 {
		r.pause(heap.Pop(&r.lanes).(*lane))
		return nil
	}
	if err := r.admit(l, page); err != nil {
		return err
	}
	var earlier []byte
	if n >= longRun {
		earlier = page.Key(n - longRun)[engine.FieldEntryHeadLen:]
	}
	more, seek := s.part.Ranking.Advance(&l.Lane, earlier, page.Key(n - 1)[engine.FieldEntryHeadLen:], r.ranks)
	if l.read += n; seek {
		l.read = 0
	}
	if seek || r.openLanes > maxStreams {
		r.pause(l)
	}
	heap.Fix(&r.lanes, 0)
	r.addLanes(s, l.skip, more)
	return nil
}

// pause closes the iterator of a lane.
func (r *rankedEntries) pause(l *lane) {
	if l.stream.span.Lower != nil {
		l.stream.moveTo(kv.Span{})
		r.openLanes--
	}
}

// admit adds those entries of a page to the waiting ones that belong to the lane and to the current pass.
func (r *rankedEntries) admit(l *lane, page *engine.Page) (err error) {
	s := l.stream.shard
	var c candidate
	load := func() *expr.Document {
		if c.state != unfetched || err != nil {
			return nil
		}
		var rec kv.Record
		var live bool
		if live, err = r.walk.getLive(s, c.stored, &rec); !live {
			return nil
		}
		_, hashKey, sortKey, _ := key.DecodeStored(c.stored) // already validated by entries.wants
		r.document.Reset(expr.Row{HashKey: hashKey, SortKey: sortKey, Value: rec.Value})
		return &r.document
	}
	for i := 0; i < page.Len() && err == nil; i++ {
		entry := page.Key(i)[engine.FieldEntryHeadLen:]
		c = candidate{position: entry, shard: s, skip: uint16(l.skip), state: unfetched}
		r.entries.classify(&c, page.Value(i), l.stream.options.GoneAtMS)
		ranked, ok := s.part.Ranking.AppendRank(append(r.scratch.buf[:0], entry[:l.skip]...), &l.Lane, entry, load)
		if r.scratch.buf = ranked; !ok || !r.ranks.Has(ranked[l.skip:]) {
			continue
		}
		c.position, c.entry = ranked, entry
		if r.waiting.add(&c); r.waiting.full() {
			r.endPassAt(r.waiting.shrink())
		}
	}
	r.waiting.merge()
	return err
}

// endPassAt leaves the entries after the given rank, if it is not nil, to another pass.
func (r *rankedEntries) endPassAt(last []byte) {
	switch {
	case last == nil:
	case r.walk.reverse:
		r.ranks.From = bytes.Clone(last)
	default:
		r.ranks.To = above(last)
	}
}

// A laneQueue is a heap, with the lane that can have the earliest entry at the top.
type laneQueue struct {
	items   []*lane
	reverse bool
}

func (q *laneQueue) Len() int      { return len(q.items) }
func (q *laneQueue) Swap(i, j int) { q.items[i], q.items[j] = q.items[j], q.items[i] }
func (q *laneQueue) Push(l any)    { q.items = append(q.items, l.(*lane)) }

func (q *laneQueue) Pop() any {
	last := q.items[len(q.items)-1]
	q.items = q.items[:len(q.items)-1]
	return last
}

func (q *laneQueue) Less(i, j int) bool {
	a, b := &q.items[i].Ranks, &q.items[j].Ranks
	if q.reverse {
		return !a.Within(expr.Span{To: b.To})
	}
	return bytes.Compare(a.From, b.From) < 0
}
