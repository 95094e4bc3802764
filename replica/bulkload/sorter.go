package bulkload

import (
	"bufio"
	"bytes"
	"cmp"
	"container/heap"
	"encoding/binary"
	"errors"
	"io"
	"slices"
)

const (
	// sortBytes is how much is sorted in memory.
	sortBytes = 32 << 20
	// runBuffer is what is read of a run at once: a merge takes a thousandth of its input in memory.
	runBuffer = 32 << 10
)

// visitor receives records. The slices are valid only during the call.
type visitor func(stored, value []byte, expire uint32) error

// item is a record while it is sorted:
//
//	key length u32 BE │ value length u32 BE │ expire u32 BE │ stored key │ value
type item []byte

const itemHeader = 12

func (i item) keyEnd() int { return itemHeader + int(binary.BigEndian.Uint32(i)) }
func (i item) size() int   { return i.keyEnd() + int(binary.BigEndian.Uint32(i[4:])) }
func (i item) key() []byte { return i[itemHeader:i.keyEnd()] }

func (i item) handTo(visit visitor) error {
	return visit(i.key(), i[i.keyEnd():i.size()], binary.BigEndian.Uint32(i[8:]))
}

// sorter brings the records of files from the order of Pegasus into that of stored keys. These are the
// same keys with a slot in front, so within a file a stable sort by slot is enough. Sorted runs go to a
// scratch file, and are merged.
type sorter struct {
	scratch interface {
		io.ReaderAt
		io.WriterAt
	}
	limit int // bytes of a run

	items []byte
	order []uint64 // slot in the upper half, offset of the item in the lower
	runs  runs
	end   int64 // of the last run
}

// add copies a record. Until the next spill they must come in the order of Pegasus.
func (s *sorter) add(stored, value []byte, expire uint32) error {
	s.order = append(s.order, uint64(binary.BigEndian.Uint16(stored))<<32|uint64(len(s.items)))
	for _, n := range [...]uint32{uint32(len(stored)), uint32(len(value)), expire} {
		s.items = binary.BigEndian.AppendUint32(s.items, n)
	}
	if s.items = append(append(s.items, stored...), value...); len(s.items) < s.limit {
		return nil
	}
	return s.spill()
}

// spill sorts the buffered records and appends them to the scratch file as a new run.
func (s *sorter) spill() error {
	if len(s.order) == 0 {
		return nil
	}
	w := bufio.NewWriterSize(io.NewOffsetWriter(s.scratch, s.end), batchBytes)
	_ = s.sorted(func(i item) error { // Flush repeats the error
		_, err := w.Write(i)
		return err
	})
	r := &run{in: bufio.NewReaderSize(io.NewSectionReader(s.scratch, s.end, int64(len(s.items))), runBuffer), number: len(s.runs)}
	s.runs, s.end = append(s.runs, r), s.end+int64(len(s.items))
	s.items, s.order = s.items[:0], s.order[:0]
	if err := w.Flush(); err != nil {
		return err
	}
	return r.next()
}

// sorted visits the buffered items by slot. The offset in the low half of each sort key preserves
// the input order within a slot.
func (s *sorter) sorted(visit func(item) error) error {
	slices.Sort(s.order)
	for _, at := range s.order {
		i := item(s.items[uint32(at):])
		if err := visit(i[:i.size()]); err != nil {
			return err
		}
	}
	return nil
}

// drain hands out all records in order and empties the sorter. Of those with one key the last added counts.
func (s *sorter) drain(visit visitor) error {
	defer func() { s.items, s.order, s.runs, s.end = s.items[:0], s.order[:0], nil, 0 }()
	if len(s.runs) == 0 {
		return s.sorted(func(i item) error { return i.handTo(visit) })
	}
	if err := s.spill(); err != nil {
		return err
	}
	return s.runs.merge(visit)
}

// run reads one sorted run back from the scratch file. number is its position among the runs, and
// decides between equal keys. head is overwritten by each call of next.
type run struct {
	in     *bufio.Reader
	number int
	head   item // nil at the end
}

func (r *run) next() error {
	header, err := r.in.Peek(itemHeader)
	if len(header) == 0 && errors.Is(err, io.EOF) {
		r.head = nil
		return nil
	}
	if err != nil {
		return err
	}
	size := item(header).size()
	r.head = slices.Grow(r.head[:0], size)[:size]
	_, err = io.ReadFull(r.in, r.head)
	return err
}

// runs is a heap, by the keys of the heads and then the newest first.
type runs []*run

// merge visits the items of all runs in key order. Of equal keys only the one from the newest run
// is visited.
func (h *runs) merge(visit visitor) error {
	var last []byte
	for heap.Init(h); h.Len() > 0; {
		r := (*h)[0]
		if !bytes.Equal(last, r.head.key()) {
			last = append(last[:0], r.head.key()...)
			if err := r.head.handTo(visit); err != nil {
				return err
			}
		}
		if err := r.next(); err != nil {
			return err
		}
		if r.head == nil {
			heap.Pop(h)
		} else {
			heap.Fix(h, 0)
		}
	}
	return nil
}

func (h runs) Len() int      { return len(h) }
func (h runs) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *runs) Push(r any)   { *h = append(*h, r.(*run)) }

func (h runs) Less(i, j int) bool {
	return cmp.Or(bytes.Compare(h[i].head.key(), h[j].head.key()), h[j].number-h[i].number) < 0
}

func (h *runs) Pop() any {
	r := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return r
}
