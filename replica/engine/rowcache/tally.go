package rowcache

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"sort"
	"unsafe"

	"github.com/arionkv/arion/replica/record"
)

const (
	// tallyShare limits tallies, which live in the Go heap, to 1/tallyShare of the cache's size.
	tallyShare = 16
	// sectionRows is the number of rows in a section. A write to any of them means that all are recounted,
	// which takes about a third of a millisecond.
	sectionRows = 1024
)

// A count is the number of live records in a set of rows. It is valid from fromMS through toMS, in Unix
// milliseconds.
type count struct{ live, fromMS, toMS uint64 }

const countBytes = 24

func (c count) holdsAt(ms uint64) bool { return c.fromMS <= ms && ms <= c.toMS }

// add includes a stored record in the count as of nowMS, and narrows the count's period of validity according
// to the record's expiry.
func (c *count) add(stored []byte, nowMS uint64) {
	switch lastMS := record.LastMSOf(stored); {
	case lastMS == 0:
		c.live++
	case lastMS >= nowMS:
		c.live, c.toMS = c.live+1, min(c.toMS, lastMS)
	default:
		c.fromMS = max(c.fromMS, lastMS+1)
	}
}

// void makes the count invalid at all times.
func (c *count) void() { c.fromMS = math.MaxUint64 }

func (c count) appendTo(dst []byte) []byte {
	order := binary.LittleEndian
	return order.AppendUint64(order.AppendUint64(order.AppendUint64(dst, c.live), c.fromMS), c.toMS)
}

func decodeCount(b []byte) count {
	order := binary.LittleEndian
	return count{order.Uint64(b), order.Uint64(b[8:]), order.Uint64(b[16:])}
}

// A section is a range of consecutive rows of a hash key. It starts at section.lower, and ends where the next
// section starts.
type section struct {
	lower []byte
	rows  int
	count
}

// A tally caches the record count of a large hash key, divided into sections that were all counted from one
// view of the engine. A write only marks its section as stale, and reads nothing. The next count then scans
// only the sections that are marked or in which a record has expired.
type tally struct {
	id       uint32
	sections []section // the first section starts at the hash key's prefix
	asOf     uint64    // the view included all writes up to this sequence number
	bytes    int
	// written holds, for each section, an upper bound on the sequence number of its last write. It is the only
	// mutable field, and is guarded by shard.mu.
	written []uint64
}

// find returns the index of the section that contains the given stored key. The key must not precede the first
// section.
func (t *tally) find(stored []byte) int {
	return sort.Search(len(t.sections), func(i int) bool { return bytes.Compare(t.sections[i].lower, stored) > 0 }) - 1
}

// mark records that the write with the given sequence number changes keys in the range [first, last].
func (t *tally) mark(first, last []byte, write uint64) {
	for i := t.find(first); i < len(t.sections) && bytes.Compare(t.sections[i].lower, last) <= 0; i++ {
		t.written[i] = max(t.written[i], write)
	}
}

// stale returns the indexes of the sections that must be recounted, and the number of live records in all
// other sections.
func (t *tally) stale(nowMS uint64) (sections []int, others uint64) {
	for i := range t.sections {
		if s := &t.sections[i]; t.written[i] > t.asOf || !s.holdsAt(nowMS) {
			sections = append(sections, i)
		} else {
			others += s.live
		}
	}
	return sections, others
}

// inherit copies recent writes from the previous tally of the same hash key. If the previous tally has recorded
// a write that may be missing from the counts in t, the sections of t that the write may have affected are
// marked as stale.
func (t *tally) inherit(old *tally) {
	for i, write := range old.written {
		if write <= t.asOf {
			continue
		}
		for j := t.find(old.sections[i].lower); j < len(t.sections); j++ {
			if i+1 < len(old.sections) && bytes.Compare(t.sections[j].lower, old.sections[i+1].lower) >= 0 {
				break
			}
			t.written[j] = max(t.written[j], write)
		}
	}
}

// join merges adjacent sections, in place, as long as the merged section has no more than the given number of
// rows.
func join(sections []section, rows int) []section {
	joined := sections[:1]
	for _, s := range sections[1:] {
		if last := &joined[len(joined)-1]; last.rows+s.rows <= rows {
			last.rows += s.rows
			last.count = count{last.live + s.live, max(last.fromMS, s.fromMS), min(last.toMS, s.toMS)}
		} else {
			joined = append(joined, s)
		}
	}
	return joined
}

func tallyBytes(sections []section) int {
	const fixed, each = 128, int(unsafe.Sizeof(section{})) + 8
	total := fixed
	for i := range sections {
		total += each + cap(sections[i].lower)
	}
	return total
}

func (s *shard) tallyBudget() int { return len(s.memory) / tallyShare }

func (k *hashKey) tallyLocked() *tally {
	if t := k.shard.tallies[k.hash]; t != nil && t.id == k.id && bytes.Equal(t.sections[0].lower, k.prefix) {
		return t
	}
	return nil
}

// keepCount caches the record counts of all sections of a hash key. The records must have been counted after
// cached.locate returned k.
//
// If there is only one section, its count is stored as an ordinary cache entry. If there are too many sections,
// adjacent sections are merged, so very large hash keys have longer sections.
func (k *hashKey) keepCount(sections []section, rows int) {
	s := k.shard
	for sections = join(sections, rows); len(sections) > 1 && tallyBytes(sections) > s.tallyBudget()/2; {
		rows *= 2
		sections = join(sections, rows)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	old := k.tallyLocked()
	if s.closed || k.of.all.Load() > k.asOf || old != nil && old.asOf > k.asOf {
		return
	}
	s.dropTallyLocked(k.hash)
	s.removeLocked(k.hash, k.id+countEntry, k.prefix)
	if len(sections) > 1 {
		k.addTallyLocked(sections, old)
	} else if k.unchanged() { // cache it on the first miss, because a few bytes save a whole scan
		s.addLocked(k.hash, k.id+countEntry, k.prefix, sections[0].appendTo(make([]byte, 0, countBytes)))
	}
}

// addTallyLocked caches a new tally, evicting other tallies at random until it fits.
func (k *hashKey) addTallyLocked(sections []section, old *tally) {
	s := k.shard
	t := &tally{id: k.id, sections: slices.Clone(sections), asOf: k.asOf, bytes: tallyBytes(sections)}
	if old == nil { // there is no record of which sections were written during the scan
		t.written = slices.Repeat([]uint64{k.lastWrite()}, len(sections))
	} else {
		t.written = make([]uint64, len(sections))
		t.inherit(old)
	}
	for other := range s.tallies {
		if s.tallied+t.bytes <= s.tallyBudget() {
			break
		}
		s.dropTallyLocked(other)
	}
	s.tallies[k.hash] = t
	s.tallied += t.bytes
}

func (s *shard) dropTallyLocked(hash uint64) {
	if t := s.tallies[hash]; t != nil {
		s.tallied -= t.bytes
		delete(s.tallies, hash)
	}
}
