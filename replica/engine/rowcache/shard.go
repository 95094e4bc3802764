package rowcache

import (
	"encoding/binary"
	"sync"
	"sync/atomic"
)

const (
	// chunkBytes is the unit in which memory is reclaimed.
	chunkBytes = 64 << 10
	// ways is how many slots a hash may use; together they are a cache line.
	ways = 8
	// slotBytes is one slot for so many bytes of records: small ones cost least to
	// look up in the engine, and fill their sets first.
	slotBytes = 128
	// maxRecord bounds key and value together. Copying a larger one out of the
	// engine costs more than finding it.
	maxRecord = 4 << 10
)

// slot is 0, or where a record lies:
//
//	63           33 32   31          0
//	┌──────────────┬──────┬───────────┐
//	│ of the hash  │ read │ unit + 1  │
//	└──────────────┴──────┴───────────┘
//
// A unit is 8 bytes of the shard's chunks. Slots change under the lock, and are looked
// at without it by fetch.
type slot uint64

func (s *slot) load() slot   { return slot(atomic.LoadUint64((*uint64)(s))) }
func (s *slot) store(v slot) { atomic.StoreUint64((*uint64)(s), uint64(v)) }

const (
	unitBytes = 8
	readBit   = 1 << 32
	tagBits   = ^slot(1<<33 - 1)
)

func (s slot) unit() uint32 { return uint32(s) - 1 }

// Layout of a record in a chunk, followed by key and value and padded to a unit:
//
//	0          8        12        14        16
//	┌──────────┬────────┬─────────┬─────────┐
//	│ hash u64 │ id u32 │ key u16 │ val u16 │   little endian; lengths in bytes
//	└──────────┴────────┴─────────┴─────────┘
const headerBytes = 16

func recordBytes(key, value int) int {
	return (headerBytes + key + value + unitBytes - 1) / unitBytes * unitBytes
}

// shard is one independently locked part of the cache, unrelated to the shards of a table. It is a
// set-associative index (slots) over a ring of chunks (memory) to which records are appended.
// Removing a record only clears its slot; the bytes are reclaimed when the ring comes round.
type shard struct {
	slots  []slot // sets of ways, a power of two of them
	memory []byte

	mu sync.Mutex
	// doubts are hashes that missed once, one byte each.
	doubts []byte
	chunks int   // that have been used
	chunk  int   // being filled
	fill   int   // bytes of it
	ends   []int // of each chunk, in bytes
	closed bool

	candidates []uint64          // hashes of hash keys whose ranges have missed
	tallies    map[uint64]*tally // by the hash of their hash key
	tallied    int               // their bytes

	hits, misses, records uint64
}

// setsFor is the number of sets for so many bytes of records.
func setsFor(bytes int) int {
	sets := 1
	for sets*ways*slotBytes < bytes {
		sets *= 2
	}
	return sets
}

func (s *shard) init(memory []byte) {
	n := setsFor(len(memory)) * ways
	s.slots, s.memory = make([]slot, n), memory
	s.doubts, s.ends = make([]byte, 2*n), make([]int, len(memory)/chunkBytes)
	s.candidates, s.tallies = make([]uint64, len(memory)/candidateBytes), map[uint64]*tally{}
}

// fetchSet prefetches the set of a hash without the lock. A lookup costs little more than two CPU
// cache misses, and prefetching lets those of several keys overlap.
func (s *shard) fetchSet(hash uint64) { s.set(hash)[0].load() }

// fetchRecord goes on with what get looks at next.
func (s *shard) fetchRecord(hash uint64) {
	set := s.set(hash)
	for i := range set {
		if v := set[i].load(); v != 0 && (v^slot(hash))&tagBits == 0 {
			touch(s.memory, int(v.unit())*unitBytes)
		}
	}
}

func (s *shard) set(hash uint64) []slot {
	at := int(hash) & (len(s.slots)/ways - 1) * ways
	return s.slots[at : at+ways : at+ways]
}

func tagOf(hash uint64) slot { return slot(hash) & tagBits }

// record gives key and value at a unit; both alias the chunk.
func (s *shard) record(unit uint32) (hash uint64, id uint32, key, value []byte) {
	b := s.memory[int(unit)*unitBytes:]
	hash, id = binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint32(b[8:])
	keyEnd := headerBytes + int(binary.LittleEndian.Uint16(b[12:]))
	end := keyEnd + int(binary.LittleEndian.Uint16(b[14:]))
	return hash, id, b[headerBytes:keyEnd], b[keyEnd:end]
}

// findLocked gives the slot of a record, nil if it is not there.
func (s *shard) findLocked(hash uint64, id uint32, key []byte) (*slot, []byte) {
	set := s.set(hash)
	for i := range set {
		v := set[i].load()
		if v == 0 || (v^slot(hash))&tagBits != 0 {
			continue
		}
		_, of, k, value := s.record(v.unit())
		if of == id && string(k) == string(key) {
			return &set[i], value
		}
	}
	return nil, nil
}

// get appends the value to dst.
func (s *shard) get(hash uint64, id uint32, key, dst []byte) ([]byte, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	value, ok := s.readLocked(hash, id, key, dst)
	if !ok {
		s.misses++
	}
	return value, ok
}

// peek is get, but does not count a miss.
func (s *shard) peek(hash uint64, id uint32, key, dst []byte) ([]byte, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.readLocked(hash, id, key, dst)
}

func (s *shard) readLocked(hash uint64, id uint32, key, dst []byte) ([]byte, bool) {
	at, value := s.findLocked(hash, id, key)
	if at == nil {
		return dst, false
	}
	if v := at.load(); v&readBit == 0 {
		at.store(v | readBit)
	}
	s.hits++
	return append(dst, value...), true
}

// remove takes a record out.
func (s *shard) remove(hash uint64, id uint32, key []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.removeLocked(hash, id, key)
}

func (s *shard) removeLocked(hash uint64, id uint32, key []byte) {
	if at, _ := s.findLocked(hash, id, key); at != nil {
		at.store(0)
		s.records--
	}
}

// put adds a record, unless the admission policy (wantedLocked) turns it down or valid returns
// false. valid is called under the lock, which orders it against a concurrent remove.
func (s *shard) put(hash uint64, id uint32, key, value []byte, valid func() bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if valid() && s.wantedLocked(hash) {
		s.addLocked(hash, id, key, value)
	}
}

func (s *shard) addLocked(hash uint64, id uint32, key, value []byte) {
	if s.closed {
		return
	}
	if at, _ := s.findLocked(hash, id, key); at != nil {
		return // another reader was faster
	}
	n := recordBytes(len(key), len(value))
	if s.fill+n > chunkBytes {
		s.nextChunkLocked(n)
	}
	base := s.chunk*chunkBytes + s.fill
	b := s.memory[base : base+n]
	binary.LittleEndian.PutUint64(b, hash)
	binary.LittleEndian.PutUint32(b[8:], id)
	binary.LittleEndian.PutUint16(b[12:], uint16(len(key)))
	binary.LittleEndian.PutUint16(b[14:], uint16(len(value)))
	copy(b[headerBytes+copy(b[headerBytes:], key):], value)
	s.fill += n
	s.ends[s.chunk] = s.fill
	s.vacateLocked(hash).store(tagOf(hash) | slot(base/unitBytes+1))
	s.records++
}

// wantedLocked is the admission policy. While unused memory remains, every record is admitted.
// After that a key must miss twice, so that keys read only once do not evict others.
func (s *shard) wantedLocked(hash uint64) bool {
	if s.chunks < len(s.ends) {
		return true
	}
	d := &s.doubts[int(hash>>8)&(len(s.doubts)-1)]
	mark := byte(hash>>56) | 1 // not 0, which is nothing
	wanted := *d == mark
	*d = mark
	return wanted
}

// vacateLocked returns a slot in the set of hash. It prefers an empty one, then one whose record
// has had no hit, and otherwise evicts a pseudo-random one.
func (s *shard) vacateLocked(hash uint64) *slot {
	set := s.set(hash)
	victim := int(hash>>40) % ways // a record that was read, if all were
	for i := range set {
		v := set[i].load()
		if v == 0 {
			return &set[i]
		}
		if v&readBit == 0 {
			victim = i
		}
	}
	s.records--
	return &set[victim]
}

// nextChunkLocked advances the ring to the next chunk. Records in it that have had a hit get a
// second chance: they move to its front, up to half of the chunk, and lose their read bit. All
// others are evicted.
func (s *shard) nextChunkLocked(n int) {
	s.chunk = (s.chunk + 1) % len(s.ends)
	s.fill = 0
	if s.chunk >= s.chunks {
		s.chunks = s.chunk + 1
		return
	}
	base := s.chunk * chunkBytes
	kept := 0
	for at := 0; at < s.ends[s.chunk]; {
		unit := uint32((base + at) / unitBytes)
		hash, _, key, value := s.record(unit)
		size := recordBytes(len(key), len(value))
		if p := s.slotOfLocked(hash, unit); p != nil {
			if p.load()&readBit != 0 && kept+size <= chunkBytes/2 {
				copy(s.memory[base+kept:], s.memory[base+at:base+at+size])
				p.store(tagOf(hash) | slot((base+kept)/unitBytes+1))
				kept += size
			} else {
				p.store(0)
				s.records--
			}
		}
		at += size
	}
	s.fill, s.ends[s.chunk] = kept, kept
}

// slotOfLocked gives the slot that points to a unit, nil if none does any more.
func (s *shard) slotOfLocked(hash uint64, unit uint32) *slot {
	set := s.set(hash)
	for i := range set {
		if v := set[i].load(); v != 0 && v.unit() == unit {
			return &set[i]
		}
	}
	return nil
}

// close empties the shard for good.
func (s *shard) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed, s.records, s.chunks = true, 0, 0
	s.tallies, s.tallied = nil, 0
	for i := range s.slots {
		s.slots[i].store(0)
	}
}
