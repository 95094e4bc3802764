package read

import (
	"errors"
	"fmt"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// shard is one shard's part in a read.
type shard struct {
	reader   *Reader
	src      engine.Reader
	snapshot engine.Snapshot // which is src too, or nil
	now      moment
	slots    key.Slots // that the read is about
	records  *scratch  // that were looked up for index entries
	work     kv.Work
}

// freeze makes all further reads see one moment. A single iterator does that by itself.
func (s *shard) freeze(src Source, direct bool) error {
	if s.snapshot != nil {
		return nil
	}
	snapshot, err := src.NewSnapshot(engine.SnapshotOptions{Direct: direct})
	if err != nil {
		return fmt.Errorf("take a snapshot: %w", err)
	}
	s.src, s.snapshot = snapshot, snapshot
	return nil
}

// close is called after the streams have been closed. It adds the work to the shard's totals.
func (s *shard) close() {
	if s.snapshot != nil {
		s.snapshot.Close()
	}
	if s.records != nil {
		putScratch(s.records)
	}
	if s.work.Rows > 0 {
		s.reader.Examined.Add(uint64(s.work.Rows))
		s.reader.Cost.Add(uint64(s.work.Cost()))
	}
}

// needs is how much of each record a read has to see.
type needs uint8

const (
	needsValues needs = iota
	needsKeys
	// needsCount is for a read that counts every live record. No limit may end it within a page, since
	// engine.Page.Counted does not tell where its records lie.
	needsCount
)

// recordOptions asks the engine for as little of each record as it takes to tell whether that is alive.
func (s *shard) recordOptions(n needs, reverse bool) engine.IterOptions {
	// The longest header, and the beginning of the value up to the end of the longest set name.
	const headerAndSet = 512
	o := engine.IterOptions{
		Reverse: reverse, GoneAtMS: record.StartMS(s.now.sec), Cached: true, Direct: true, Label: "read",
	}
	switch {
	case n == needsValues:
	case s.now.drops != nil:
		o.ValuePrefix = headerAndSet
	case n == needsCount:
		o.Counts, o.ValuePrefix = true, record.MaxHeaderLen
	default:
		o.ValuePrefix = record.HeaderLen
	}
	return o
}

// stream reads some spans of one shard, page by page. It alone opens iterators, and it is the source of records.
type stream struct {
	shard    *shard
	options  engine.IterOptions // without bounds
	span     kv.Span            // at hand
	rest     []kv.Span          // in the order of the walk
	counted  int                // see engine.Page.Counted
	consumer engine.Consumer    // may be nil

	iter engine.Iter
	*scratch
}

// fill replaces the page by the next one, which has walked over no row only at the end.
func (s *stream) fill(rows, size int) error {
	if s.scratch == nil {
		s.scratch = getScratch()
	}
	s.page.Reset()
	for {
		if err := s.fillFromSpan(rows, size); err != nil {
			return fmt.Errorf("iterate: %w", err)
		}
		if s.page.WalkedRows() > 0 || len(s.rest) == 0 {
			return nil
		}
		s.moveTo(s.rest[0])
		s.rest = s.rest[1:]
	}
}

func (s *stream) fillFromSpan(rows, size int) error {
	if s.iter == nil {
		if s.span.Empty() {
			return nil
		}
		o := s.options
		o.Lower, o.Upper = s.span.Lower, s.span.Upper
		iter, err := s.shard.src.NewIter(o)
		if err != nil {
			return err
		}
		s.iter = iter
	}
	if err := engine.NextInPlace(s.iter, rows, size, &s.page, s.consumer); err != nil {
		return err
	}
	s.filled()
	s.counted += s.page.Counted
	s.shard.work.Rows += s.page.WalkedRows()
	s.shard.work.Bytes += s.page.WalkedBytes()
	return nil
}

// moveTo replaces the span at hand.
func (s *stream) moveTo(span kv.Span) {
	if s.iter != nil {
		s.iter.Close()
	}
	s.iter, s.span = nil, span
}

func (s *stream) close() {
	s.moveTo(kv.Span{})
	if s.scratch != nil {
		putScratch(s.scratch)
		s.scratch = nil
	}
}

func (s *stream) fetch(batch []candidate, rows, size int) ([]candidate, error) {
	if err := s.fill(rows, size); err != nil {
		return batch, err
	}
	batch = slices.Grow(batch, s.page.Len())[:s.page.Len()]
	for i := range batch { // field by field, since a copied structure costs twice as much
		c := &batch[i]
		c.position = s.page.Key(i)
		c.stored = c.position
		c.row = s.page.Value(i)
		c.shard = s.shard
		c.skip = 0
		c.state = fetched
		c.tied = false
	}
	return batch, nil
}

// Most walks that do not know how far they will go end at once, so their pages begin small and grow.
const (
	firstPageRows = 2
	pageGrowth    = 8
)

var errLate = errors.New("the read has exceeded its time limit")

// each visits rows until visit returns false, and closes the stream. It is for reads that return no page of records.
func (s *stream) each(t timer, visit func(k, row []byte) (more bool, err error)) error {
	defer s.close()
	for rows := firstPageRows; ; rows = min(pageGrowth*rows, pageRows) {
		if err := s.fill(rows, pageBytes); err != nil || s.page.Len() == 0 {
			return err
		}
		for i := range s.page.Len() {
			if more, err := visit(s.page.Key(i), s.page.Value(i)); err != nil || !more {
				return err
			}
		}
		if t.late() {
			return errLate
		}
	}
}
