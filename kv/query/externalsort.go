package query

import (
	"cmp"
	"errors"
	"fmt"
	"math"

	"github.com/arionkv/arion/internal/extsort"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
)

// defaultSortMemory is the default for ExternalSort.Memory.
const defaultSortMemory = 32 << 20

// ErrSpool is wrapped by the error of a query whose ExternalSort cannot write or read its Spool. The query can
// continue from its last cursor without the ExternalSort.
var ErrSpool = errors.New("cannot sort in temporary storage")

// An ExternalSort lets all pages of a sorted query share one pass over the matches, if no index provides the order.
// The servers rank and sort each of their replies, and the ExternalSort merges those replies.
//
// An ExternalSort serves the consecutive pages of one query, and cannot be used after an error. Their cursors are
// also valid without it. It returns the records as they were during the pass, so it must not outlive the caller's
// operation.
type ExternalSort struct {
	Spool extsort.Spool
	// Limit, if not 0, is the most records that all pages together will request.
	Limit int
	// Memory is the size of the replies at which they are moved to Spool. 0 means 32 MiB.
	Memory int

	ranks expr.Span // the ranks that can still be within Limit
	// runs has a run for each reply. An entry's key is the rank, and its value is the row without a key.
	runs        extsort.Runs
	rows, bytes int // of the runs in memory

	// needed is true if an earlier pass has shown that some shard reads all its matches, although the first did not.
	needed bool

	merge *extsort.Merge // not nil once the pass is complete
	index string         // that the pass has used
}

// isComplete reports whether s holds the rest of the result.
func (s *ExternalSort) isComplete() bool { return s != nil && s.merge != nil }

// reset prepares s for a pass that finds the given ranks.
func (s *ExternalSort) reset(ranks expr.Span, reverse bool) {
	s.ranks = ranks
	s.rows, s.bytes = 0, 0
	// A record that has moved in an index may be read twice.
	s.runs = extsort.Runs{Spool: s.Spool, Reverse: reverse, Distinct: true}
	if 0 < s.Limit && s.Limit < math.MaxInt {
		s.runs.Limit = s.Limit + 1 // the extra row shows whether the last page needs a cursor
	}
}

// add copies the sorted rows of a reply.
func (s *ExternalSort) add(rows []kv.Row) error {
	var encoder kv.RowEncoder
	size := 0
	for i := range rows {
		size += sizeOfRow(&rows[i]) + encoder.Overhead()
	}
	run := make([]byte, 0, size)
	var value []byte
	for i := range rows {
		value = encoder.AppendRecord(value[:0], nil, &rows[i].Record)
		run = extsort.AppendEntry(run, rows[i].Key, value)
	}
	s.runs.Add(run)
	s.rows, s.bytes = s.rows+len(rows), s.bytes+size
	if s.bytes < cmp.Or(s.Memory, defaultSortMemory) && s.rows/2 < cmp.Or(s.Limit, math.MaxInt) {
		return nil
	}
	s.rows, s.bytes = 0, 0
	cutoff, err := s.runs.Spill()
	if err != nil {
		return fmt.Errorf("%w: %w", ErrSpool, err)
	}
	if cutoff != nil {
		s.ranks = s.ranks.And(startingAt(cutoff, !s.runs.Reverse))
	}
	return nil
}

// complete ends the pass.
func (s *ExternalSort) complete(index string) { s.merge, s.index = s.runs.Merge(), index }

// next removes the first row of a complete external sort.
func (s *ExternalSort) next() (kv.Row, error) {
	rank, value, err := s.merge.Next()
	if err != nil {
		return kv.Row{}, fmt.Errorf("%w: %w", ErrSpool, err)
	}
	var row [1]kv.Row
	_, err = kv.DecodeRows(row[:0], value)
	row[0].Key = rank
	return row[0], err
}
