package engine

import "errors"

// ErrNotInMemory answers a read that may only use memory and would have to wait for the disk. It is
// returned unwrapped. The same read without that restriction gives the answer.
var ErrNotInMemory = errors.New("engine must read the disk")

// MemoryReader is an Engine whose reads can refuse to wait for the disk. A caller that serves others
// too tries these first, and hands a read that fails with ErrNotInMemory to another goroutine.
// Memory is the engine's own and, where the system can tell, the page cache.
type MemoryReader interface {
	// GetFromMemory is Get, or ErrNotInMemory.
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
