package extsort

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
)

// Sorter sorts any number of short keys in bounded memory. Whenever its buffer is full, it sorts the buffer and
// appends it to the spool as a run.
type Sorter struct {
	Spool Spool
	// Memory is the size of the buffer and the places in bytes.
	Memory int

	buffer []byte // each entry is a key after its length, which takes two bytes
	places []place
	runs   Runs
}

// A place locates an entry in the buffer.
type place struct {
	start uint32
	// lead holds the first bytes after those that all entries share. It decides most comparisons without a cache miss.
	lead uint64
}

const placeSize = 16

// Add copies a key, which must be shorter than 64 KiB. An error comes from the spool.
func (s *Sorter) Add(key []byte) error {
	if len(s.buffer) > 0 && len(s.buffer)+len(key)+placeSize*len(s.places) > s.Memory {
		if err := s.spill(); err != nil {
			return err
		}
	}
	s.places = append(s.places, place{start: uint32(len(s.buffer))})
	s.buffer = append(binary.BigEndian.AppendUint16(s.buffer, uint16(len(key))), key...)
	return nil
}

func (s *Sorter) entryAt(p place) []byte {
	return s.buffer[p.start+2:][:binary.BigEndian.Uint16(s.buffer[p.start:])]
}

func (s *Sorter) sort() {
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

func (s *Sorter) spill() error {
	s.sort()
	s.runs.Spool = s.Spool
	return s.runs.store(0, func(out *bufio.Writer) error {
		for _, p := range s.places {
			writeEntry(out, s.entryAt(p), nil)
		}
		s.buffer, s.places = s.buffer[:0], s.places[:0]
		return nil
	})
}

// Each calls visit with all keys in ascending order. It can be called only once. An error comes from the spool.
func (s *Sorter) Each(visit func(key []byte)) error {
	if len(s.runs.stored) == 0 {
		s.sort()
		for _, p := range s.places {
			visit(s.entryAt(p))
		}
		return nil
	}
	if err := s.spill(); err != nil {
		return err
	}
	s.buffer, s.places = nil, nil
	for m := s.runs.Merge(); m.More(); {
		key, _, err := m.Next()
		if err != nil {
			return err
		}
		visit(key)
	}
	return nil
}
