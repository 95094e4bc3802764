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

// MaxOmittedDeltas is how many deltas a put may omit. Without a limit, each of many tiny puts could repeat a huge key.
// It decides outcomes, so changing it needs a release level.
const MaxOmittedDeltas = 16

// PadDeltas returns deltas with a 0 for each further number of the last key, unless there are more than
// MaxOmittedDeltas of them. It does not modify deltas.
func PadDeltas(last, deltas []uint64) []uint64 {
	omitted := len(last) - len(deltas)
	if omitted <= 0 || omitted > MaxOmittedDeltas {
		return deltas
	}
	return slices.Concat(deltas, make([]uint64, omitted))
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
