package memdisk

import (
	"bytes"
	"io/fs"
	"maps"
	"slices"
	"time"
)

const (
	pageSize   = 4096
	sectorSize = 512
	// maxPending is how many changes of names may wait for a sync before the oldest is written anyway.
	maxPending = 512
)

// page is a part of a file, and is never changed. nil reads as zeros.
type page *[pageSize]byte

// inode is a file, a directory or a symbolic link. Its fields come in pairs: what a reader sees,
// and what is durable.
type inode struct {
	mode     fs.FileMode
	modified time.Time
	target   string // of a link
	removed  bool

	names, durableNames map[string]*inode

	size, durableSize int64
	pages             map[int64]page
	durablePages      map[int64]page // only those that have changed since the last sync
	abandoned         map[int64]page // the durable content of pages that a failed sync has left unwritten
}

func newInode(mode fs.FileMode) *inode {
	n := &inode{mode: mode, modified: time.Now()}
	if mode.IsDir() {
		n.names, n.durableNames = map[string]*inode{}, map[string]*inode{}
	} else {
		n.pages, n.durablePages = map[int64]page{}, map[int64]page{}
		n.abandoned = map[int64]page{}
	}
	return n
}

// footprint is the space that an inode of a size takes.
func footprint(size int64) int64 { return max(1, (size+pageSize-1)/pageSize) * pageSize }

func (n *inode) setPage(i int64, p page) {
	if durable, found := n.abandoned[i]; found {
		n.durablePages[i] = durable
		delete(n.abandoned, i)
	}
	if _, changed := n.durablePages[i]; !changed && p != n.pages[i] {
		n.durablePages[i] = n.pages[i]
	}
	if p == nil {
		delete(n.pages, i)
	} else {
		n.pages[i] = p
	}
}

// write stores b at an offset. It does not change the size.
func (n *inode) write(b []byte, at int64) {
	for len(b) > 0 {
		part := b[:min(int64(len(b)), pageSize-at%pageSize)]
		n.setPage(at/pageSize, patched(n.pages[at/pageSize], part, at%pageSize))
		b, at = b[len(part):], at+int64(len(part))
	}
}

var zeros [pageSize]byte

// patched returns a copy of old that has b at an offset.
func patched(old page, b []byte, at int64) page {
	if (old == nil || len(b) == pageSize) && bytes.Equal(b, zeros[:len(b)]) {
		return nil // the raft log fills its segments with zeros
	}
	if old == nil {
		old = &zeros
	}
	p := *old
	copy(p[at:], b)
	return &p
}

func (n *inode) read(b []byte, at int64) {
	for len(b) > 0 {
		part := b[:min(int64(len(b)), pageSize-at%pageSize)]
		if p := n.pages[at/pageSize]; p != nil {
			copy(part, p[at%pageSize:])
		} else {
			clear(part)
		}
		b, at = b[len(part):], at+int64(len(part))
	}
}

// clearFrom zeroes all content from an offset on.
func (n *inode) clearFrom(at int64) {
	for i := range n.pages {
		if i*pageSize >= at {
			n.setPage(i, nil)
		}
	}
	n.write(make([]byte, (pageSize-at%pageSize)%pageSize), at)
}

func (n *inode) syncContent() {
	n.durableSize = n.size
	clear(n.durablePages)
}

// abandonContent does what Linux does when a sync fails. The changed pages can still be read, but no later sync
// makes them durable unless they are written again.
func (n *inode) abandonContent() {
	maps.Copy(n.abandoned, n.durablePages)
	clear(n.durablePages)
}

// loseContent undoes the changes since the last sync, except those for which keep returns true.
func (n *inode) loseContent(keep func() bool) {
	maps.Copy(n.pages, n.abandoned)
	clear(n.abandoned)
	for _, i := range slices.Sorted(maps.Keys(n.durablePages)) {
		var mixed [pageSize]byte
		for at := 0; at < pageSize; at += sectorSize {
			from := n.durablePages[i]
			if keep() {
				from = n.pages[i]
			}
			if from != nil {
				copy(mixed[at:at+sectorSize], from[at:])
			}
		}
		n.pages[i] = &mixed
	}
	if !keep() {
		n.size = n.durableSize
	}
	n.clearFrom(n.size)
	n.syncContent()
}

// entry is a name in a directory.
type entry struct {
	dir  *inode
	name string
}

// move is a change of names that is not durable yet. A creation has no from, a removal no to.
type move struct {
	node     *inode
	from, to entry
	written  bool
}

func (m *move) touches(e entry) bool { return e.dir != nil && (m.from == e || m.to == e) }

// tree is the state of a disk.
type tree struct {
	root    *inode
	pending []*move // oldest first
	used    int64
}

func newTree() *tree { return &tree{root: newInode(fs.ModeDir | 0o755)} }

// move changes names for readers, and remembers that this is not durable.
func (t *tree) move(node *inode, from, to entry) {
	gone := node
	if from.dir != nil {
		delete(from.dir.names, from.name)
	} else {
		t.used += footprint(node.size)
	}
	if to.dir != nil {
		gone, to.dir.names[to.name] = to.dir.names[to.name], node
	}
	if gone != nil {
		gone.removed = true
		t.used -= footprint(gone.size)
	}
	if t.pending = append(t.pending, &move{node: node, from: from, to: to}); len(t.pending) > maxPending {
		oldest := t.pending[0]
		t.persist(func(m *move) bool { return m == oldest })
	}
}

// persist makes the chosen moves durable, and with them all earlier ones of the same names.
func (t *tree) persist(chosen func(*move) bool) {
	var later []*move
	for _, m := range slices.Backward(t.pending) {
		m.written = chosen(m) || slices.ContainsFunc(later, func(l *move) bool { return l.touches(m.from) || l.touches(m.to) })
		if m.written {
			later = append(later, m)
		}
	}
	for _, m := range slices.Backward(later) {
		if m.from.dir != nil {
			delete(m.from.dir.durableNames, m.from.name)
		}
		if m.to.dir != nil {
			m.to.dir.durableNames[m.to.name] = m.node
		}
	}
	t.pending = slices.DeleteFunc(t.pending, func(m *move) bool { return m.written })
}

func (t *tree) syncNames(dir *inode) {
	t.persist(func(m *move) bool { return m.from.dir == dir || m.to.dir == dir })
}

// losePower leaves what is durable, and the changes for which keep returns true.
func (t *tree) losePower(keep func() bool) {
	t.persist(func(*move) bool { return keep() })
	t.pending, t.used = nil, 0
	var restore func(*inode)
	restore = func(dir *inode) {
		dir.names = maps.Clone(dir.durableNames)
		for _, name := range slices.Sorted(maps.Keys(dir.names)) {
			n := dir.names[name]
			if n.removed = false; n.mode.IsDir() {
				restore(n)
			} else {
				n.loseContent(keep)
			}
			t.used += footprint(n.size)
		}
	}
	restore(t.root)
}

// clone returns a copy that shares only pages with t.
func (t *tree) clone() *tree {
	copies := inodeCopies{nil: nil}
	c := &tree{root: copies.of(t.root), used: t.used}
	for _, m := range t.pending {
		c.pending = append(c.pending, &move{
			node: copies.of(m.node), from: entry{copies.of(m.from.dir), m.from.name}, to: entry{copies.of(m.to.dir), m.to.name},
		})
	}
	return c
}

type inodeCopies map[*inode]*inode

func (copies inodeCopies) of(n *inode) *inode {
	if c, done := copies[n]; done {
		return c
	}
	c := new(*n)
	copies[n] = c
	c.pages, c.durablePages = maps.Clone(n.pages), maps.Clone(n.durablePages)
	c.abandoned = maps.Clone(n.abandoned)
	c.names, c.durableNames = maps.Clone(n.names), maps.Clone(n.durableNames)
	for _, names := range []map[string]*inode{c.names, c.durableNames} {
		for name, child := range names {
			names[name] = copies.of(child)
		}
	}
	return c
}
