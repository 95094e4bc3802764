package sst

import (
	"bytes"
	"sort"
)

// The depths of the tree that a sorted run forms, from tables down to entries.
const (
	amongTables = iota
	amongPartitions
	amongBlocks
	amongGroups
	amongEntries
	depths
)

// maxAheadBytes is the maximum size of a single read from one run during a walk.
const maxAheadBytes = 64 << 10

// A runCursor iterates over the entries of one sorted run in the direction of its Walk. It keeps its buffers
// for reuse by the next walk.
type runCursor struct {
	w      *Walk
	tables []Member // the run's tables that overlap the range
	// For each depth, at holds the index of the current node, and count holds the number of nodes to choose from.
	at, count [depths]int

	table *Table
	part  *partition // the current partition of table's index
	group
	scratch

	// scratch.stored holds this byte range of table. Each read fetches twice as many blocks as the previous
	// one.
	storedFrom, storedTo uint64
	aheadBlocks          int
}

// first positions the cursor at the first entry at or after the start of the walk, in the walk's direction.
// Like next, it returns nil at the end.
func (r *runCursor) first() (*entry, error) {
	r.aheadBlocks = 1
	r.enter(amongTables, len(r.tables))
	start, _ := r.w.ends()
	for depth := amongPartitions; depth < depths; depth++ {
		if err := r.open(depth); err != nil {
			return nil, err
		}
		if err := r.search(depth, start); err != nil {
			return nil, err
		}
	}
	if !r.w.Reverse {
		r.at[amongEntries]--
	}
	return r.next()
}

func (r *runCursor) next() (*entry, error) {
	depth := amongEntries
	for !r.step(depth) {
		if depth == amongTables {
			return nil, nil
		}
		depth--
	}
	for depth++; depth < depths; depth++ {
		if err := r.open(depth); err != nil {
			return nil, err
		}
	}
	return &r.entries[r.at[amongEntries]], nil
}

// step moves to the next node at the given depth, and reports whether there is one.
func (r *runCursor) step(depth int) bool {
	if r.w.Reverse {
		r.at[depth]--
		return r.at[depth] >= 0
	}
	r.at[depth]++
	return r.at[depth] < r.count[depth]
}

// enter positions the cursor at the first of count nodes at the given depth, or at the last if the walk is in
// reverse.
func (r *runCursor) enter(depth, count int) {
	r.at[depth], r.count[depth] = 0, count
	if r.w.Reverse {
		r.at[depth] = count - 1
	}
}

// open loads the tree node that the cursor points to at depth-1, and positions the cursor among that node's
// children. Every node has at least one child.
func (r *runCursor) open(depth int) error {
	switch parent := r.at[depth-1]; depth {
	case amongPartitions:
		r.table, r.storedTo = r.tables[parent].Table, 0
		if r.table == nil {
			return ErrFormat
		}
		r.enter(depth, len(r.table.indexes.slots))
	case amongBlocks:
		p, err := r.table.partition(r.w.scratch, &r.table.indexes, parent)
		if err != nil {
			return err
		}
		r.part = p
		r.enter(depth, len(p.index.slots))
	case amongGroups:
		if err := r.readBlock(parent); err != nil {
			return err
		}
		r.enter(depth, r.block.restartCount())
	case amongEntries:
		if err := r.decodeGroup(parent); err != nil {
			return err
		}
		r.enter(depth, len(r.entries))
	}
	return nil
}

// search seeks to the given key at one depth of the tree (partitions, blocks, groups or entries). It positions
// the cursor on the node in which the keys change from less than the given key to greater than or equal to it.
func (r *runCursor) search(depth int, key []byte) (err error) {
	switch depth {
	case amongPartitions:
		r.at[depth] = r.table.indexes.search(key)
	case amongBlocks:
		r.at[depth] = r.part.index.search(key)
	case amongGroups:
		r.at[depth], err = r.restartBefore(&r.block, key)
	case amongEntries:
		r.at[depth] = sort.Search(len(r.entries), func(i int) bool { return bytes.Compare(r.entries[i].key, key) >= 0 })
	}
	return err
}

// readBlock loads block i of the current partition. Every query on a secondary index seeks in each run of
// each shard, so the first block of index entries that a walk reads may be kept in the Cache.
func (r *runCursor) readBlock(i int) error {
	cacheable := r.w.overEntries && r.part.blocks != nil && r.aheadBlocks == 1
	if cacheable {
		if p := r.part.blocks[i].Load(); p != nil {
			p.touch()
			r.w.scratch.hits++
			r.block = p.index.block
			return nil
		}
	}
	content, err := r.readContent(i)
	if err != nil {
		return err
	}
	keep := cacheable && r.table.cache.admitsBlock()
	if keep {
		content = bytes.Clone(content)
	}
	r.block, err = parseBlock(content)
	if keep && err == nil {
		r.table.cache.addBlock(r.part, i, r.block)
	}
	return err
}

func (r *runCursor) readContent(i int) ([]byte, error) {
	h := r.part.index.handle(i)
	if h.size > maxBlockBytes || h.end() < h.offset {
		return nil, ErrLargeBlock
	}
	if h.offset < r.storedFrom || h.end() > r.storedTo {
		r.storedFrom, r.storedTo = r.extent(i, h)
		r.stored = resize(r.stored, r.storedTo-r.storedFrom)
		if err := r.table.file.Read(r.stored, r.storedFrom, true); err != nil {
			return nil, err
		}
		r.aheadBlocks = min(2*r.aheadBlocks, maxAheadBytes)
	}
	return r.unpack(r.stored[h.offset-r.storedFrom:h.end()-r.storedFrom], maxBlockBytes)
}

// extent returns the byte range to read for block i: the block itself, plus read-ahead of the next blocks
// within the walk's range.
func (r *runCursor) extent(i int, h handle) (from, to uint64) {
	if r.aheadBlocks == 1 {
		return h.offset, h.end()
	}
	_, end := r.w.ends()
	ahead := r.aheadBlocks - 1
	far := r.part.index.handle(min(max(r.part.index.search(end), i-ahead), i+ahead))
	if r.w.Reverse {
		return min(h.offset, max(far.offset, h.end()-min(h.end(), maxAheadBytes))), h.end()
	}
	return h.offset, max(h.end(), min(far.end(), h.offset+maxAheadBytes))
}

func (r *runCursor) decodeGroup(restart int) error {
	from, to := r.block.offset(restart), r.block.offset(restart+1)
	if from >= to {
		return ErrFormat
	}
	return r.decode(r.block.entries[from:to])
}
