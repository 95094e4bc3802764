package rowcache

import (
	"bytes"
	"encoding/binary"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
)

// stripes is the number of groups into which an engine's hash keys fall. A write keeps the reads that it overlaps
// from caching any key of its group.
const stripes = 512

// What the cache can hold of a hash key. The entries have one hash, and these offsets from hashKeys.id.
const (
	rowsEntry  = iota // all its rows; see bundle
	countEntry        // the number of its records; see count
	largeEntry        // no value: it was too large for a bundle. Writes leave this hint alone.
	entryKinds
)

// hashKeys keeps what is cached of an engine's hash keys in step with its writes, which it knows by their numbers
// in cached.state.
type hashKeys struct {
	id atomic.Uint32
	// watched is set by the first read. Until then writes have nothing to take out.
	watched atomic.Bool
	watch   sync.Once

	settled writeNumber          // all writes up to this one have ended
	all     writeNumber          // the last that may have changed any hash key
	written [stripes]writeNumber // the last that has changed a key of each group
}

// writeNumber never falls.
type writeNumber struct{ atomic.Uint64 }

func (w *writeNumber) raise(to uint64) {
	for now := w.Load(); now < to && !w.CompareAndSwap(now, to); {
		now = w.Load()
	}
}

// hashKey is the place of a hash key in the cache.
type hashKey struct {
	prefix []byte // of its stored keys
	id     uint32
	hash   uint64
	shard  *shard
	of     *hashKeys
	// asOf is a write that an iterator sees, with all before it, if it is opened from now on.
	asOf uint64
}

func (e *cached) locate(prefix []byte) hashKey {
	k := hashKey{prefix: prefix, of: &e.hashKeys, asOf: e.hashKeys.settled.Load()}
	k.id = k.of.id.Load()
	k.hash = hash(k.id, prefix)
	k.shard = e.cache.shard(k.hash)
	return k
}

// lastWrite is no lower than the last write that has begun to change the hash key.
func (k *hashKey) lastWrite() uint64 {
	return max(k.of.all.Load(), k.of.written[k.hash%stripes].Load())
}

// unchanged reports whether what was read since locate may be cached. The shard must be locked.
func (k *hashKey) unchanged() bool { return k.lastWrite() <= k.asOf }

// prefixOf returns the slot, length and hash key with which a stored key begins, or nil if it has no hash key
// that the cache could hold.
func prefixOf(stored []byte) []byte {
	const head = key.SlotLen + 2
	if len(stored) < head {
		return nil
	}
	n := head + int(binary.BigEndian.Uint16(stored[key.SlotLen:]))
	if n == head || n > min(len(stored), maxRecord) { // internal keys claim the greatest length
		return nil
	}
	return stored[:n:n]
}

// confinedTo returns the prefix of the hash key in which all of a range lies, or nil. whole says that the range
// has all of that key.
func confinedTo(lower, upper []byte) (prefix []byte, whole bool) {
	if prefix = prefixOf(lower); prefix == nil || bytes.HasPrefix(upper, prefix) {
		return prefix, false
	}
	if !bytes.Equal(upper, key.Successor(prefix)) {
		return nil, false
	}
	return prefix, len(lower) == len(prefix)
}

// NewIter implements engine.Engine.
func (e *cached) NewIter(o engine.IterOptions) (engine.Iter, error) {
	if !o.Cached || e.bypass.Load() || e.closed.Load() {
		return e.Engine.NewIter(o)
	}
	prefix, whole := confinedTo(o.Lower, o.Upper)
	if prefix == nil {
		return e.Engine.NewIter(o)
	}
	e.hashKeys.watch.Do(func() {
		e.hashKeys.watched.Store(true)
		e.hashKeys.all.raise(e.state.Load() / writeBegun) // the writes that may not have seen it
	})
	k := e.locate(prefix)
	if o.Counts && whole && !o.Reverse {
		return e.newCounter(k, o)
	}
	if len(o.Skip) == 0 {
		if it := e.fromBundle(&k, &o); it != nil {
			return it, nil
		}
	}
	return e.Engine.NewIter(o)
}

// takeOutHashKeys evicts what the write with this number is about to make untrue.
func (e *cached) takeOutHashKeys(b *engine.Batch, write uint64) {
	b.Each(func(kind engine.Kind, first, end []byte) {
		prefix, last := prefixOf(first), first
		if kind == engine.KindDeleteRange {
			last = end
			if prefix, _ = confinedTo(first, end); prefix == nil && bytes.Compare(first, engine.InternalPrefix) < 0 {
				e.forgetHashKeys(write)
			}
		}
		if prefix == nil {
			return
		}
		k := e.locate(prefix)
		k.of.written[k.hash%stripes].raise(write)
		k.shard.mu.Lock()
		defer k.shard.mu.Unlock()
		k.shard.removeLocked(k.hash, k.id+rowsEntry, prefix)
		k.shard.removeLocked(k.hash, k.id+countEntry, prefix)
		if candidate := k.shard.candidateLocked(k.hash); *candidate == k.hash {
			*candidate = 0
		}
		if t := k.tallyLocked(); t != nil {
			t.mark(first, last, write)
		}
	})
}

// forgetHashKeys makes all that is cached of the engine's hash keys unreachable, for a write that is under way.
func (e *cached) forgetHashKeys(write uint64) {
	e.hashKeys.all.raise(write) // first, so that nothing older is cached under the new id
	e.hashKeys.id.Store(e.cache.ids.Add(entryKinds) - (entryKinds - 1))
}
