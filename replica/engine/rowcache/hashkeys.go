package rowcache

import (
	"bytes"
	"encoding/binary"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
)

// stripes is the number of groups into which an engine's hash keys are hashed. A write prevents concurrent
// reads from caching any hash key in the same group.
const stripes = 512

// These constants are the kinds of cache entry that a hash key can have. All entries of a hash key use the same
// hash. The ID of an entry is hashKeys.id plus the entry's kind.
const (
	rowsEntry  = iota // all rows of the hash key; see bundle
	countEntry        // the hash key's record count; see count
	largeEntry        // an empty marker for a hash key that was too large for a bundle; writes do not remove it
	entryKinds
)

// hashKeys keeps the cached data of an engine's hash keys consistent with its writes. Writes are identified
// by their sequence numbers from cached.state.
type hashKeys struct {
	id atomic.Uint32
	// watched is set by the first cacheable read. Until then, writes have nothing to invalidate.
	watched atomic.Bool
	watch   sync.Once

	settled writeNumber          // all writes up to this one have finished
	all     writeNumber          // the last write that may have changed any hash key
	written [stripes]writeNumber // for each group, the last write that changed one of its hash keys
}

// A writeNumber is an atomic write sequence number that never decreases.
type writeNumber struct{ atomic.Uint64 }

func (w *writeNumber) raise(to uint64) {
	for now := w.Load(); now < to && !w.CompareAndSwap(now, to); {
		now = w.Load()
	}
}

// A hashKey identifies a hash key's location in the cache.
type hashKey struct {
	prefix []byte // common prefix of its stored keys
	id     uint32
	hash   uint64
	shard  *shard
	of     *hashKeys
	// asOf is a write sequence number. Any iterator opened from now on sees that write and all earlier ones.
	asOf uint64
}

func (e *cached) locate(prefix []byte) hashKey {
	k := hashKey{prefix: prefix, of: &e.hashKeys, asOf: e.hashKeys.settled.Load()}
	k.id = k.of.id.Load()
	k.hash = hash(k.id, prefix)
	k.shard = e.cache.shard(k.hash)
	return k
}

// lastWrite returns an upper bound on the sequence number of the last write that has started to change the
// hash key.
func (k *hashKey) lastWrite() uint64 {
	return max(k.of.all.Load(), k.of.written[k.hash%stripes].Load())
}

// unchanged reports whether the hash key has not been written since cached.locate returned k. If so, data that
// has been read in the meantime may be cached. The caller must hold the cache shard's lock.
func (k *hashKey) unchanged() bool { return k.lastWrite() <= k.asOf }

// prefixOf returns the prefix of a stored key that consists of slot, length and hash key. It returns nil if
// the key has no cacheable hash key.
func prefixOf(stored []byte) []byte {
	const head = key.SlotLen + 2
	if len(stored) < head {
		return nil
	}
	n := head + int(binary.BigEndian.Uint16(stored[key.SlotLen:]))
	if n == head || n > min(len(stored), maxRecord) { // internal keys appear to have the maximum length
		return nil
	}
	return stored[:n:n]
}

// confinedTo returns the prefix of the hash key that contains the entire range [lower, upper), or nil if
// there is none. whole is set if the range covers the entire hash key.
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
		e.hashKeys.all.raise(e.state.Load() / writeBegun) // covers the writes that may have missed the flag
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

// takeOutHashKeys invalidates the cached data of the hash keys that the batch b is about to change. The second
// argument is the batch's sequence number.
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

// forgetHashKeys invalidates the cached data of all the engine's hash keys. The argument is the sequence number
// of the write in progress that makes this necessary.
func (e *cached) forgetHashKeys(write uint64) {
	e.hashKeys.all.raise(write) // do this first, so that no stale data is cached under the new ID
	e.hashKeys.id.Store(e.cache.ids.Add(entryKinds) - (entryKinds - 1))
}
