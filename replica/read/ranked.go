package read

import (
	"bytes"
	"container/heap"
	"slices"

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
	// maxWaitingBytes limits the entries that wait for their turn. waitingOverhead is the size of one without its keys.
	maxWaitingBytes = 8 << 20
	waitingOverhead = 160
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

	started      bool
	lanes        queue[*lane]
	waiting      queue[*candidate]
	waitingBytes int
	openLanes    int
	scratch      *scratch
	document     expr.Document
}

// A lane reads an expr.Lane from one shard.
type lane struct {
	expr.Lane
	stream stream
	skip   int // see candidate
	read   int // entries
}

func newRankedEntries(e *entries, w *walk, shards []*shard, ranks expr.Span) *rankedEntries {
	r := &rankedEntries{entries: e, walk: w, shards: shards, wanted: ranks, ranks: ranks, scratch: getScratch()}
	r.lanes.before = func(a, b *lane) bool {
		if w.reverse {
			return b.Ranks.To != nil && (a.Ranks.To == nil || bytes.Compare(a.Ranks.To, b.Ranks.To) > 0)
		}
		return bytes.Compare(a.Ranks.From, b.Ranks.From) < 0
	}
	r.waiting.before = func(a, b *candidate) bool { return r.compare(a, b) < 0 }
	return r
}

func (r *rankedEntries) compare(a, b *candidate) int {
	if r.walk.reverse {
		a, b = b, a
	}
	return bytes.Compare(a.rank(), b.rank())
}

func (r *rankedEntries) close() {
	for _, l := range r.lanes.items {
		l.stream.moveTo(kv.Span{})
	}
	putScratch(r.scratch)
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
			c := r.waiting.pop()
			r.waitingBytes -= sizeOfWaiting(c)
			r.entries.noteTie(c)
			batch, size = append(batch, *c), size-len(c.position)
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
		r.lanes.push(&lane{Lane: lanes[i], stream: rows, skip: skip})
	}
}

// hasNext reports whether the first waiting entry precedes all unread entries.
func (r *rankedEntries) hasNext() bool {
	if r.waiting.Len() == 0 || r.lanes.Len() == 0 {
		return r.waiting.Len() > 0
	}
	rank, unread := r.waiting.items[0].rank(), r.lanes.items[0].Ranks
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
		r.pause(r.lanes.pop())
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
		r.pause(r.lanes.pop())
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
	var keys []byte
	var admitted []candidate
	for i := 0; i < page.Len() && err == nil; i++ {
		entry := page.Key(i)[engine.FieldEntryHeadLen:]
		c = candidate{position: entry, shard: s, skip: uint16(l.skip), state: unfetched}
		r.entries.classify(&c, page.Value(i), l.stream.options.GoneAtMS)
		ranked, ok := s.part.Ranking.AppendRank(append(r.scratch.buf[:0], entry[:l.skip]...), &l.Lane, entry, load)
		if r.scratch.buf = ranked; !ok || !r.ranks.Has(ranked[l.skip:]) {
			continue
		}
		if admitted == nil {
			admitted, keys = make([]candidate, 0, page.Len()-i), make([]byte, 0, 2*page.Bytes()*(page.Len()-i)/page.Len())
		}
		c.position, c.entry = ranked, entry
		admitted = append(admitted, c)
		kept := &admitted[len(admitted)-1]
		keys = r.own(kept, keys)
		r.waiting.push(kept)
		if r.waitingBytes += sizeOfWaiting(kept); r.waitingBytes > maxWaitingBytes {
			r.dropLatest()
		}
	}
	return err
}

// own copies the keys of a candidate into the free capacity of buf if they fit, and returns the rest of that capacity.
func (r *rankedEntries) own(c *candidate, buf []byte) (rest []byte) {
	buf = append(append(slices.Grow(buf, len(c.position)+len(c.entry)), c.position...), c.entry...)
	c.position, c.entry = slices.Clip(buf[:len(c.position)]), slices.Clip(buf[len(c.position):])
	c.stored = r.entries.recordAt(c.entry)
	return buf[len(buf):]
}

func sizeOfWaiting(c *candidate) int { return waitingOverhead + len(c.position) + len(c.entry) }

// dropLatest leaves the later half of the waiting entries to another pass.
func (r *rankedEntries) dropLatest() {
	all := r.waiting.items
	slices.SortFunc(all, r.compare) // a sorted list is a heap
	last := all[len(all)/2].rank()
	if r.walk.reverse {
		r.ranks.From = bytes.Clone(last)
	} else {
		r.ranks.To = above(last)
	}
	r.waiting.items = slices.DeleteFunc(all, func(c *candidate) bool { return !r.ranks.Has(c.rank()) })
	r.waitingBytes = 0
	for i, c := range r.waiting.items { // the dropped entries share their memory with these
		r.waiting.items[i] = new(*c)
		r.own(r.waiting.items[i], nil)
		r.waitingBytes += sizeOfWaiting(c)
	}
}

// A queue is a heap, with the item that comes before all others at the top.
type queue[T any] struct {
	items  []T
	before func(a, b T) bool
}

func (q *queue[T]) Len() int           { return len(q.items) }
func (q *queue[T]) Less(i, j int) bool { return q.before(q.items[i], q.items[j]) }
func (q *queue[T]) Swap(i, j int)      { q.items[i], q.items[j] = q.items[j], q.items[i] }
func (q *queue[T]) Push(item any)      { q.items = append(q.items, item.(T)) }

func (q *queue[T]) Pop() any {
	last := q.items[len(q.items)-1]
	q.items = slices.Delete(q.items, len(q.items)-1, len(q.items))
	return last
}

func (q *queue[T]) push(item T) { heap.Push(q, item) }

func (q *queue[T]) pop() T { return heap.Pop(q).(T) }
