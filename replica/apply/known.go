package apply

import (
	"hash/maphash"
	"sync"

	"github.com/arionkv/arion/replica/record"
)

// Known is a fixed-size cache of whether recently written keys have a live record. The change feed
// needs that for every put and delete, and a hit saves a read. All shards of a server share one
// Known; it is safe for concurrent use.
//
// Its content differs between replicas. Apply stays deterministic only because a hit gives the same
// answer as storage would, so whatever changes records must update or invalidate it.
type Known struct {
	begin sync.Once // memory is taken once a table is followed
	bytes int64
	parts []part
}

// part is what one lock guards: shards seldom wait for each other.
type part struct {
	mu      sync.Mutex
	buckets []bucket
	_       [32]byte // a cache line of its own
}

const (
	maxParts    = 64
	bucketFacts = 4
	bucketBytes = 64
)

// bucket is a cache line of facts, the newest first.
type bucket [bucketFacts]fact

// fact is the cache entry of one key. The key itself is not stored. It is identified by 94 bits of
// randomly seeded hashes and by the bucket, and the chance of a collision is taken to be
// negligible.
type fact struct {
	high   uint64
	low    uint32 // its last bits are flags
	expire uint32 // when the record expires, 0 = never
}

const (
	factUsed  = 1
	factGone  = 2 // there is no record
	factFlags = factUsed | factGone
)

// NewKnown returns a cache of up to the given size, at 16 bytes per key. The memory is allocated at
// first use. A smaller cache costs more reads in tables with a change feed, and changes no result.
func NewKnown(bytes int64) *Known { return &Known{bytes: bytes} }

func (k *Known) allocate() {
	buckets := max(1, k.bytes/bucketBytes)
	k.parts = make([]part, min(maxParts, buckets))
	for i := range k.parts {
		k.parts[i].buckets = make([]bucket, int(buckets)/len(k.parts))
	}
}

// swap remembers a fact and returns what was known of its key.
//
// The fact moves to the front of its bucket. On a miss the least recently used one is evicted.
func (k *Known) swap(place uint32, f fact) (old fact, ok bool) {
	k.begin.Do(k.allocate)
	p := &k.parts[int(place)%len(k.parts)]
	p.mu.Lock()
	defer p.mu.Unlock()
	b := &p.buckets[int(place)/len(k.parts)%len(p.buckets)]
	i := 0
	for i < bucketFacts-1 && !b[i].same(f) {
		i++
	}
	old = b[i]
	copy(b[1:i+1], b[:i])
	b[0] = f
	return old, old.same(f)
}

func (f fact) same(o fact) bool { return f.high == o.high && (f.low^o.low)&^factGone == 0 }

// live tells whether there is a record at a time.
func (f fact) live(nowSec uint32) bool {
	return f.low&factGone == 0 && !(record.Header{Expire: f.expire}).ExpiredAt(nowSec)
}

// knowledge is one Applier's view of the shared Known. Each has its own hash seeds, so it never
// matches the facts of other shards, or of its own shard before a snapshot or a reopening.
type knowledge struct {
	shared *Known
	seeds  [2]maphash.Seed
	begun  bool
}

// Remember lets the Applier use the shared cache k. Without one, it asks the overlay and the
// engine.
func (a *Applier) Remember(k *Known) { a.facts.shared = k }

// forget invalidates all facts of this Applier in constant time. The next swap draws new hash
// seeds, so the old facts no longer match and are eventually evicted.
func (k *knowledge) forget() { k.begun = false }

// swap remembers whether there is a record from now on, and tells what was known.
func (k *knowledge) swap(key []byte, gone bool, expire uint32) (old fact, ok bool) {
	if k.shared == nil {
		return fact{}, false
	}
	if !k.begun {
		k.seeds, k.begun = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}, true
	}
	rest := maphash.Bytes(k.seeds[1], key)
	f := fact{high: maphash.Bytes(k.seeds[0], key), low: uint32(rest)&^factFlags | factUsed, expire: expire}
	if gone {
		f.low |= factGone
	}
	return k.shared.swap(uint32(rest>>32), f)
}
