package sst

import (
	"container/list"
	"sync"
	"sync/atomic"
)

// A Cache holds the filter and index partitions of table files, and limits the memory and the number of open
// files that tables use. Lookups reach a cached partition through its table, without locking. Eviction uses
// the second-chance algorithm: the oldest partition is evicted unless it has been used since it was last
// examined.
//
// Data blocks of secondary indexes may use the memory that partitions leave free, up to half of the total.
// They never cause a partition to be evicted.
type Cache struct {
	maxBytes, maxTables int
	hits, misses        atomic.Uint64
	crowded             atomic.Bool   // adding a secondary index block may require evicting one
	offered             atomic.Uint32 // counts the blocks offered while crowded

	mu            sync.Mutex
	queue         list.List // elements are *partition, oldest first
	blockQueue    list.List // like queue, for secondary index blocks
	bytes, tables int
	blockBytes    int // the part of bytes that is in blockQueue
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

// Blocks returns the number of blocks that lookups have found in the cache, and the number they have read
// from files.
func (c *Cache) Blocks() (hits, misses uint64) { return c.hits.Load(), c.misses.Load() }

// end adds a finished lookup's hits and misses to the totals, and returns its buffers to the pool.
func (c *Cache) end(s *scratch) {
	c.hits.Add(s.hits)
	c.misses.Add(s.misses)
	s.hits, s.misses, s.table = 0, 0, nil
	scratches.Put(s)
}

// A partition is a cache entry: a piece of a table's filter, a piece of its block index, or a data block that
// contains secondary index entries.
type partition struct {
	used   atomic.Bool
	filter filter
	index  index
	// blocks has one cache slot for each data block that index points to. It is allocated only if some of those
	// blocks contain secondary index entries.
	blocks []atomic.Pointer[partition]
	// isBlock is set if this entry is a data block. Its contents are then in index.block, and the other data
	// fields are unused.
	isBlock bool

	home   *atomic.Pointer[partition] // the pointer through which its table finds it
	queued *list.Element              // nil unless the entry is in the Cache
}

func (p *partition) bytes() int {
	const pointer = 8
	const overhead = 224 // this struct and its list element
	return overhead + cap(p.filter.lines) + p.index.bytes() + pointer*len(p.blocks)
}

// touch marks p as recently used. It writes only if the flag is clear, so that CPUs can usually share the
// cache line.
func (p *partition) touch() {
	if !p.used.Load() {
		p.used.Store(true)
	}
}

// hasRoom reports whether another table may be opened. The tables' own metadata may use at most half of the
// cache's memory.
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
	c.removeAllLocked(t.filters.loaded)
	c.removeAllLocked(t.indexes.loaded)
}

// add caches a partition of t, unless another lookup has already cached it or t is closed.
func (c *Cache) add(t *Table, p *partition) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !t.closed && p.home.CompareAndSwap(nil, p) {
		p.queued, c.bytes = c.queue.PushBack(p), c.bytes+p.bytes()
		c.evictLocked()
	}
}

// admitsBlock reports whether a secondary index block should be copied into the cache. A full cache admits
// only a small fraction of blocks, so that an index much larger than the cache causes little overhead. A
// frequently read block is still admitted soon.
func (c *Cache) admitsBlock() bool {
	const oneIn = 31
	return !c.crowded.Load() || c.offered.Add(1)%oneIn == 0
}

// addBlock caches b as the i-th data block of the given index partition. Evicting that partition also evicts the
// block.
func (c *Cache) addBlock(of *partition, i int, b block) {
	p := &partition{index: index{block: b}, isBlock: true, home: &of.blocks[i]}
	c.mu.Lock()
	defer c.mu.Unlock()
	if of.queued != nil && p.home.CompareAndSwap(nil, p) {
		p.queued = c.blockQueue.PushBack(p)
		c.bytes, c.blockBytes = c.bytes+p.bytes(), c.blockBytes+p.bytes()
		c.evictLocked()
	}
}

// roomLocked returns how many more bytes data blocks may use. A negative result means that something must be
// evicted.
func (c *Cache) roomLocked() int { return min(c.maxBytes-c.bytes, c.maxBytes/2-c.blockBytes) }

func (c *Cache) evictLocked() {
	const maxChances = 64 // limits the time for which the lock is held
	for turn := 0; c.roomLocked() < 0 && c.queue.Len() > 0; turn++ {
		queue := &c.blockQueue
		if queue.Len() == 0 {
			queue = &c.queue
		}
		p := queue.Front().Value.(*partition)
		used := p.used.Swap(false)
		if used && turn < maxChances {
			queue.MoveToBack(p.queued)
		} else {
			c.removeLocked(p)
		}
	}
	c.crowded.Store(c.roomLocked() < maxBlockBytes)
}

func (c *Cache) removeLocked(p *partition) {
	c.removeAllLocked(p.blocks)
	p.home.Store(nil)
	if p.isBlock {
		c.blockQueue.Remove(p.queued)
		c.blockBytes -= p.bytes()
	} else {
		c.queue.Remove(p.queued)
	}
	p.queued = nil
	c.bytes -= p.bytes()
}

func (c *Cache) removeAllLocked(homes []atomic.Pointer[partition]) {
	for i := range homes {
		if p := homes[i].Load(); p != nil {
			c.removeLocked(p)
		}
	}
}
