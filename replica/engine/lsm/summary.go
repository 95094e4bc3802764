package lsm

import (
	"encoding/binary"
	"errors"
	"math"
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

var errBadSummary = errors.New("malformed summary of a table")

// ParseSummary decodes the property of a table. Later releases may append fields, which it ignores.
func ParseSummary(b []byte) (*Summary, error) {
	d := Decoder{Rest: b}
	if d.Number() != summaryFormat {
		return nil, errBadSummary
	}
	s := &Summary{Records: d.Number(), Bytes: d.Number(), DeleteBytes: d.Number(), DenseDeletes: d.Number()}
	s.Expiries = list(&d, func() Expiry { return Expiry{uint32(d.Number()), d.Number()} })
	s.Samples = list(&d, func() Sample { return Sample{uint32(d.Number()), uint32(d.Number())} })
	s.Landmarks = list(&d, func() Landmark { return Landmark{d.Text(), uint32(d.Number())} })
	s.Ranges = list(&d, func() Range { return Range{d.Text(), d.Text()} })
	if d.Failed {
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

// Decoder reads what rocks/native/src/encode.h writes. After the first malformed field, all read as zero.
type Decoder struct {
	Rest   []byte
	Failed bool
}

// Number reads a varint.
func (d *Decoder) Number() uint64 {
	v, n := binary.Uvarint(d.Rest)
	if n <= 0 {
		d.Rest, d.Failed = nil, true
		return 0
	}
	d.Rest = d.Rest[n:]
	return v
}

// Text reads a length and as many bytes.
func (d *Decoder) Text() string {
	n := d.length()
	text := string(d.Rest[:n])
	d.Rest = d.Rest[n:]
	return text
}

// length reads a count of things that take at least a byte each.
func (d *Decoder) length() int {
	n := d.Number()
	if n > uint64(len(d.Rest)) {
		d.Rest, d.Failed = nil, true
		return 0
	}
	return int(n)
}

func list[T any](d *Decoder, item func() T) []T {
	all := make([]T, d.length())
	for i := range all {
		all[i] = item()
	}
	return all
}
