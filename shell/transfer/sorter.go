package transfer

import (
	"bufio"
	"bytes"
	"container/heap"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"slices"
)

// sorter sorts any number of short byte strings in bounded memory. Whenever its buffer is full, it sorts the buffer
// and appends it to a temporary file as a run. Each entry is stored after its length, which takes two bytes.
type sorter struct {
	limit  int // size of the buffer in bytes
	buffer []byte
	starts []uint32
	file   *os.File
	ends   []int64 // offsets at which the runs end
}

func (s *sorter) add(entry []byte) error {
	if len(s.buffer) > 0 && len(s.buffer)+len(entry) > s.limit {
		if err := s.spill(); err != nil {
			return err
		}
	}
	s.starts = append(s.starts, uint32(len(s.buffer)))
	s.buffer = append(binary.BigEndian.AppendUint16(s.buffer, uint16(len(entry))), entry...)
	return nil
}

func (s *sorter) entryAt(start uint32) []byte {
	return s.buffer[start+2:][:binary.BigEndian.Uint16(s.buffer[start:])]
}

func (s *sorter) sort() {
	slices.SortFunc(s.starts, func(a, b uint32) int { return bytes.Compare(s.entryAt(a), s.entryAt(b)) })
}

func (s *sorter) spill() (err error) {
	if s.file == nil {
		if s.file, err = TemporaryFile(); err != nil {
			return err
		}
		s.ends = []int64{0}
	}
	s.sort()
	out := bufio.NewWriterSize(s.file, 1<<20)
	for _, start := range s.starts {
		_, _ = out.Write(s.buffer[start:][:2+len(s.entryAt(start))]) // Flush returns the error
	}
	s.ends = append(s.ends, s.ends[len(s.ends)-1]+int64(len(s.buffer)))
	s.buffer, s.starts = s.buffer[:0], s.starts[:0]
	return out.Flush()
}

// each calls visit with all entries in ascending order. An entry is valid only during the call.
func (s *sorter) each(visit func(entry []byte)) error {
	if s.file == nil {
		s.sort()
		for _, start := range s.starts {
			visit(s.entryAt(start))
		}
		return nil
	}
	if err := s.spill(); err != nil {
		return err
	}
	var open runs
	for i, end := range s.ends[1:] {
		r := &run{in: bufio.NewReader(io.NewSectionReader(s.file, s.ends[i], end-s.ends[i]))}
		if err := r.advance(); err != nil {
			return err
		}
		heap.Push(&open, r)
	}
	for len(open) > 0 {
		visit(open[0].entry)
		switch err := open[0].advance(); {
		case errors.Is(err, io.EOF):
			heap.Pop(&open)
		case err != nil:
			return err
		default:
			heap.Fix(&open, 0)
		}
	}
	return nil
}

func (s *sorter) close() error { return Discard(s.file) }

type run struct {
	in     *bufio.Reader
	length [2]byte
	entry  []byte
}

func (r *run) advance() error {
	if _, err := io.ReadFull(r.in, r.length[:]); err != nil {
		return err
	}
	size := int(binary.BigEndian.Uint16(r.length[:]))
	r.entry = slices.Grow(r.entry[:0], size)[:size]
	_, err := io.ReadFull(r.in, r.entry)
	return err
}

// runs is a heap, ordered by the current entry of each run.
type runs []*run

func (h *runs) Len() int           { return len(*h) }
func (h *runs) Less(i, j int) bool { return bytes.Compare((*h)[i].entry, (*h)[j].entry) < 0 }
func (h *runs) Swap(i, j int)      { (*h)[i], (*h)[j] = (*h)[j], (*h)[i] }
func (h *runs) Push(r any)         { *h = append(*h, r.(*run)) }

func (h *runs) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
