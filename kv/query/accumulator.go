package query

import (
	"crypto/sha256"
	"encoding/binary"
	"math"
	"slices"

	"github.com/arionkv/arion/internal/cursor"
	"github.com/arionkv/arion/kv/expr"
)

// An accumulator holds the partial result of one aggregate for one group.
type accumulator struct {
	function       expr.AggregateFunction
	count, skipped int64
	sum            expr.Sum
	best           expr.Value
	distinct       map[fingerprint]struct{}
}

// A fingerprint identifies a value for count(distinct). Its last byte is the length of the value's encoding, which
// precedes it. If the encoding does not fit, that byte is the size of a fingerprint, and the others begin its SHA-256.
type fingerprint [fingerprintBytes]byte

const fingerprintBytes = 16

func fingerprintOf(v expr.Value) (f fingerprint) {
	encoded := v.AppendEncoded(make([]byte, 0, sha256.BlockSize))
	if len(encoded) >= fingerprintBytes {
		hash := sha256.Sum256(encoded)
		encoded = hash[:fingerprintBytes]
	}
	copy(f[:], encoded)
	f[fingerprintBytes-1] = byte(len(encoded))
	return f
}

func (a *accumulator) sums() bool {
	return a.function == expr.SumOfValues || a.function == expr.MeanOfValues
}

func (a *accumulator) compares() bool {
	return a.function == expr.LeastValue || a.function == expr.GreatestValue
}

// size returns the approximate memory of a's values. A map has about two slots for each entry, and at least eight.
func (a *accumulator) size() int {
	if a.distinct != nil {
		return fingerprintBytes * max(2*len(a.distinct), 8)
	}
	return a.sum.Len() + a.best.Len()
}

func (a *accumulator) addDistinct(f fingerprint) {
	if a.distinct == nil {
		a.distinct = map[fingerprint]struct{}{}
	}
	a.distinct[f] = struct{}{}
	a.count = int64(len(a.distinct))
}

// add adds one value. It always returns true, so that it can be passed to expr.Document.Each.
func (a *accumulator) add(v expr.Value) bool {
	switch {
	case v.IsNull():
	case a.compares():
		a.offer(v, 1)
	case a.function == expr.CountDistinct:
		a.addDistinct(fingerprintOf(v))
	case !a.sums():
		a.count++
	default:
		if ok := a.sum.Add(v); ok {
			a.count++
		} else {
			a.skipped++
		}
	}
	return true
}

// offer updates a running minimum or maximum with v. The value v may itself be the minimum or maximum of several
// values, and the count argument says how many. Strings are ignored if there is at least one number. Strings
// sort after numbers, so a stray "n/a" would otherwise become the maximum of a list of prices.
func (a *accumulator) offer(v expr.Value, count int64) {
	if !v.IsNumber() && (!v.IsText() || a.best.IsNumber()) {
		a.skipped += count
		return
	}
	if v.IsNumber() && a.best.IsText() {
		a.skipped += a.count
		a.count = 0
	}
	order := v.CompareStrictly(a.best)
	if a.count == 0 || order < 0 && a.function == expr.LeastValue || order > 0 && a.function == expr.GreatestValue {
		a.best = v.Clone()
	}
	a.count += count
}

// merge merges in another accumulator of the same function.
func (a *accumulator) merge(other *accumulator) {
	a.skipped += other.skipped
	if a.function != expr.CountDistinct {
		a.mergePartial(other.count, other.partial(nil))
	}
	for f := range other.distinct {
		a.addDistinct(f)
	}
}

// mergePartial merges in the partial result of count values, and reports whether that result is valid.
func (a *accumulator) mergePartial(count int64, partial expr.Value) bool {
	if a.compares() {
		a.offer(partial, count)
		return true
	}
	a.count += count
	return !a.sums() || a.sum.Merge(partial)
}

// digitBytes is the size of a buffer for the digits of most results.
const digitBytes = 24

// partial may store the result in the empty slice buf.
func (a *accumulator) partial(buf []byte) expr.Value {
	if a.sums() {
		return a.sum.ValueIn(buf)
	}
	return a.best
}

// result may store the result in the empty slice buf.
func (a *accumulator) result(buf []byte) expr.Value {
	switch {
	case !a.sums() && !a.compares():
		return expr.IntegerIn(a.count, buf)
	case a.count <= 0:
		return expr.Value{}
	case a.function == expr.MeanOfValues:
		return a.sum.Mean(a.count)
	}
	return a.partial(buf)
}

// appendStates appends the value of a group's row; see docs/formats/queries.md.
func (g *grouping) appendStates(dst []byte, group []accumulator) []byte {
	for i := range group {
		a := &group[i]
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(a.count)), uint64(a.skipped))
		if a.function != expr.CountDistinct {
			dst = appendValue(dst, a.partial(g.digits[:0]))
			continue
		}
		dst = binary.AppendUvarint(dst, uint64(len(a.distinct)*fingerprintBytes))
		for f := range a.distinct {
			dst = append(dst, f[:]...)
		}
	}
	return dst
}

// mergeState merges in one accumulator from the output of appendStates.
func (a *accumulator) mergeState(c *cursor.Cursor) {
	count := int64(c.UpTo(math.MaxInt64))
	a.skipped += int64(c.UpTo(math.MaxInt64))
	if a.function != expr.CountDistinct {
		if ok := a.mergePartial(count, readValue(c)); !ok {
			c.Fail("sum")
		}
		return
	}
	for f := range slices.Chunk(c.Field(), fingerprintBytes) {
		if len(f) < fingerprintBytes {
			c.Fail("distinct values")
			return
		}
		a.addDistinct(fingerprint(f))
	}
}
