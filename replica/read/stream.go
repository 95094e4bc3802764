package read

import (
	"errors"
	"fmt"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/replica/timeforms"
)

// A shard holds the state of one shard during a read.
type shard struct {
	reader   *Reader
	src      engine.Reader
	snapshot engine.Snapshot // the same object as src, or nil if there is no snapshot
	now      moment
	slots    key.Slots // the slots that the read covers
	records  *scratch  // the records looked up for index entries
	work     kv.Work

	// The following fields are for a select.
	epoch timeforms.Epoch // of the snapshot
	index *kv.IndexState  // the query's index, as the snapshot has it
	part  query.Part
}

// freeze takes a snapshot, so that all further reads see the same point in time. A read with a single
// iterator does not need this.
func (s *shard) freeze(src Source, direct bool) error {
	if s.snapshot != nil {
		return nil
	}
	s.epoch = timeforms.Now()
	snapshot, err := src.NewSnapshot(engine.SnapshotOptions{Direct: direct})
	if err != nil {
		return fmt.Errorf("take a snapshot: %w", err)
	}
	s.src, s.snapshot = snapshot, snapshot
	return nil
}

// close releases the snapshot, and adds the read's work to the shard's totals. The streams must be closed
// first.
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

// needs specifies how much of each record a read requires.
type needs uint8

const (
	needsValues needs = iota
	needsKeys
	// needsCount is for a read that counts every live record. Such a read must not stop in the middle of an
	// engine page, because engine.Page.Counted does not identify the records that it includes.
	needsCount
)

// recordOptions returns iterator options that read only as much of each record as n requires, including what
// is needed to check that the record is live.
func (s *shard) recordOptions(n needs, reverse bool) engine.IterOptions {
	// Enough for the longest header, plus the value up to the end of the longest set name.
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

// A stream reads a list of key spans from one shard, page by page. It is the only type that opens iterators,
// and it also serves as the source for walks over records.
type stream struct {
	shard    *shard
	options  engine.IterOptions // without bounds
	span     kv.Span            // the current span
	rest     []kv.Span          // the remaining spans, in walk order
	counted  int                // see engine.Page.Counted
	consumer engine.Consumer    // may be nil

	iter engine.Iter
	*scratch
}

// fill reads the next page. The page covers at least one row unless the stream has ended.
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

// moveTo makes span the current span.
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
	for i := range batch { // assign field by field, because copying a whole struct costs twice as much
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

// Most walks of unknown length stop almost immediately, so their pages start small and grow.
const (
	firstPageRows = 2
	pageGrowth    = 8
)

var errLate = errors.New("the read has exceeded its time limit")

// each calls visit for each row until visit returns false, and then closes the stream. It is for reads that
// do not return a page of records.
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
