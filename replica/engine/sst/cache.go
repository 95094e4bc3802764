package sst

import (
	"container/list"
	"sync"
	"sync/atomic"
)

// Cache bounds the memory and the open files of tables. A lookup finds a partition through its table, without a
// lock. The oldest partition is evicted first, unless it was used since its last turn (second chance).
//
// Blocks of index entries get what the partitions leave, up to half of the memory. They never evict a partition.
type Cache struct {
	maxBytes, maxTables int
	hits, misses        atomic.Uint64
	crowded             atomic.Bool   // another block of index entries may evict one
	offered             atomic.Uint32 // counts such blocks

	mu            sync.Mutex
	queue         list.List // of *partition, oldest first
	blockQueue    list.List // the same for blocks of index entries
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

// Blocks returns how many blocks lookups have found here, and how many they have read from files.
func (c *Cache) Blocks() (hits, misses uint64) { return c.hits.Load(), c.misses.Load() }

// end counts the blocks of a lookup, and releases its memory.
func (c *Cache) end(s *scratch) {
	c.hits.Add(s.hits)
	c.misses.Add(s.misses)
	s.hits, s.misses, s.table = 0, 0, nil
	scratches.Put(s)
}

// partition is a piece of a table's filter or of its index, or a block of the entries of secondary indexes.
type partition struct {
	used   atomic.Bool
	filter filter
	index  index
	// blocks has a place for each block that index leads to, if some of them have entries of secondary indexes.
	blocks []atomic.Pointer[partition]
	// isBlock says that this is one of those. It has only index.block.
	isBlock bool

	home   *atomic.Pointer[partition] // in its table
	queued *list.Element              // nil unless the Cache has it
}

func (p *partition) bytes() int {
	const pointer = 8
	const overhead = 224 // this structure and its element of the queue
	return overhead + cap(p.filter.lines) + p.index.bytes() + pointer*len(p.blocks)
}

// touch gives p its second chance. Most calls only read, so processors share the cache line.
func (p *partition) touch() {
	if !p.used.Load() {
		p.used.Store(true)
	}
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
	c.removeAllLocked(t.filters.loaded)
	c.removeAllLocked(t.indexes.loaded)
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

// admitsBlock reports whether a block of index entries is worth a copy. A full cache takes few, so that an index which
// is far larger costs little. A block that is read often still gets in soon.
func (c *Cache) admitsBlock() bool {
	const oneIn = 31
	return !c.crowded.Load() || c.offered.Add(1)%oneIn == 0
}

// addBlock keeps block i of a partition of an index, at most for as long as the partition.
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

// roomLocked returns how many more bytes the blocks may take. It is negative if anything must be evicted.
func (c *Cache) roomLocked() int { return min(c.maxBytes-c.bytes, c.maxBytes/2-c.blockBytes) }

func (c *Cache) evictLocked() {
	const maxChances = 64 // bounds the time under the lock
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
