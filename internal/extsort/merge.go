package extsort

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
)

// Merge returns the entries of several runs in order.
type Merge struct {
	runs              []*run // a heap, ordered by the runs' current keys
	reverse, distinct bool
}

// More reports whether an entry remains.
func (m *Merge) More() bool { return len(m.runs) > 0 }

// Next removes the first entry, which must exist. The key and the value stay valid. An error comes from the spool.
func (m *Merge) Next() (key, value []byte, err error) {
	key = m.runs[0].key
	value, err = m.pop()
	for err == nil && m.distinct && m.More() && bytes.Equal(m.runs[0].key, key) {
		_, err = m.pop()
	}
	return key, value, err
}

// pop removes the first entry, and returns its value.
func (m *Merge) pop() ([]byte, error) {
	r := m.runs[0]
	if err := r.fill(r.valueLen); err != nil {
		return nil, err
	}
	value := r.take(r.valueLen)
	more, err := r.advance()
	if !more {
		last := len(m.runs) - 1
		m.runs[0] = m.runs[last]
		m.runs = slices.Delete(m.runs, last, last+1)
	}
	m.siftDown(0)
	return value, err
}

func (m *Merge) siftDown(i int) {
	for child := 2*i + 1; child < len(m.runs); i, child = child, 2*child+1 {
		if child+1 < len(m.runs) && m.before(child+1, child) {
			child++
		}
		if !m.before(child, i) {
			return
		}
		m.runs[i], m.runs[child] = m.runs[child], m.runs[i]
	}
}

func (m *Merge) before(i, j int) bool {
	if m.reverse {
		i, j = j, i
	}
	return bytes.Compare(m.runs[i].key, m.runs[j].key) < 0
}

// A run is a position in a sorted sequence of entries, each of which is encoded as
//
//	length of the key uvarint | length of the value uvarint | key | value
type run struct {
	key      []byte // of the current entry
	valueLen int
	block    []byte    // the bytes after key that are in memory
	rest     io.Reader // the bytes after block
	unread   int64     // size of rest
}

// advance moves to the entry at the start of the block, and reports whether there is one.
func (r *run) advance() (more bool, _ error) {
	const maxLengths = 2 * binary.MaxVarintLen64
	if err := r.fill(maxLengths); err != nil || len(r.block) == 0 {
		return false, err
	}
	keyLen, _ := binary.Uvarint(r.block)
	if err := r.fill(maxLengths + int(keyLen)); err != nil {
		return false, err
	}
	r.parseHead()
	return true, nil
}

func (r *run) parseHead() {
	keyLen, n := binary.Uvarint(r.block)
	valueLen, m := binary.Uvarint(r.block[n:])
	r.block = r.block[n+m:]
	r.key, r.valueLen = r.take(int(keyLen)), int(valueLen)
}

func (r *run) take(n int) []byte {
	taken := r.block[:n:n]
	r.block = r.block[n:]
	return taken
}

// fill makes the block hold at least n bytes, or the remainder of the run.
func (r *run) fill(n int) error {
	if len(r.block) >= n || r.unread == 0 {
		return nil
	}
	return r.read(max(n, blockBytes) - len(r.block))
}

// read extends the block by at most n bytes. It allocates a new block, because earlier entries refer to the old one.
func (r *run) read(n int) error {
	n = int(min(int64(n), r.unread))
	block := make([]byte, len(r.block)+n)
	if _, err := io.ReadFull(r.rest, block[copy(block, r.block):]); err != nil {
		return fmt.Errorf("cannot read the temporary copy of the data: %w", err)
	}
	r.block, r.unread = block, r.unread-int64(n)
	return nil
}
