package rowcache

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"sort"
	"sync"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
)

const (
	// maxBundle is the maximum size of a bundle in bytes. Together with its key, a bundle fits in the half
	// chunk that an eviction frees.
	maxBundle = 24 << 10
	// maxPassed is the longest run of deleted entries that is skipped while building a bundle. It is low
	// because the reader did not ask for the whole hash key.
	maxPassed = 256
	// A hash key that was too large to cache is retried on one in retryLarge opportunities.
	retryLarge = 1024
	// The cache remembers one recently missed hash key per candidateBytes of its size. A hash key is therefore
	// admitted only if it is read again well before it would have been evicted, and uniform reads of a large
	// table rarely incur the cost of building a bundle.
	candidateBytes = 32 << 10
)

// A bundle holds all rows of a small hash key in their stored form, so readers apply expiry, wipes and
// deferred rules as usual.
//
//	┌───────────────────────┬───────────────────────────────────────────────────────┐
//	│ key, value, key, …    │ u16 LE: where each key and value begins, and their end │
//	└───────────────────────┴───────────────────────────────────────────────────────┘
type bundle []byte

const offsetBytes = 2

func (b bundle) number(at int) int { return int(binary.LittleEndian.Uint16(b[at:])) }

func (b bundle) offsets() int { return b.number(len(b) - offsetBytes) }

func (b bundle) rows() int { return (len(b) - b.offsets()) / (2 * offsetBytes) }

func (b bundle) row(i int) (stored, value []byte) {
	at := b.offsets() + 2*offsetBytes*i
	middle := b.number(at + offsetBytes)
	return b[b.number(at):middle], b[middle:b.number(at+2*offsetBytes)]
}

// search returns the index of the first row whose key is greater than or equal to bound.
func (b bundle) search(bound []byte) int {
	return sort.Search(b.rows(), func(i int) bool {
		stored, _ := b.row(i)
		return bytes.Compare(stored, bound) >= 0
	})
}

// A bundleBuffer holds a reader's private copy of a bundle.
type bundleBuffer struct {
	bundle
	starts []byte
	page   engine.Page
}

var bundleBuffers = sync.Pool{New: func() any { return new(bundleBuffer) }}

// fromBundle returns an iterator over the hash key's cached bundle, building and caching the bundle first if
// that is worthwhile. If it returns nil, the caller must read from the engine, which also reports any error.
func (e *cached) fromBundle(k *hashKey, o *engine.IterOptions) engine.Iter {
	b := bundleBuffers.Get().(*bundleBuffer)
	var hit bool
	b.bundle, hit = k.shard.get(k.hash, k.id+rowsEntry, k.prefix, b.bundle[:0])
	if !hit && !e.admit(k, b, o) {
		bundleBuffers.Put(b)
		return nil
	}
	return &bundleIter{e: e, b: b, from: b.search(o.Lower), to: b.search(o.Upper), reverse: o.Reverse, valuePrefix: o.ValuePrefix}
}

// admit reads a hash key into b and caches it, if that is worthwhile. It reports whether b now contains the
// hash key.
func (e *cached) admit(k *hashKey, b *bundleBuffer, o *engine.IterOptions) bool {
	if !k.shouldCacheBundle() {
		return false
	}
	err := b.read(e.Engine, k.prefix, o)
	k.shard.mu.Lock()
	defer k.shard.mu.Unlock()
	switch {
	case err == nil && k.unchanged():
		k.shard.addLocked(k.hash, k.id+rowsEntry, k.prefix, b.bundle)
	case errors.Is(err, engine.ErrTooMuch):
		k.shard.addLocked(k.hash, k.id+largeEntry, k.prefix, nil)
	}
	return err == nil
}

// shouldCacheBundle records a cache miss, and reports whether the hash key should be cached: it must have missed
// recently, and not have been written since.
func (k *hashKey) shouldCacheBundle() bool {
	s := k.shard
	s.mu.Lock()
	defer s.mu.Unlock()
	if candidate := s.candidateLocked(k.hash); *candidate != k.hash {
		*candidate = k.hash
		return false
	}
	if rand.IntN(retryLarge) == 0 {
		s.removeLocked(k.hash, k.id+largeEntry, k.prefix)
	}
	large, _ := s.findLocked(k.hash, k.id+largeEntry, k.prefix)
	return large == nil && k.unchanged()
}

func (s *shard) candidateLocked(hash uint64) *uint64 {
	return &s.candidates[uint32(hash)%uint32(len(s.candidates))]
}

// read builds the bundle for a hash key. It returns engine.ErrTooMuch if the hash key is too large.
func (b *bundleBuffer) read(e engine.Engine, prefix []byte, o *engine.IterOptions) error {
	it, err := e.NewIter(engine.IterOptions{
		Lower: prefix, Upper: key.Successor(prefix), ValuePrefix: maxBundle, MaxPassed: maxPassed,
		MemoryOnly: o.MemoryOnly, Direct: o.Direct, Label: "row cache",
	})
	if err != nil {
		return err
	}
	defer it.Close()
	b.bundle, b.starts = b.bundle[:0], b.starts[:0]
	for {
		if err := it.Next(maxBundle, maxBundle-len(b.bundle), &b.page); err != nil {
			return err
		}
		if len(b.bundle)+len(b.starts)+b.page.Bytes()+2*offsetBytes*b.page.Len() >= maxBundle {
			return engine.ErrTooMuch
		}
		if b.page.Len() == 0 {
			b.add(nil)
			b.bundle = append(b.bundle, b.starts...)
			return nil
		}
		for i := range b.page.Len() {
			b.add(b.page.Key(i))
			b.add(b.page.Value(i))
		}
	}
}

func (b *bundleBuffer) add(field []byte) {
	b.starts = binary.LittleEndian.AppendUint16(b.starts, uint16(len(b.bundle)))
	b.bundle = append(b.bundle, field...)
}

// A bundleIter iterates over a range of rows in a bundle.
type bundleIter struct {
	e           *cached
	b           *bundleBuffer // nil once closed
	from, to    int           // indexes of the remaining rows
	reverse     bool
	valuePrefix int
}

// Next implements engine.Iter.
func (it *bundleIter) Next(maxRows, maxBytes int, p *engine.Page) error {
	if p.Reset(); it.b == nil || it.e.closed.Load() {
		return engine.ErrClosed
	}
	for it.from < it.to && (p.Len() == 0 || p.Len() < maxRows && p.Bytes() < maxBytes) {
		i := it.from
		if it.reverse {
			it.to--
			i = it.to
		} else {
			it.from++
		}
		stored, value := it.b.row(i)
		if it.valuePrefix > 0 {
			value = value[:min(len(value), it.valuePrefix)]
		}
		p.Append(stored, value)
	}
	return nil
}

// Close implements engine.Iter.
func (it *bundleIter) Close() {
	if it.b != nil {
		bundleBuffers.Put(it.b)
		it.b = nil
	}
}
