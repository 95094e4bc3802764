package bins

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"github.com/twmb/murmur3"
)

// A HyperLogLog sketch estimates how many different values there were, in little memory.
// It has 2^index registers; each value belongs to one, by its hash, and that keeps the
// greatest rank it has seen: the place of the first 1 in another part of the hash. With
// minhash bits a register also has some more of the hash of that value, which tells how
// much of two sketches is the same. Hashes and registers are those of the original, so that
// sketches can be moved.
//
//	┌──────────┬──────────┬────────────┬──────────────┬────────────────────────────────┐
//	│ flags u8 │ index u8 │ minhash u8 │ count u64 LE │ registers of 6 + minhash bits  │
//	└──────────┴──────────┴────────────┴──────────────┴────────────────────────────────┘
//
// The count is a cache that the original trusts unless it is 0. Arion never reads it.
type sketch struct {
	index, minhash int
	// registers is bit-packed, and padded with spareBytes so that any register can be accessed with
	// one 64-bit load.
	registers []byte
}

const (
	sketchHead = 11
	rankBits   = 6
	spareBytes = 7

	minIndex, maxIndex     = 4, 16
	minMinhash, maxMinhash = 4, 51 // or none
	maxHashBits            = 64    // for both
)

// newSketch returns an empty one, nil if there can be none with these bits.
func newSketch(index, minhash int) *sketch {
	k := &sketch{index: index, minhash: minhash}
	if !k.valid() {
		return nil
	}
	k.registers = make([]byte, k.bytes()+spareBytes)
	return k
}

func (k *sketch) valid() bool {
	return k.index >= minIndex && k.index <= maxIndex && (k.minhash == 0 || k.minhash >= minMinhash) &&
		k.minhash <= maxMinhash && k.index+k.minhash <= maxHashBits
}

// readSketch decodes a sketch, or returns nil if its parameters or length are wrong. The registers
// are copied, so the result may be modified. The stored count is ignored.
func readSketch(b []byte) *sketch {
	if len(b) < sketchHead {
		return nil
	}
	k := &sketch{index: int(b[1]), minhash: int(b[2])}
	if !k.valid() || len(b) != sketchHead+k.bytes() {
		return nil
	}
	k.registers = append(make([]byte, 0, k.bytes()+spareBytes), b[sketchHead:]...)
	k.registers = k.registers[:cap(k.registers)]
	return k
}

// value encodes the sketch, without a cached count.
func (k *sketch) value() value {
	b := append(make([]byte, 0, sketchHead+k.bytes()), 0, byte(k.index), byte(k.minhash))
	return value{ParticleHLL, append(b[:sketchHead], k.registers[:k.bytes()]...)}
}

// valueAt is value under the rules in force. At level 0 it has a count, in the wrong byte order.
func (k *sketch) valueAt(level0 bool) value {
	v := k.value()
	if level0 {
		binary.BigEndian.PutUint64(v.data[sketchHead-8:], uint64(k.count()))
	}
	return v
}

// ClearForeignCount empties the cached count of an encoded sketch, in place, if it may have been written
// at level 0. The original would take that for a huge number. An empty cache is always right.
func ClearForeignCount(sketch []byte) {
	if len(sketch) >= sketchHead {
		if count := sketch[sketchHead-8 : sketchHead]; binary.LittleEndian.Uint64(count) > math.MaxUint32 {
			clear(count)
		}
	}
}

func (k *sketch) size() int  { return 1 << k.index }
func (k *sketch) width() int { return rankBits + k.minhash }
func (k *sketch) bytes() int { return (k.size()*k.width() + 7) / 8 }

// get returns a register: the rank, and then the minhash bits.
func (k *sketch) get(i int) uint64 {
	at := i * k.width()
	return binary.BigEndian.Uint64(k.registers[at/8:]) << (at % 8) >> (64 - k.width())
}

// raise gives a register a value, if it has a lower one.
func (k *sketch) raise(i int, to uint64) (raised bool) {
	if k.get(i) >= to {
		return false
	}
	at := i * k.width()
	shift := 64 - k.width() - at%8
	word := binary.BigEndian.Uint64(k.registers[at/8:])
	word = word&^((1<<k.width()-1)<<shift) | to<<shift
	binary.BigEndian.PutUint64(k.registers[at/8:], word)
	return true
}

// place hashes v and returns its register, and the value to which adding v raises that register.
func (k *sketch) place(v []byte) (i int, least uint64) {
	first, second := murmur3.Sum128(v)
	rank := min(bits.TrailingZeros64(second)+1, 1<<rankBits-1)
	minhash := first >> k.index & (1<<k.minhash - 1)
	return int(first) & (k.size() - 1), uint64(rank)<<k.minhash | minhash
}

// as folds the sketch to fewer bits, and returns k itself if it has these already. Registers whose
// indexes agree in their low bits are merged. That is exact, because the rank comes from another
// half of the hash than the index. The minhash bits follow the index in the hash, so those of a folded
// sketch differ from what its values would give; the original keeps them nevertheless.
func (k *sketch) as(index, minhash int) *sketch {
	if index == k.index && minhash == k.minhash {
		return k
	}
	few := newSketch(index, minhash)
	for i := range k.size() {
		few.raise(i&(few.size()-1), k.get(i)>>(k.minhash-minhash))
	}
	return few
}

// alike folds sketches to what they have in common, as the original does before it combines them: the
// fewest index bits, and no minhash bits unless all have the same number.
func alike(ks []*sketch) []*sketch {
	index, minhash := ks[0].index, ks[0].minhash
	for _, k := range ks {
		if index = min(index, k.index); k.minhash != minhash {
			minhash = 0
		}
	}
	folded := make([]*sketch, len(ks))
	for i, k := range ks {
		folded[i] = k.as(index, minhash)
	}
	return folded
}

// union returns the register-wise maximum of one or more sketches. Sketches without minhash bits
// are folded to the smallest index size. Others must have identical parameters, or the result is
// nil.
func union(ks []*sketch) *sketch {
	index, minhash := ks[0].index, ks[0].minhash
	for _, k := range ks {
		if k.minhash != minhash || minhash > 0 && k.index != index {
			return nil
		}
		index = min(index, k.index)
	}
	all := newSketch(index, minhash)
	for _, k := range ks {
		k = k.as(index, minhash)
		for i := range k.size() {
			all.raise(i, k.get(i))
		}
	}
	return all
}

// maxIntersected is how many sketches can be intersected that have no minhash bits: the
// error grows with each.
const maxIntersected = 3

// intersection estimates how many values are in all of some sketches, and how many in any.
//
// Sketches with the same minhash and index bits are compared register by register. All others fall
// back to inclusion and exclusion, which takes a union for each subset.
func intersection(ks []*sketch) (common, all float64, code uint8) {
	if u := union(ks); u != nil && u.minhash > 0 {
		all = float64(u.count())
		if all > 0 {
			common = math.Round(float64(all * u.same(ks)))
		}
		return common, all, OK
	}
	if len(ks) > maxIntersected {
		if slices.ContainsFunc(ks, func(k *sketch) bool { return k.minhash > 0 }) {
			return 0, 0, NotApplicable
		}
		return 0, 0, Parameter
	}
	ranks := make([]*sketch, len(ks))
	for i, k := range ks {
		ranks[i] = k.as(k.index, 0)
	}
	return max(0, included(ranks)), float64(union(ranks).count()), OK
}

// same estimates the Jaccard similarity of ks, whose union is k, as the fraction of the non-empty
// registers on which they all agree.
func (k *sketch) same(ks []*sketch) float64 {
	same, used := k.agreement(ks)
	return same / used
}

// agreement counts the non-empty registers of k, the union of ks, and those among them on which all of ks agree.
func (k *sketch) agreement(ks []*sketch) (same, used float64) {
	for i := range k.size() {
		register := k.get(i)
		if register == 0 {
			continue
		}
		used++
		if !slices.ContainsFunc(ks, func(k *sketch) bool { return k.get(i) != register }) {
			same++
		}
	}
	return same, used
}

// included estimates the size of the intersection by inclusion and exclusion: it adds the union
// sizes of the odd-sized subsets of ks and subtracts those of the even-sized ones. Estimation
// errors can make the result negative.
func included(ks []*sketch) (common float64) {
	for subset := 1; subset < 1<<len(ks); subset++ {
		var some []*sketch
		for i, k := range ks {
			if subset>>i&1 == 1 {
				some = append(some, k)
			}
		}
		if n := float64(union(some).count()); len(some)%2 == 1 {
			common += n
		} else {
			common -= n
		}
	}
	return common
}

// count estimates the number of different values, as Otmar Ertl describes it in "New
// cardinality estimation algorithms for HyperLogLog sketches" (2017), section 4. Products
// are converted before they are added to, which keeps machines from rounding but once.
func (k *sketch) count() int64 {
	size := float64(k.size())
	return int64(min(math.Round(size*size/(2*math.Ln2*k.harmonicSum())), maxEstimate))
}

// harmonicSum is the denominator of the estimate.
func (k *sketch) harmonicSum() float64 {
	var ranks [1 << rankBits]int
	for i := range k.size() {
		ranks[k.get(i)>>k.minhash]++
	}
	size := float64(k.size())
	sum := 0.0
	for rank := len(ranks) - 1; rank > 0; rank-- {
		sum = float64(sum+float64(ranks[rank])) / 2
	}
	return sum + float64(size*sigma(float64(ranks[0])/size))
}

// maxEstimate is for sketches that a client has made up: processors differ in what they make of a
// float that no integer holds.
const maxEstimate = 1 << 60

// sigma is x + x²·1 + x⁴·2 + x⁸·4 + …, for the registers that are empty.
func sigma(x float64) float64 {
	if x == 1 {
		return math.Inf(1)
	}
	sum, factor := x, 1.0
	for last := math.NaN(); sum != last; factor *= 2 {
		x *= x
		last = sum
		sum += float64(x * factor)
	}
	return sum
}
