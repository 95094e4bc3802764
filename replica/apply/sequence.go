package apply

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
)

// maxIndexedPadding bounds the bytes that the numbers without a delta add to the index entries of a record. The gate
// cannot count them in kv.RepeatedKeyBytes, because it does not know the last key. The limit decides outcomes.
const maxIndexedPadding = 64 << 10

// extend stores a record under the next key of a sequence and returns that key in out.Key. There is
// no counter: the key is derived from the highest existing one, so deleting that record lets its
// number be used again.
func (u *update) extend(s *kv.Step, out *kv.StepOutcome) error {
	name := string(key.AppendUnordered(nil, s.Key))
	last, err := u.last(name, key.Flat(s.Key))
	if err != nil {
		return err
	}
	deltas := s.Deltas
	padding := (len(last) - len(deltas)) * key.SequencePartLen
	if u.has(release.FewerDeltas) && padding*len(s.Indexes) <= maxIndexedPadding {
		deltas = key.PadDeltas(last, deltas)
	}
	next, ok := key.NextInSequence(name, last, deltas)
	if !ok {
		out.Status = kv.Invalid
		return nil
	}
	out.Key = key.AppendOrdered(nil, next)
	if key.Flat(s.Key) { // the order is the natural one, or the same for this name
		key.Flatten(out.Key)
	}
	return u.replace(s, out.Key, out)
}

// last returns the numbers in the highest key of a sequence, or nil if it has none. It walks
// backwards, and skips other keys that happen to lie in the sequence's range.
func (u *update) last(name string, flat bool) (parts []uint64, err error) {
	lower, upper := key.Sequence(name)
	if flat {
		key.Flatten(lower)
		key.Flatten(upper)
	}
	err = u.walk(u.row(key.RowRecord, lower), u.row(key.RowRecord, upper), true, func(k []byte, _ found) (bool, error) {
		var ok bool
		parts, ok = key.SequenceParts(name, string(key.AppendUnordered(nil, k[key.RowPrefixLen:])))
		return !ok, nil
	})
	return parts, err
}
