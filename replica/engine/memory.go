package engine

import (
	"errors"
	"fmt"
)

// ErrNotInMemory answers a read that may only use memory and would have to wait for the disk. The same
// read without that restriction gives the answer.
var ErrNotInMemory = errors.New("engine must read the disk")

// ErrNotCached is the ErrNotInMemory of GetCached. The disk has not been asked, and may not be needed.
var ErrNotCached = fmt.Errorf("record is not in the row cache: %w", ErrNotInMemory)

// Fetch is an ErrNotInMemory from a get that has asked the disk for the block that it lacks. So any number
// of gets can wait for the disk without a thread each. A get may lack several blocks, one after the other.
// The methods may be called after the engine is closed.
type Fetch interface {
	error
	// Arrived reports whether the block is in memory by now.
	Arrived() bool
	// Await returns when the block has arrived, or cannot.
	Await()
}

// MemoryReader is an Engine whose reads can refuse to wait for the disk. A caller that serves others
// too tries these first, and hands a read that fails with ErrNotInMemory to another goroutine.
// Memory is the engine's own and, where the system can tell, the page cache.
type MemoryReader interface {
	// GetFromMemory is Get, or ErrNotInMemory, which may be a Fetch.
	GetFromMemory(key, dst []byte) (value []byte, found bool, err error)
	// MultiGetFromMemory is MultiGet, or ErrNotInMemory if any of the keys needs the disk.
	MultiGetFromMemory(keys [][]byte, p *Page) error
}

// GetFromMemory calls that method of e, or Get if e is no MemoryReader.
func GetFromMemory(e Engine, key, dst []byte) (value []byte, found bool, err error) {
	if m, ok := e.(MemoryReader); ok {
		return m.GetFromMemory(key, dst)
	}
	return e.Get(key, dst)
}

// MultiGetFromMemory calls that method of e, or MultiGet if e is no MemoryReader.
func MultiGetFromMemory(e Engine, keys [][]byte, p *Page) error {
	if m, ok := e.(MemoryReader); ok {
		return m.MultiGetFromMemory(keys, p)
	}
	return e.MultiGet(keys, p)
}

// RowCache is an Engine that has some records at hand, without a lookup in its tables.
type RowCache interface {
	// GetCached appends the value of such a record to dst.
	GetCached(key, dst []byte) (value []byte, ok bool)
}

// GetCached is Get if e is a RowCache that has the record. Otherwise it fails with ErrNotCached.
func GetCached(e Engine, key, dst []byte) (value []byte, found bool, err error) {
	if c, ok := e.(RowCache); ok {
		if value, ok := c.GetCached(key, dst); ok {
			return value, true, nil
		}
	}
	return dst, false, ErrNotCached
}
