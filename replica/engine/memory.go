package engine

import (
	"errors"
	"fmt"
)

// ErrNotInMemory is returned by a memory-only read that would have to wait for the disk. The caller can
// repeat the read without that restriction.
var ErrNotInMemory = errors.New("engine must read the disk")

// ErrNotCached is returned by GetCached if a record is not in the row cache. It wraps ErrNotInMemory. No disk
// read has been started, and the record may be readable without one.
var ErrNotCached = fmt.Errorf("record is not in the row cache: %w", ErrNotInMemory)

// A Fetch is an error that represents an asynchronous disk read in progress. It matches ErrNotInMemory. A point
// lookup returns a Fetch after it has started to read a block that it needs. Any number of lookups can thus wait
// for the disk without occupying one thread each.
//
// One lookup may need several blocks in succession. The methods of a Fetch may be called after the engine is
// closed.
type Fetch interface {
	error
	// Arrived reports whether the block is now in memory.
	Arrived() bool
	// Await blocks until the block has been read or the read has failed.
	Await()
}

// A MemoryReader is an Engine that offers reads that fail instead of waiting for the disk. A goroutine that
// also serves other requests tries these reads first, and passes any that fail with ErrNotInMemory to another
// goroutine. Memory means the engine's own caches and, if the operating system supports the check, the page
// cache.
type MemoryReader interface {
	// GetFromMemory is like Get, but returns ErrNotInMemory, possibly as a Fetch, if it would need the disk.
	GetFromMemory(key, dst []byte) (value []byte, found bool, err error)
	// MultiGetFromMemory is like MultiGet, but returns ErrNotInMemory if any key would need the disk.
	MultiGetFromMemory(keys [][]byte, p *Page) error
}

// GetFromMemory calls e.GetFromMemory if e is a MemoryReader, and e.Get otherwise.
func GetFromMemory(e Engine, key, dst []byte) (value []byte, found bool, err error) {
	if m, ok := e.(MemoryReader); ok {
		return m.GetFromMemory(key, dst)
	}
	return e.Get(key, dst)
}

// MultiGetFromMemory calls e.MultiGetFromMemory if e is a MemoryReader, and e.MultiGet otherwise.
func MultiGetFromMemory(e Engine, keys [][]byte, p *Page) error {
	if m, ok := e.(MemoryReader); ok {
		return m.MultiGetFromMemory(keys, p)
	}
	return e.MultiGet(keys, p)
}

// A RowCache is an Engine that caches some records, and can return them without a lookup in its table files.
type RowCache interface {
	// GetCached appends the record's value to dst if the record is cached.
	GetCached(key, dst []byte) (value []byte, ok bool)
}

// GetCached returns a record from e's row cache. It returns ErrNotCached if e is not a RowCache or the record
// is not cached.
func GetCached(e Engine, key, dst []byte) (value []byte, found bool, err error) {
	if c, ok := e.(RowCache); ok {
		if value, ok := c.GetCached(key, dst); ok {
			return value, true, nil
		}
	}
	return dst, false, ErrNotCached
}
