package read

import (
	"cmp"
	"container/list"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/arionkv/arion/kv"
)

// ContextOptions bound the open scans of a process.
type ContextOptions struct {
	// TTL is how long a client may take between two batches.
	TTL time.Duration
	// PerShard keeps one busy table from taking all of Total.
	PerShard, Total int
	// Bytes bounds the memory of all contexts: bounds and filter patterns are
	// the client's, up to a whole frame each.
	Bytes int
	// Now is the clock; nil means time.Now.
	Now func() time.Time
}

// DefaultContextOptions has the life time clients know from Pegasus; the counts
// are far above what the scanners of one table need (one per partition each).
func DefaultContextOptions() ContextOptions {
	return ContextOptions{TTL: 5 * time.Minute, PerShard: 10000, Total: 20000, Bytes: 64 << 20}
}

// ContextTable holds the open scans of all shards of a process.
//
// A context is a resume key, not an iterator. An iterator would show one
// snapshot, but pin the files and memtables under it for as long as a client
// may dawdle, stop compactions from giving space back, and have to be torn down
// whenever the engine is swapped by a snapshot. A resume key costs a seek per
// batch, lost beside the batch. Keys only go up, so each record that lives
// throughout the scan is still returned exactly once; records written meanwhile
// may or may not be seen, which is what clients were promised.
//
// When a limit is reached the context idle for longest goes, so that scans
// abandoned by dead clients cannot keep new ones from starting. Each batch
// renews a scan's place; one that is being read is the last to go.
type ContextTable struct {
	opts ContextOptions

	mu      sync.Mutex
	byID    map[kv.Resume]*scanContext
	guests  map[int32]*Contexts // by table; see guestsOf
	idle    list.List           // of *scanContext, longest idle first; also by deadline
	bytes   int
	counter uint32
	stats   ContextStats
}

// ContextStats counts what happened since the start. Evicted should stay 0.
type ContextStats struct {
	Open             int
	Bytes            int
	Evicted, Expired uint64
}

// Contexts are the open scans of one shard.
type Contexts struct {
	table   *ContextTable
	tableID int32     // of the table that the shard belongs to
	idle    list.List // guarded by table.mu
}

// scanContext is a scan that waits for its client to ask for the next batch. It is on two LRU
// lists: all is its element in that of the process, and own in that of its shard.
type scanContext struct {
	id       kv.Resume
	owner    *Contexts
	scan     *scan
	deadline time.Time
	size     int
	all, own *list.Element
}

// NewContextTable makes an empty table; zero options take their default.
func NewContextTable(o ContextOptions) *ContextTable {
	d := DefaultContextOptions()
	o.TTL, o.Bytes = cmp.Or(o.TTL, d.TTL), cmp.Or(o.Bytes, d.Bytes)
	o.PerShard, o.Total = cmp.Or(o.PerShard, d.PerShard), cmp.Or(o.Total, d.Total)
	if o.Now == nil {
		o.Now = time.Now
	}
	return &ContextTable{opts: o, byID: make(map[kv.Resume]*scanContext), guests: map[int32]*Contexts{}}
}

// Shard returns the contexts of one more shard of a table.
func (t *ContextTable) Shard(tableID int32) *Contexts { return &Contexts{table: t, tableID: tableID} }

// Stats describes the table.
func (t *ContextTable) Stats() ContextStats {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expireLocked()
	s := t.stats
	s.Open, s.Bytes = len(t.byID), t.bytes
	return s
}

// Len is the number of open scans of the shard.
func (c *Contexts) Len() int {
	c.table.mu.Lock()
	defer c.table.mu.Unlock()
	c.table.expireLocked()
	return c.idle.Len()
}

// put parks a scan and returns its new id, always positive.
func (c *Contexts) put(s *scan) kv.Resume { return c.putAs(0, s) }

// putAs is put under the id that another server has given out, unless that is 0. A scan that has the id
// here already is the same one, and stays.
func (c *Contexts) putAs(id kv.Resume, s *scan) kv.Resume {
	t := c.table
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expireLocked()
	if _, there := t.byID[id]; there {
		return id
	}
	x := &scanContext{id: id, owner: c, scan: s, size: scanSize(&s.Range), deadline: t.opts.Now().Add(t.opts.TTL)}
	t.makeRoomLocked(c, x.size)
	if id == 0 {
		x.id = t.newIDLocked()
	}
	x.all, x.own = t.idle.PushBack(x), c.idle.PushBack(x)
	t.byID[x.id] = x
	t.bytes += x.size
	return x.id
}

// take returns a parked scan and forgets its id. An id of another table is as unknown
// as one that never was. One of another shard is not: scans move with their slots in a split.
//
// An id is thus good for one batch, and the caller has the scan to itself.
func (c *Contexts) take(id kv.Resume) (*scan, bool) {
	t := c.table
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expireLocked()
	x, ok := t.byID[id]
	if !ok || x.owner.tableID != c.tableID {
		return nil, false
	}
	t.removeLocked(x)
	return x.scan, true
}

// left is what a parked scan has not seen yet, and whether this shard parked it. It is
// empty for an unknown id.
func (c *Contexts) left(id kv.Resume) (_ kv.Span, here bool) {
	c.table.mu.Lock()
	defer c.table.mu.Unlock()
	if x, ok := c.table.byID[id]; ok {
		return x.scan.Span, x.owner == c
	}
	return kv.Span{}, false
}

// newIDLocked makes an id that no earlier run of the server is likely to have
// given out (random upper half) and this one has not (counter below). The upper
// half is never 0 nor negative: go probes with 0, and -1 means finished.
func (t *ContextTable) newIDLocked() kv.Resume {
	for {
		t.counter++
		id := kv.Resume(1+rand.Uint32N(1<<31-1))<<32 | kv.Resume(t.counter)
		if _, taken := t.byID[id]; !taken { // the counter wraps after 2^32 batches
			return id
		}
	}
}

// makeRoomLocked evicts scans until one more of the given size fits. A shard at its own limit loses
// its own scans. The client of an evicted scan gets NotFound for its next batch.
func (t *ContextTable) makeRoomLocked(c *Contexts, size int) {
	for c.idle.Len() >= t.opts.PerShard {
		t.evictLocked(c.idle.Front())
	}
	for t.idle.Len() > 0 && (t.idle.Len() >= t.opts.Total || t.bytes+size > t.opts.Bytes) {
		t.evictLocked(t.idle.Front())
	}
}

func (t *ContextTable) evictLocked(e *list.Element) {
	t.stats.Evicted++
	t.removeLocked(e.Value.(*scanContext))
}

// expireLocked drops contexts past their deadline. All live equally long, so
// the longest idle is the next to die.
//
// There is no timer. Parking, taking and counting scans all call this first.
func (t *ContextTable) expireLocked() {
	now := t.opts.Now()
	for e := t.idle.Front(); e != nil; e = t.idle.Front() {
		x := e.Value.(*scanContext)
		if now.Before(x.deadline) {
			return
		}
		t.stats.Expired++
		t.removeLocked(x)
	}
}

func (t *ContextTable) removeLocked(x *scanContext) {
	delete(t.byID, x.id)
	t.idle.Remove(x.all)
	x.owner.idle.Remove(x.own)
	t.bytes -= x.size
}
