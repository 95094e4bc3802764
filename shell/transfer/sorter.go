package transfer

import (
	"bufio"
	"bytes"
	"cmp"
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
	limit  int // size of the buffer and the places in bytes
	buffer []byte
	places []place
	file   *os.File
	ends   []int64 // offsets at which the runs end
}

// A place locates an entry in the buffer.
type place struct {
	start uint32
	// lead holds the first bytes after those that all entries share. It decides most comparisons without a cache miss.
	lead uint64
}

const placeSize = 16

func (s *sorter) add(entry []byte) error {
	if len(s.buffer) > 0 && len(s.buffer)+len(entry)+placeSize*len(s.places) > s.limit {
		if err := s.spill(); err != nil {
			return err
		}
	}
	s.places = append(s.places, place{start: uint32(len(s.buffer))})
	s.buffer = append(binary.BigEndian.AppendUint16(s.buffer, uint16(len(entry))), entry...)
	return nil
}

func (s *sorter) entryAt(p place) []byte {
	return s.buffer[p.start+2:][:binary.BigEndian.Uint16(s.buffer[p.start:])]
}

func (s *sorter) sort() {
	if len(s.places) == 0 {
		return
	}
	shared := s.entryAt(s.places[0])
	for _, p := range s.places {
		for !bytes.HasPrefix(s.entryAt(p), shared) {
			shared = shared[:len(shared)-1]
		}
	}
	for i, p := range s.places {
		var lead [8]byte
		copy(lead[:], s.entryAt(p)[len(shared):])
		s.places[i].lead = binary.BigEndian.Uint64(lead[:])
	}
	slices.SortFunc(s.places, func(a, b place) int {
		if a.lead != b.lead {
			return cmp.Compare(a.lead, b.lead)
		}
		return bytes.Compare(s.entryAt(a), s.entryAt(b))
	})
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
	for _, p := range s.places {
		_, _ = out.Write(s.buffer[p.start:][:2+len(s.entryAt(p))]) // Flush returns the error
	}
	s.ends = append(s.ends, s.ends[len(s.ends)-1]+int64(len(s.buffer)))
	s.buffer, s.places = s.buffer[:0], s.places[:0]
	return out.Flush()
}

// each calls visit with all entries in ascending order. An entry is valid only during the call.
func (s *sorter) each(visit func(entry []byte)) error {
	if s.file == nil {
		s.sort()
		for _, p := range s.places {
			visit(s.entryAt(p))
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
