package key

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// The keys of a sequence are its name and one or more numbers, each of 20 digits behind
// a '-', so that they sort by number.

const sequenceDigits = 20

// SequencePartLen is how many bytes each number adds to the name.
const SequencePartLen = 1 + sequenceDigits

// Sequence gives the ordered keys between which those of a sequence lie, the second
// exclusive. Others may lie there, too.
func Sequence(name string) (lower, upper []byte) {
	return AppendOrdered(nil, name+"-0"), AppendOrdered(nil, name+"-:") // ':' follows '9'
}

// SequenceParts are the numbers in a key of a sequence; ok is false for a key that
// is not one of it.
func SequenceParts(name, k string) (parts []uint64, ok bool) {
	rest, ok := strings.CutPrefix(k, name)
	for ok && len(rest) > 0 {
		if len(rest) < SequencePartLen || rest[0] != '-' {
			return nil, false
		}
		n, err := strconv.ParseUint(rest[1:SequencePartLen], 10, 64)
		if err != nil {
			return nil, false
		}
		parts, rest = append(parts, n), rest[SequencePartLen:]
	}
	return parts, len(parts) > 0
}

// PadDeltas returns deltas with a 0 for each further number of the last key. It does not modify deltas.
func PadDeltas(last, deltas []uint64) []uint64 {
	return slices.Concat(deltas, make([]uint64, max(0, len(last)-len(deltas))))
}

// NextInSequence adds to the numbers of the last key; there may be more deltas than
// those, but not fewer. ok is false if there are, or if a number gets too large.
func NextInSequence(name string, last, deltas []uint64) (k string, ok bool) {
	if len(deltas) < len(last) {
		return "", false
	}
	var b strings.Builder
	b.WriteString(name)
	for i, delta := range deltas {
		n := uint64(0)
		if i < len(last) {
			n = last[i]
		}
		if delta > math.MaxUint64-n {
			return "", false
		}
		fmt.Fprintf(&b, "-%0*d", sequenceDigits, n+delta)
	}
	return b.String(), true
}
