// Package extsort sorts more data than fits in memory. Runs merges sequences that are already sorted, and a Sorter
// builds such sequences from keys in any order. Keys are compared as bytes.
package extsort

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"slices"
)

const (
	// maxStoredRuns is the number of stored runs of one level that are merged into one run of the next level. It limits
	// the blocks in memory during a merge.
	maxStoredRuns = 128
	// blockBytes is how much of a stored run is read at once. A larger value is read only when the merge returns it.
	blockBytes = 64 << 10
)

// Spool is temporary storage.
type Spool interface {
	io.Writer
	// Reader returns a reader of the bytes that have been written so far. It stays valid after further writes.
	Reader() *io.SectionReader
}

// AppendEntry appends a key and its value to a run.
func AppendEntry(run, key, value []byte) []byte {
	return append(appendHead(run, key, len(value)), value...)
}

func appendHead(dst, key []byte, valueLen int) []byte {
	return append(binary.AppendUvarint(binary.AppendUvarint(dst, uint64(len(key))), uint64(valueLen)), key...)
}

// Runs holds sorted sequences of entries, in memory or in a spool. All errors come from the spool, and leave the Runs
// unusable.
type Runs struct {
	Spool Spool
	// Reverse selects descending order.
	Reverse bool
	// Distinct keeps only one of the entries with equal keys.
	Distinct bool
	// Limit, if not 0, is the number of entries that are needed. Spill discards entries beyond it.
	Limit int

	inMemory []*run
	stored   [][]*run // by level; each run of a higher level is the merge of a whole level below
	cutoff   []byte
}

// Add retains a run, which AppendEntry has built in sorted order.
func (s *Runs) Add(entries []byte) {
	if len(entries) > 0 {
		r := &run{block: entries}
		r.parseHead()
		s.inMemory = append(s.inMemory, r)
	}
}

// Spill moves the runs in memory to the spool. If it reaches Limit, it returns the last key that can still be needed.
func (s *Runs) Spill() (cutoff []byte, err error) {
	runs := s.inMemory
	s.inMemory, s.cutoff = nil, nil
	err = s.storeMerged(0, runs)
	return s.cutoff, err
}

func (s *Runs) storeMerged(level int, runs []*run) error {
	return s.store(level, func(out *bufio.Writer) error {
		for m, n := s.mergeOf(runs), 1; m.More(); n++ {
			key, value, err := m.Next()
			if err != nil {
				return err
			}
			writeEntry(out, key, value)
			if n == s.Limit {
				s.cutoff = bytes.Clone(key)
				break
			}
		}
		return nil
	})
}

// writeEntry leaves any error to out.Flush.
func writeEntry(out *bufio.Writer, key, value []byte) {
	_, _ = out.Write(appendHead(out.AvailableBuffer(), key, len(value)))
	_, _ = out.Write(value)
}

// store appends the entries that write produces to the spool, as one run of the given level.
func (s *Runs) store(level int, write func(*bufio.Writer) error) error {
	start := s.Spool.Reader().Size()
	out := bufio.NewWriterSize(s.Spool, 4*blockBytes)
	if err := write(out); err != nil {
		return err
	}
	if err := out.Flush(); err != nil {
		return err
	}
	all := s.Spool.Reader()
	size := all.Size() - start
	r := &run{rest: io.NewSectionReader(all, start, size), unread: size}
	if more, err := r.advance(); !more {
		return err
	}
	if level == len(s.stored) {
		s.stored = append(s.stored, nil)
	}
	s.stored[level] = append(s.stored[level], r)
	if full := s.stored[level]; len(full) == maxStoredRuns {
		s.stored[level] = nil
		return s.storeMerged(level+1, full)
	}
	return nil
}

// Merge removes all runs, and returns their entries in order.
func (s *Runs) Merge() *Merge {
	runs := slices.Concat(append(s.stored, s.inMemory)...)
	s.stored, s.inMemory = nil, nil
	return s.mergeOf(runs)
}

func (s *Runs) mergeOf(runs []*run) *Merge {
	m := &Merge{runs: runs, reverse: s.Reverse, distinct: s.Distinct}
	for i := len(runs)/2 - 1; i >= 0; i-- {
		m.siftDown(i)
	}
	return m
}
