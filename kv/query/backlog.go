package query

import (
	"bufio"
	"bytes"
	"cmp"
	"container/heap"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
)

const (
	// backlogMemory is the default for Backlog.Memory.
	backlogMemory = 32 << 20
	// rowOverhead is the size of a kv.Row, without the bytes that it refers to.
	rowOverhead = 72
	// maxStoredRuns is the number of stored runs of one level that are merged into one run of the next level. It limits
	// the blocks in memory during a merge.
	maxStoredRuns = 128
	// blockBytes is the size at which a block of a stored run ends.
	blockBytes = 64 << 10
)

// Spool is temporary storage for a Backlog.
type Spool interface {
	io.Writer
	// Reader returns a reader of the bytes that have been written so far. It stays valid after further writes.
	Reader() *io.SectionReader
}

// A Backlog lets all pages of a sorted query share one pass over the matches, if no index provides the order. The
// servers rank and sort each of their replies, and the Backlog is an external merge sort of those replies.
//
// A Backlog serves the consecutive pages of one query, and cannot be used after an error. Their cursors are also valid
// without it.
type Backlog struct {
	Spool Spool
	// Limit, if not 0, is the most records that all pages together will request.
	Limit int
	// Memory is the size of the replies at which they are moved to Spool. 0 means 32 MiB.
	Memory int

	reverse bool
	ranks   expr.Span // the ranks that can still be within Limit
	// levels[0] holds the replies in memory. Each run of a higher level is the stored merge of the level below.
	levels      [][]*sortedRun
	rows, bytes int // of levels[0]

	// needed is true if an earlier pass has shown that some shard reads all its matches, although the first did not.
	needed bool

	merge *runMerge // not nil once the pass is complete
	index string    // that the pass has used
}

// isComplete reports whether b holds the rest of the result.
func (b *Backlog) isComplete() bool { return b != nil && b.merge != nil }

// reset prepares b for a pass that finds the given ranks.
func (b *Backlog) reset(ranks expr.Span, reverse bool) {
	b.ranks, b.reverse = ranks, reverse
	b.levels = make([][]*sortedRun, 1)
	b.rows, b.bytes = 0, 0
}

// add retains the sorted rows of a reply.
func (b *Backlog) add(rows []kv.Row) error {
	if len(rows) == 0 {
		return nil
	}
	b.levels[0] = append(b.levels[0], &sortedRun{rows: rows})
	b.rows += len(rows)
	for i := range rows {
		b.bytes += rowOverhead + sizeOfRow(&rows[i])
	}
	if b.bytes < cmp.Or(b.Memory, backlogMemory) && b.rows/2 < cmp.Or(b.Limit, math.MaxInt) {
		return nil
	}
	b.rows, b.bytes = 0, 0
	for level := 0; level == 0 || len(b.levels[level]) == maxStoredRuns; level++ {
		run, err := b.store(newRunMerge(b.levels[level], b.reverse))
		if err != nil {
			return &Refusal{ErrTooLarge, err}
		}
		if level+1 == len(b.levels) {
			b.levels = append(b.levels, nil)
		}
		b.levels[level], b.levels[level+1] = nil, append(b.levels[level+1], run)
	}
	return nil
}

// store writes the rows of a merge to the spool as one run. It keeps one row beyond the limit, which shows whether the
// last page needs a cursor.
func (b *Backlog) store(m *runMerge) (*sortedRun, error) {
	start := b.Spool.Reader().Size()
	out := bufio.NewWriterSize(b.Spool, 4*blockBytes)
	var block []byte
	for n := 0; m.Len() > 0; n++ {
		row, err := m.next()
		if err != nil {
			return nil, err
		}
		if b.Limit > 0 && n == b.Limit {
			b.ranks, m.runs = b.ranks.And(startingAt(row.Key, !b.reverse)), nil
		}
		block = kv.RowEncoder{}.AppendRecord(block, row.Key, &row.Record)
		if len(block) >= blockBytes || m.Len() == 0 {
			_, _ = out.Write(binary.BigEndian.AppendUint32(out.AvailableBuffer(), uint32(len(block))))
			_, _ = out.Write(block) // Flush returns the error
			block = block[:0]
		}
	}
	if err := out.Flush(); err != nil {
		return nil, err
	}
	all := b.Spool.Reader()
	run := &sortedRun{blocks: io.NewSectionReader(all, start, all.Size()-start)}
	return run, run.readBlock()
}

// complete ends the pass.
func (b *Backlog) complete(index string) {
	b.merge, b.index = newRunMerge(slices.Concat(b.levels...), b.reverse), index
	b.levels = nil
}

// A sortedRun is a sequence of rows in the query's order.
type sortedRun struct {
	rows []kv.Row // empty only at the end of the run
	// blocks, if not nil, holds the rows that follow. Each block starts with its length in four bytes.
	blocks io.Reader
}

// readBlock replaces r.rows by the next block, if there is one.
func (r *sortedRun) readBlock() error {
	var length [4]byte
	_, err := io.ReadFull(r.blocks, length[:])
	if errors.Is(err, io.EOF) {
		return nil
	}
	block := make([]byte, binary.BigEndian.Uint32(length[:]))
	if err == nil {
		_, err = io.ReadFull(r.blocks, block)
	}
	if err != nil {
		return &Refusal{ErrTooLarge, fmt.Errorf("cannot read the temporary copy of the result: %w", err)}
	}
	r.rows, err = kv.DecodeRows(r.rows[:0], block)
	return err
}

// runMerge is a heap of runs, ordered by their first rows.
type runMerge struct {
	runs    []*sortedRun
	reverse bool
}

func newRunMerge(runs []*sortedRun, reverse bool) *runMerge {
	m := &runMerge{runs, reverse}
	heap.Init(m)
	return m
}

// next removes the first row, and any copies of it: a record that has moved in an index may have been read twice.
func (m *runMerge) next() (kv.Row, error) {
	row := m.runs[0].rows[0]
	for len(m.runs) > 0 && bytes.Equal(m.runs[0].rows[0].Key, row.Key) {
		r := m.runs[0]
		r.rows = r.rows[1:]
		if len(r.rows) == 0 && r.blocks != nil {
			if err := r.readBlock(); err != nil {
				return row, err
			}
		}
		if len(r.rows) == 0 {
			heap.Pop(m)
		} else {
			heap.Fix(m, 0)
		}
	}
	return row, nil
}

func (m *runMerge) Len() int      { return len(m.runs) }
func (m *runMerge) Swap(i, j int) { m.runs[i], m.runs[j] = m.runs[j], m.runs[i] }
func (m *runMerge) Push(r any)    { m.runs = append(m.runs, r.(*sortedRun)) }

func (m *runMerge) Less(i, j int) bool {
	if m.reverse {
		i, j = j, i
	}
	return bytes.Compare(m.runs[i].rows[0].Key, m.runs[j].rows[0].Key) < 0
}

func (m *runMerge) Pop() any {
	last := m.runs[len(m.runs)-1]
	m.runs = slices.Delete(m.runs, len(m.runs)-1, len(m.runs))
	return last
}
