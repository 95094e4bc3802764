package sst

import (
	"bytes"
	"sync/atomic"

	"github.com/arionkv/arion/replica/engine"
)

// maxBlockBytes is the maximum size of a data block that is read directly. For larger blocks RocksDB is
// faster despite its longer code path, because its block cache avoids the copy and the checksum.
const maxBlockBytes = 16 << 10

// Table is an open table file. It is safe for concurrent use.
type Table struct {
	file             File
	cache            *Cache
	filters, indexes directory
	deletedRanges    ranges
	// indexSuffixLen is the size of the suffix on each key in the table's indexes. It is suffixLen if a
	// snapshot has preserved several versions of a key and they span two blocks, and otherwise 0.
	indexSuffixLen int
	closed         bool // guarded by cache.mu
}

// A directory is the top-level index of a table's filter partitions or index partitions.
type directory struct {
	index
	loaded []atomic.Pointer[partition] // one per entry; nil unless the partition is in the Cache
}

// Close closes the table, and must be called exactly once. Concurrent and later lookups either return a
// correct result or fail.
func (t *Table) Close() {
	t.cache.removeTable(t)
	t.file.Close()
}

func (t *Table) bytes() int {
	const pointer = 8
	return t.filters.bytes() + t.indexes.bytes() + pointer*(len(t.filters.loaded)+len(t.indexes.loaded)) + t.deletedRanges.bytes()
}

// get looks up a key in the table. The returned value points into the buffers of s.
//
// The caller sets the last argument if the key is probably in this table. In that case, the key's Bloom filter
// partition is loaded only if the search finds nothing. As long as all lookups find their records, the largest
// filters therefore use no memory.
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
		_, _ = t.partition(s, &t.filters, at) // on failure, the next such lookup tries again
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

// partition returns the filter or index partition that d.handle(at) points to. If the partition is not in the
// Cache, it is read from the OS page cache and added to the Cache.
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
