package sst

import (
	"bytes"
	"sync/atomic"

	"github.com/arionkv/arion/replica/engine"
)

// maxBlockBytes bounds the blocks of records that a lookup reads. For larger ones, the copy and the checksum that
// RocksDB's block cache can save outweigh its longer path.
const maxBlockBytes = 16 << 10

// Table is an open table file. It is safe for concurrent use.
type Table struct {
	file             File
	cache            *Cache
	filters, indexes directory
	deletedRanges    ranges
	// indexSuffixLen follows each key of its indexes. It is suffixLen if the versions of a key that a snapshot has
	// kept lie in two blocks, and otherwise 0.
	indexSuffixLen int
	closed         bool // cache.mu guards it
}

// directory is an index of partitions.
type directory struct {
	index
	loaded []atomic.Pointer[partition] // for each entry; nil unless the Cache has it
}

// Close must be called once. Lookups that are under way or come later are right or fail.
func (t *Table) Close() {
	t.cache.removeTable(t)
	t.file.Close()
}

func (t *Table) bytes() int {
	const pointer = 8
	return t.filters.bytes() + t.indexes.bytes() + pointer*(len(t.filters.loaded)+len(t.indexes.loaded)) + t.deletedRanges.bytes()
}

// get returns a value that lies in s.
//
// With expected, the key is probably here. A partition of the filter is then loaded only after a lookup that it
// would have saved. So where all gets find their records, the largest filters take no memory.
func (t *Table) get(s *scratch, key []byte, hash uint64, expected bool) ([]byte, outcome, error) {
	if t.deletedRanges.mayHide(key, 0) {
		return nil, absent, ErrUndecided
	}
	at := t.filters.search(key)
	if !expected || t.filters.loaded[at].Load() != nil {
		if p, err := t.partition(s, &t.filters, at); err != nil || !p.filter.passes(hash) {
			return nil, absent, err
		}
	}
	value, o, err := t.search(s, key)
	if o == absent && err == nil {
		_, _ = t.partition(s, &t.filters, at) // the next such lookup tries again
	}
	return value, o, err
}

func (t *Table) search(s *scratch, key []byte) ([]byte, outcome, error) {
	p, err := t.partition(s, &t.indexes, t.indexes.search(key))
	if err != nil {
		return nil, absent, err
	}
	if h := p.index.handle(p.index.search(key)); s.table != t || s.handle != h {
		content, err := s.read(t.file, h, maxBlockBytes, true)
		if err != nil {
			return nil, absent, err
		}
		if s.block, err = parseBlock(content); err != nil {
			return nil, absent, err
		}
		s.table, s.handle = t, h
	}
	return s.find(&s.block, key)
}

// partition returns the partition of an entry of d, from the Cache or the page cache.
func (t *Table) partition(s *scratch, d *directory, at int) (*partition, error) {
	if p := d.loaded[at].Load(); p != nil {
		s.hits++
		p.touch()
		return p, nil
	}
	content, err := s.read(t.file, d.handle(at), maxMetaBytes, true)
	if err != nil {
		return nil, err
	}
	p := &partition{home: &d.loaded[at]}
	if content = bytes.Clone(content); d == &t.filters {
		p.filter = parseFilter(content)
	} else if p.index, err = parseIndex(content, t.indexSuffixLen); err != nil {
		return nil, err
	}
	if d == &t.indexes && p.index.reaches(engine.IndexPrefix) {
		p.blocks = make([]atomic.Pointer[partition], len(p.index.slots))
	}
	t.cache.add(t, p)
	return p, nil
}
