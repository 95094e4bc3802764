package sst

import (
	"container/list"
	"sync"
	"sync/atomic"
)

// Cache bounds the memory and the open files of tables. A lookup finds a partition through its table, without a
// lock. The oldest partition is evicted first, unless it was used since its last turn (second chance).
type Cache struct {
	maxBytes, maxTables int
	hits, misses        atomic.Uint64

	mu            sync.Mutex
	queue         list.List // of *partition, oldest first
	bytes, tables int
	tableBytes    int // the part of bytes that cannot be evicted
}

// NewCache returns an empty cache with these limits.
func NewCache(maxBytes, maxTables int) *Cache {
	return &Cache{maxBytes: maxBytes, maxTables: maxTables}
}

// Bytes returns the memory in use.
func (c *Cache) Bytes() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.bytes
}

// Blocks returns how many blocks lookups have found here, and how many they have read from files.
func (c *Cache) Blocks() (hits, misses uint64) { return c.hits.Load(), c.misses.Load() }

// end counts the blocks of a lookup, and releases its memory.
func (c *Cache) end(s *scratch) {
	c.hits.Add(s.hits)
	c.misses.Add(s.misses)
	s.hits, s.misses, s.table = 0, 0, nil
	scratches.Put(s)
}

// partition is a piece of a table's filter or of its index.
type partition struct {
	used   atomic.Bool
	filter filter
	index  index

	home   *atomic.Pointer[partition] // in its table
	queued *list.Element
}

func (p *partition) bytes() int {
	const overhead = 176 // this structure and its element of the queue
	return overhead + cap(p.filter.lines) + p.index.bytes()
}

// hasRoom reports whether another table may be opened. Tables may take half of the memory for themselves.
func (c *Cache) hasRoom() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.tables < c.maxTables && c.tableBytes < c.maxBytes/2
}

func (c *Cache) addTable(t *Table) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tables, c.tableBytes, c.bytes = c.tables+1, c.tableBytes+t.bytes(), c.bytes+t.bytes()
	c.evictLocked()
}

func (c *Cache) removeTable(t *Table) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t.closed = true
	c.tables, c.tableBytes, c.bytes = c.tables-1, c.tableBytes-t.bytes(), c.bytes-t.bytes()
	for _, d := range []*directory{&t.filters, &t.indexes} {
		for i := range d.loaded {
			if p := d.loaded[i].Load(); p != nil {
				c.removeLocked(p)
			}
		}
	}
}

// add keeps a partition of t, unless another lookup was faster or t is closed.
func (c *Cache) add(t *Table, p *partition) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !t.closed && p.home.CompareAndSwap(nil, p) {
		p.queued, c.bytes = c.queue.PushBack(p), c.bytes+p.bytes()
		c.evictLocked()
	}
}

func (c *Cache) evictLocked() {
	const maxChances = 64 // bounds the time under the lock
	for turn := 0; c.bytes > c.maxBytes && c.queue.Len() > 0; turn++ {
		if p := c.queue.Front().Value.(*partition); p.used.Swap(false) && turn < maxChances {
			c.queue.MoveToBack(p.queued)
		} else {
			c.removeLocked(p)
		}
	}
}

func (c *Cache) removeLocked(p *partition) {
	p.home.Store(nil)
	c.queue.Remove(p.queued)
	c.bytes -= p.bytes()
}
