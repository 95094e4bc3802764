package lsm

import (
	"errors"
	"math"

	"github.com/arionkv/arion/internal/cursor"
)

// A Summary describes the contents of a table file in about a kilobyte. It is stored as a table property.
// rocks/native/src/summary.cc writes it and documents the layout.
type Summary struct {
	// Records is the number of puts, excluding internal keys.
	Records uint64
	// Bytes is the uncompressed size of all keys and values. DeleteBytes is the part taken by tombstones.
	Bytes, DeleteBytes uint64
	// DenseDeletes is the highest number of tombstones in any slot that consists mainly of tombstones.
	DenseDeletes uint64
	// Expiries is ordered by time.
	Expiries []Expiry
	// Samples holds the entries with the smallest key hashes, sorted by hash. All tables therefore sample the
	// same keys, which allows estimating how much of one table a newer table overwrites.
	Samples []Sample
	// Landmarks are keys spaced at roughly equal byte intervals through the table.
	Landmarks []Landmark
	// Ranges lists the table's range deletions.
	Ranges []Range
}

// An Expiry records that Bytes bytes of a table can be dropped once the clock is past Sec.
type Expiry struct {
	Sec   uint32
	Bytes uint64
}

// A Sample is the key hash and size of one sampled entry of a table.
type Sample struct{ Hash, Bytes uint32 }

// A Landmark is a prefix of a key in a table, and the slot that the key belongs to, or NoSlot.
type Landmark struct {
	Key  string
	Slot uint32
}

// A Range is the key range [From, To).
type Range struct{ From, To string }

const (
	// MaxSamples is the maximum length of Summary.Samples. A shorter list contains every entry of the table.
	MaxSamples = 128
	// NoSlot marks a key that is kept regardless of which slots the shard owns.
	NoSlot = 1 << 16

	summaryFormat = 1
)

var errBadSummary = errors.New("malformed table summary")

// ParseSummary decodes the summary property of a table. It ignores trailing fields, which later releases may
// add.
func ParseSummary(b []byte) (*Summary, error) {
	d := cursor.New(b, errBadSummary)
	if d.Uint() != summaryFormat {
		return nil, errBadSummary
	}
	s := &Summary{Records: d.Uint(), Bytes: d.Uint(), DeleteBytes: d.Uint(), DenseDeletes: d.Uint()}
	s.Expiries = list(&d, func() Expiry { return Expiry{uint32(d.Uint()), d.Uint()} })
	s.Samples = list(&d, func() Sample { return Sample{uint32(d.Uint()), uint32(d.Uint())} })
	s.Landmarks = list(&d, func() Landmark { return Landmark{string(d.Field()), uint32(d.Uint())} })
	s.Ranges = list(&d, func() Range { return Range{string(d.Field()), string(d.Field())} })
	if !d.OK() {
		return nil, errBadSummary
	}
	return s, nil
}

// sampledBelow returns the upper bound of the sampled key hashes. Every entry of the table whose hash is less
// than the bound is included in s.Samples.
func (s *Summary) sampledBelow() uint64 {
	if len(s.Samples) < MaxSamples {
		return math.MaxUint32 + 1
	}
	return uint64(s.Samples[len(s.Samples)-1].Hash) + 1
}

// expiredShare returns the fraction of the table's bytes that has expired by clock.
func (s *Summary) expiredShare(clock uint32) float64 {
	var bytes uint64
	for _, e := range s.Expiries {
		if e.Sec >= clock {
			break
		}
		bytes += e.Bytes
	}
	return share(bytes, s.Bytes)
}

func share[N uint64 | int | float64](part, whole N) float64 {
	if whole == 0 {
		return 0
	}
	return min(1, float64(part)/float64(whole))
}

func list[T any](d *cursor.Cursor, item func() T) []T {
	all := make([]T, d.Count(1))
	for i := range all {
		all[i] = item()
	}
	return all
}
