package lsm

import (
	"errors"
	"math"

	"github.com/arionkv/arion/internal/cursor"
)

// Summary describes the content of a table in about a kilobyte. It is stored as a table property.
// rocks/native/src/summary.cc writes it, and has the layout.
type Summary struct {
	// Records counts the puts of keys that are not internal.
	Records uint64
	// Bytes is the size of all keys and values before compression, DeleteBytes that of the deletes.
	Bytes, DeleteBytes uint64
	// DenseDeletes is the most deletes in one slot, among the slots that hold mainly deletes.
	DenseDeletes uint64
	// Expiries is ordered by time.
	Expiries []Expiry
	// Samples are the entries whose keys have the least hashes, in order of these. The same keys are
	// thus sampled in all tables, which shows how many of them a newer table has again.
	Samples []Sample
	// Landmarks lie about equally many bytes apart.
	Landmarks []Landmark
	// Ranges are range deletions.
	Ranges []Range
}

// Expiry says that so many bytes may be dropped once the clock is past Sec.
type Expiry struct {
	Sec   uint32
	Bytes uint64
}

// Sample is an entry of a table.
type Sample struct{ Hash, Bytes uint32 }

// Landmark is the start of a key, and the slot that it belongs to, or NoSlot.
type Landmark struct {
	Key  string
	Slot uint32
}

// Range is the keys from From on and below To.
type Range struct{ From, To string }

const (
	// MaxSamples is the length of Summary.Samples, unless these are all entries.
	MaxSamples = 128
	// NoSlot marks a key that stays whichever slots the shard has.
	NoSlot = 1 << 16

	summaryFormat = 1
)

var errBadSummary = errors.New("malformed table summary")

// ParseSummary decodes the property of a table. Later releases may append fields, which it ignores.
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

// sampledBelow returns the hash below which every entry is a sample.
func (s *Summary) sampledBelow() uint64 {
	if len(s.Samples) < MaxSamples {
		return math.MaxUint32 + 1
	}
	return uint64(s.Samples[len(s.Samples)-1].Hash) + 1
}

// expiredShare returns the part of the table's bytes that has expired by clock.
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
