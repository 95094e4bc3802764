package read

import (
	"bytes"
	"container/heap"
	"errors"
	"fmt"
	"math"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// maxLookups is the maximum number of records looked up in one batch.
const maxLookups = 128

// entries is the row source for a walk over an index. It merges streams of index entries from one or more
// shards; walk.lookUp then fetches the records. The shards must be frozen.
type entries struct {
	headLen  int // length of the prefix that precedes the position in an entry's key
	recordAt func(position []byte) (stored []byte)
	// wants filters entries before their records are looked up.
	wants func(c *candidate) bool
	// countsOtherSlots counts entries that belong to other slots as examined. It is set if no other request
	// covers those entries.
	countsOtherSlots bool

	streams   []*entryStream
	queue     entryQueue // the streams that are not exhausted
	started   bool
	positions *scratch // copies of the batch's positions, which must outlive their streams' pages
	lastRank  []byte
}

// An entryStream is a stream of index entries, with a cursor into its current page.
type entryStream struct {
	stream
	skip int // see candidate
	// state is the initial state of the entries that are not filtered out.
	state candidateState

	at   int
	rank []byte // rank of the current entry, or nil if the page is exhausted
}

// entryOptions returns the iterator options for reading a field index. An entry has the same expiry as its
// record, unless a deferred rule has changed the record's expiry. GoneAtMS is therefore set only if the
// entries' expiries are reliable.
func (s *shard) entryOptions(reverse bool) engine.IterOptions {
	o := engine.IterOptions{Reverse: reverse, ValuePrefix: record.MaxHeaderLen, Label: "select"}
	if s.snapshot.Verbatim() {
		o.GoneAtMS = record.StartMS(s.now.sec)
	}
	return o
}

func (e *entries) add(s *shard, o engine.IterOptions, spans []kv.Span, skip int, state candidateState) {
	e.queue.reverse = o.Reverse
	rows := stream{shard: s, options: o, rest: spans}
	e.streams = append(e.streams, &entryStream{stream: rows, skip: skip, state: state})
}

func (e *entries) close() {
	for _, s := range e.streams {
		s.close()
	}
	if e.positions != nil {
		putScratch(e.positions)
	}
}

func (e *entries) fetch(batch []candidate, rows, size int) ([]candidate, error) {
	if !e.started {
		if err := e.start(rows, size); err != nil {
			return batch, err
		}
	}
	e.positions.buf = e.positions.buf[:0]
	for len(batch) < rows && len(e.positions.buf) < size && e.queue.Len() > 0 {
		s := e.queue.streams[0]
		if s.rank == nil && len(batch) > 0 && e.queue.Len() == 1 { // avoid a refill, because this batch may be enough
			break
		}
		if s.rank != nil {
			batch = append(batch, candidate{})
			e.describe(s, &batch[len(batch)-1])
			e.moveTo(s, s.at+1)
		} else if err := e.refill(s, rows-len(batch), size); err != nil {
			return batch, err
		}
		switch {
		case s.page.Len() == 0:
			heap.Pop(&e.queue)
		// a stream with an exhausted page stays at the top, and is refilled when needed
		case s.rank != nil && e.queue.Len() > 1:
			heap.Fix(&e.queue, 0)
		}
	}
	return batch, nil
}

// start reads the first page of each stream. Hashing distributes entries evenly, so it requests each stream's
// expected share plus two standard deviations.
func (e *entries) start(rows, size int) error {
	e.started, e.positions = true, getScratch()
	share := float64(rows) / float64(max(len(e.streams), 1))
	for _, s := range e.streams {
		if err := e.refill(s, min(rows, int(share+2*math.Sqrt(share))+1), size); err != nil {
			return err
		}
		if s.rank != nil {
			e.queue.Push(s)
		}
	}
	heap.Init(&e.queue)
	return nil
}

func (e *entries) refill(s *entryStream, rows, size int) error {
	if s.scratch != nil && e.queue.Len() > 1 { // the other streams will supply some of the rows
		rows = min(rows+1, 2*s.page.Len())
	}
	if err := s.fill(rows, max(size/len(e.streams), pageSlack)); err != nil {
		return err
	}
	e.moveTo(s, 0)
	return nil
}

func (e *entries) moveTo(s *entryStream, at int) {
	s.at, s.rank = at, nil
	if at < s.page.Len() {
		entry := s.page.Key(at)
		s.rank = entry[min(e.headLen+s.skip, len(entry)):]
	}
}

// describe fills in c from the stream's current entry. Entries are sorted by value rather than by slot, so
// entries of other slots, including those left over from a split, have to be skipped one at a time.
func (e *entries) describe(s *entryStream, c *candidate) {
	start := len(e.positions.buf)
	e.positions.buf = append(e.positions.buf, s.page.Key(s.at)[e.headLen:]...)
	c.position = e.positions.buf[start:]
	c.shard = s.shard
	c.skip = uint16(len(c.position) - len(s.rank))
	c.state = s.state
	e.classify(c, s.page.Value(s.at), s.options.GoneAtMS)
	if len(e.streams) > 1 {
		e.noteTie(c)
	}
}

// classify finds the record of an entry, and changes its state if the record need not be looked up.
func (e *entries) classify(c *candidate, header []byte, goneAtMS uint64) {
	c.stored = e.recordAt(c.position)
	expired := object.Expiry{OwnMS: record.LastMSOf(header)}.Over(goneAtMS)
	switch owned := c.shard.slots.Owns(c.stored); {
	case !expired && !owned && e.countsOtherSlots:
		c.state = rejected
	case expired || !owned || !e.wants(c):
		c.state = ignored
	}
}

func (e *entries) noteTie(c *candidate) {
	c.tied = bytes.Equal(c.rank(), e.lastRank)
	e.lastRank = append(e.lastRank[:0], c.rank()...)
}

// An entryQueue is a heap of streams, with the stream that has the walk's next entry at the top.
type entryQueue struct {
	streams []*entryStream
	reverse bool
}

func (q *entryQueue) Len() int      { return len(q.streams) }
func (q *entryQueue) Swap(i, j int) { q.streams[i], q.streams[j] = q.streams[j], q.streams[i] }
func (q *entryQueue) Push(s any)    { q.streams = append(q.streams, s.(*entryStream)) }

func (q *entryQueue) Pop() any {
	last := q.streams[len(q.streams)-1]
	q.streams = q.streams[:len(q.streams)-1]
	return last
}

func (q *entryQueue) Less(i, j int) bool {
	if q.reverse {
		i, j = j, i
	}
	return bytes.Compare(q.streams[i].rank, q.streams[j].rank) < 0
}

// lookUp fetches the record that the index entry ahead[0] points to. The same engine call fetches the records of
// later entries from the same shard, if the page is likely to need them.
func (w *walk) lookUp(ahead []candidate) error {
	s := ahead[0].shard
	if s.records == nil {
		s.records = getScratch()
	}
	keys, picks := s.records.keys[:0], s.records.picks[:0]
	for i, left := 0, w.likelyNeeded(); i < len(ahead) && left > 0 && len(keys) < maxLookups; i++ {
		c := &ahead[i]
		if c.state != ignored {
			left--
		}
		if c.state == unfetched && c.shard == s {
			keys, picks = append(keys, c.stored), append(picks, i)
		}
	}
	s.records.keys, s.records.picks = keys, picks

	page := &s.records.page
	err := s.src.MultiGet(keys, page)
	for errors.Is(err, engine.ErrTooMuch) && len(keys) > 1 {
		keys = keys[:len(keys)/2]
		err = s.src.MultiGet(keys, page)
	}
	if err != nil {
		return fmt.Errorf("get %d records: %w", len(keys), err)
	}
	s.records.filled()
	s.work.Lookups += len(keys)
	s.work.Bytes += page.Bytes()
	for i := range keys {
		c := &ahead[picks[i]]
		c.row, c.state = page.Value(i), fetched
		if !page.Found(i) {
			c.state = rejected
		}
	}
	return nil
}

// getLive looks up a single record, whose value the caller is about to parse.
func (w *walk) getLive(s *shard, stored []byte, rec *kv.Record) (live bool, err error) {
	row, found, err := s.src.Get(stored, nil)
	s.work.Lookups++
	s.work.Bytes += len(row)
	if err != nil || !found {
		return false, err
	}
	status, err := decodeLive(stored, row, s.now, rec)
	if status != kv.OK {
		return false, err
	}
	s.work.Filtered += w.passes * len(rec.Value)
	return true, nil
}

// likelyNeeded estimates how many more records the page will examine, capped at what fits in one batch.
func (w *walk) likelyNeeded() int {
	n := max(w.stillWanted(), (w.examined-w.taken)/2)
	_, size := w.batchSize()
	work := w.work()
	if work.Lookups == 0 { // the size of the records is not known yet
		const guessedBytes = 4 << 10
		return max(min(n, size/guessedBytes), 1)
	}
	return max(min(n, size/(work.Bytes/work.Lookups+1)), 1)
}
