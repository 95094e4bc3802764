package rowcache

import (
	"bytes"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
)

// cached is an engine with the cache in front.
type cached struct {
	engine.Engine
	cache *cache
	id    atomic.Uint32 // names its records in the cache
	// state counts writes, see the package comment.
	state atomic.Uint64
	// used is set by the first read: until then there is nothing to take out, as on
	// replicas that nobody reads.
	used   atomic.Bool
	bypass atomic.Bool // the table asks to leave caches alone
	closed atomic.Bool
	clock  atomic.Uint32 // the last of SetClock

	hashKeys hashKeys
	sharer   sharer
}

// The two counters in cached.state: writeBegun is one unit of the upper, and writers masks the
// lower. A write adds writeBegun+1 when it starts and subtracts 1 when it ends.
const (
	writeBegun = 1 << 16
	writers    = writeBegun - 1
)

// beginWrite announces a write, and returns its number. endWrite must follow.
func (e *cached) beginWrite() uint64 { return e.state.Add(writeBegun+1) / writeBegun }

func (e *cached) endWrite() {
	if state := e.state.Add(^uint64(0)); state&writers == 0 {
		e.hashKeys.settled.raise(state / writeBegun)
	}
}

// newID makes the single records cached for the engine unreachable.
func (e *cached) newID() { e.id.Store(e.cache.ids.Add(1)) }

// Get implements engine.Engine.
func (e *cached) Get(key, dst []byte) ([]byte, bool, error) {
	return e.get(engine.Engine.Get, key, dst)
}

// GetFromMemory implements engine.MemoryReader.
func (e *cached) GetFromMemory(key, dst []byte) ([]byte, bool, error) {
	return e.get(engine.GetFromMemory, key, dst)
}

// GetCached implements engine.RowCache. A miss is counted by the lookup that follows it.
func (e *cached) GetCached(key, dst []byte) ([]byte, bool) {
	if e.bypass.Load() || e.closed.Load() {
		return dst, false
	}
	id := e.id.Load()
	h := hash(id, key)
	return e.cache.shard(h).peek(h, id, key, dst)
}

// get asks the cache, and then the engine by way of read.
func (e *cached) get(read func(e engine.Engine, key, dst []byte) ([]byte, bool, error), key, dst []byte) ([]byte, bool, error) {
	if e.bypass.Load() || e.closed.Load() {
		return read(e.Engine, key, dst)
	}
	state, id := e.state.Load(), e.id.Load() // in this order: a new id then shows as a new state
	h := hash(id, key)
	s := e.cache.shard(h)
	if value, ok := s.get(h, id, key, dst); ok {
		return value, true, nil
	}
	at := len(dst)
	value, found, err := read(e.Engine, key, dst)
	if found && err == nil {
		e.keep(s, h, id, key, value[at:], state)
	}
	return value, found, err
}

// keep offers the cache a value that was read from the engine. state is e.state from before that
// read. The value is discarded if a write was in progress then or has begun since.
func (e *cached) keep(s *shard, h uint64, id uint32, key, value []byte, state uint64) {
	if len(key)+len(value) > maxRecord || state&writers != 0 || uncachedPrefix(key) != nil {
		return
	}
	if !e.used.Load() {
		e.used.Store(true)
	}
	s.put(h, id, key, value, func() bool { return e.state.Load() == state })
}

// uncachedPrefix returns the prefix by which a key is never cached, or nil. A row of a transaction is mostly read once,
// just before it is deleted. Index entries are read by walks.
func uncachedPrefix(key []byte) []byte {
	switch {
	case bytes.HasPrefix(key, engine.TxnPrefix):
		return engine.TxnPrefix
	case bytes.HasPrefix(key, engine.FieldIndexPrefix):
		return engine.FieldIndexPrefix
	}
	return nil
}

// mostKeys is the largest MultiGet that uses the cache. Larger ones tend to ask for adjacent keys,
// which the engine reads about as fast, and would evict much else.
const mostKeys = 64

// lookup is a MultiGet in progress.
type lookup struct {
	buf    []byte // values that were there
	rows   []part
	missed [][]byte
	page   engine.Page
}

// part is one key's value: in buf, or as the next row of page.
type part struct {
	hash    uint64
	off, to uint32
	hit     bool
}

var lookups = sync.Pool{New: func() any { return new(lookup) }}

// maxIdlePage is the largest page kept for the next lookup: as much as all of buf can
// be. Large values must not stay in memory for good.
const maxIdlePage = mostKeys * maxRecord

func (l *lookup) end() {
	clear(l.missed)
	if l.page.Bytes() > maxIdlePage {
		l.page = engine.Page{}
	}
	lookups.Put(l)
}

// MultiGet implements engine.Engine.
func (e *cached) MultiGet(keys [][]byte, p *engine.Page) error {
	return e.multiGet(engine.Engine.MultiGet, e.state.Load(), keys, p)
}

// MultiGetFromMemory implements engine.MemoryReader.
func (e *cached) MultiGetFromMemory(keys [][]byte, p *engine.Page) error {
	return e.multiGet(engine.MultiGetFromMemory, e.state.Load(), keys, p)
}

type multiGetFunc = func(engine.Engine, [][]byte, *engine.Page) error

// multiGet asks the cache, and then the engine by way of read.
//
// All rows must come from one state of the engine. If a write has begun since e.state was state,
// the whole lookup is repeated in the engine.
func (e *cached) multiGet(read multiGetFunc, state uint64, keys [][]byte, p *engine.Page) error {
	id := e.id.Load() // after the state: a new id then shows as a new state
	if len(keys) > mostKeys || state&writers != 0 || e.bypass.Load() || e.closed.Load() {
		return read(e.Engine, keys, p)
	}
	l := lookups.Get().(*lookup)
	defer l.end()
	l.find(e.cache, id, keys)
	if len(l.missed) == len(keys) {
		err := read(e.Engine, keys, p)
		if err == nil {
			e.keepMissed(l, id, keys, p, state)
		}
		return err
	}
	if len(l.missed) > 0 {
		if err := read(e.Engine, l.missed, &l.page); err != nil {
			return err
		}
	}
	if e.state.Load() != state {
		return read(e.Engine, keys, p) // a write may stand between two of the rows
	}
	l.fill(p)
	e.keepMissed(l, id, keys, &l.page, state)
	return nil
}

// find looks every key up.
//
// It makes three passes, of which the first two only prefetch, so that the CPU cache misses of
// different keys overlap.
func (l *lookup) find(c *cache, id uint32, keys [][]byte) {
	l.buf, l.rows, l.missed = l.buf[:0], l.rows[:0], l.missed[:0]
	for _, k := range keys {
		h := hash(id, k)
		c.shard(h).fetchSet(h)
		l.rows = append(l.rows, part{hash: h})
	}
	for i := range l.rows {
		h := l.rows[i].hash
		c.shard(h).fetchRecord(h)
	}
	for i, k := range keys {
		r := &l.rows[i]
		r.off = uint32(len(l.buf))
		l.buf, r.hit = c.shard(r.hash).get(r.hash, id, k, l.buf)
		r.to = uint32(len(l.buf))
		if !r.hit {
			l.missed = append(l.missed, k)
		}
	}
}

// fill puts what was here and what the engine had into one page.
func (l *lookup) fill(p *engine.Page) {
	p.Reset()
	next := 0
	for _, r := range l.rows {
		switch {
		case r.hit:
			p.Append(nil, l.buf[r.off:r.to])
			continue
		case l.page.Found(next):
			p.Append(nil, l.page.Value(next))
		default:
			p.AppendMissing()
		}
		next++
	}
}

// keepMissed takes in what the engine had; p has a row for each key that missed.
func (e *cached) keepMissed(l *lookup, id uint32, keys [][]byte, p *engine.Page, state uint64) {
	next := 0
	for i, r := range l.rows {
		if r.hit {
			continue
		}
		if p.Found(next) {
			e.keep(e.cache.shard(r.hash), r.hash, id, keys[i], p.Value(next), state)
		}
		next++
	}
}

// Apply implements engine.Engine.
//
// The write is announced in e.state before its keys are evicted, so that a concurrent read cannot
// put an old value back.
func (e *cached) Apply(b *engine.Batch) error {
	write := e.beginWrite()
	defer e.endWrite()
	if e.used.Load() {
		e.takeOut(b)
	}
	if e.hashKeys.watched.Load() {
		e.takeOutHashKeys(b, write)
	}
	return e.Engine.Apply(b)
}

// Ingest implements engine.Engine. Any record may change, as by a delete of a range.
func (e *cached) Ingest(paths []string) error {
	e.forgetHashKeys(e.beginWrite())
	defer e.endWrite()
	e.newID()
	return e.Engine.Ingest(paths)
}

// takeOut evicts the keys that b writes. A hash table cannot evict a range, so a range deletion
// invalidates everything cached for this engine.
func (e *cached) takeOut(b *engine.Batch) {
	id := e.id.Load()
	b.Each(func(kind engine.Kind, key, end []byte) {
		prefix := uncachedPrefix(key)
		if prefix != nil && (kind != engine.KindDeleteRange || bytes.HasPrefix(end, prefix)) {
			return
		}
		if kind == engine.KindDeleteRange {
			e.newID()
			return
		}
		h := hash(id, key)
		e.cache.shard(h).remove(h, id, key)
	})
}

// SetClock implements engine.Engine. Compactions drop expired records without telling the cache.
// That shows only if the clock goes back, when the cached copies would live again.
func (e *cached) SetClock(sec uint32) {
	e.Engine.SetClock(sec)
	if e.clock.Swap(sec) > sec {
		e.forgetHashKeys(e.beginWrite())
		defer e.endWrite()
		e.newID()
	}
}

// Close implements engine.Engine. What is cached becomes unreachable.
func (e *cached) Close() error {
	e.closed.Store(true)
	e.sharer.close()
	return e.Engine.Close()
}

// Tune implements engine.Tuner, if the engine does.
func (e *cached) Tune(t setting.Tuning) error {
	e.bypass.Store(t.NoCacheFill)
	if tuner, ok := e.Engine.(engine.Tuner); ok {
		return tuner.Tune(t)
	}
	return nil
}

// SizeOf implements engine.Sizer, if the engine does.
func (e *cached) SizeOf(lower, upper []byte) uint64 {
	if s, ok := e.Engine.(engine.Sizer); ok {
		return s.SizeOf(lower, upper)
	}
	return 0
}

// VerifyFile implements engine.Verifier, if the engine does.
func (e *cached) VerifyFile(path string) error {
	if v, ok := e.Engine.(engine.Verifier); ok {
		return v.VerifyFile(path)
	}
	return nil
}

// Purge implements engine.Purger, if the engine does.
func (e *cached) Purge(owned key.Slots) {
	if p, ok := e.Engine.(engine.Purger); ok {
		p.Purge(owned)
	}
}
