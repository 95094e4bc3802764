package group

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

// Range records how far the changes of a range of slots have been processed.
type Range struct {
	Slots key.Slots     `json:"slots"`
	At    feed.Position `json:"at"`
	// Place is the position of the last processed change within the version after At, or 0 if none has been
	// processed.
	Place int `json:"place,omitempty"`
	// Copying is true if the initial copy is unfinished. The records starting at the stored key From remain to
	// be copied, and the changes will then be read starting at At.
	Copying bool   `json:"copying,omitempty"`
	From    []byte `json:"from,omitempty"`
	// UntilMS is the time before which all changes have been processed, or 0 if it is unknown.
	UntilMS uint64 `json:"until,omitempty"`
	// Owner is the worker to which the range is assigned, if any.
	Owner string `json:"owner,omitempty"`
}

// compare compares the progress of two ranges in the same shard.
func (r *Range) compare(o *Range) int {
	switch {
	case r.Copying && !o.Copying:
		return -1
	case o.Copying && !r.Copying:
		return 1
	}
	return cmp.Or(cmp.Compare(r.At.Version, o.At.Version), cmp.Compare(r.Place, o.Place), bytes.Compare(r.From, o.From))
}

// adjoins reports whether next starts where r ends, and has the same history.
func (r *Range) adjoins(next *Range) bool {
	return r.Slots.To == next.Slots.From && r.At.History == next.At.History
}

// Ranges is a list of non-overlapping ranges, sorted by slot. No method modifies its receiver.
type Ranges []Range

// maxRanges is the maximum number of ranges in a request or in a group's state. A group has about one range
// per shard plus one per worker.
const maxRanges = 8192

// Check returns an error that wraps kv.ErrInvalid unless the ranges are well formed.
func (rs Ranges) Check() error {
	if len(rs) > maxRanges {
		return fmt.Errorf("%w: more than %d ranges of slots", kv.ErrInvalid, maxRanges)
	}
	end := uint32(0)
	for _, r := range rs {
		if !r.Slots.Valid() || r.Slots.From < end || r.At == (feed.Position{}) || r.Place < 0 {
			return fmt.Errorf("%w: the position for the slots %v is malformed", kv.ErrInvalid, r.Slots)
		}
		end = r.Slots.To
	}
	return nil
}

// SlotCount returns the number of slots in the ranges.
func (rs Ranges) SlotCount() (n int) {
	for _, r := range rs {
		n += int(r.Slots.To - r.Slots.From)
	}
	return n
}

// UntilMS returns the minimum UntilMS of the ranges, or 0 if there are none.
func (rs Ranges) UntilMS() uint64 {
	if len(rs) == 0 {
		return 0
	}
	return slices.MinFunc(rs, ByAge).UntilMS
}

// ByAge is a comparison function that sorts the range with the greatest lag first.
func ByAge(a, b Range) int { return cmp.Compare(a.UntilMS, b.UntilMS) }

// Overlap returns the intersection of two slot ranges. If they do not overlap, the result's Valid method
// returns false.
func Overlap(a, b key.Slots) key.Slots {
	return key.Slots{From: max(a.From, b.From), To: min(a.To, b.To)}
}

// edit returns a copy of the ranges that is split at the boundaries of s. It calls change on each piece, and
// then merges adjacent pieces that are equal.
func (rs Ranges) edit(s key.Slots, change func(r *Range, inside bool)) Ranges {
	out := make(Ranges, 0, len(rs)+2)
	var piece Range
	for _, r := range rs {
		for _, part := range [...]key.Slots{{To: s.From}, s, {From: s.To, To: key.SlotCount}} {
			piece = r
			if piece.Slots = Overlap(r.Slots, part); piece.Slots.Valid() {
				change(&piece, part == s)
				out = out.join(&piece)
			}
		}
	}
	return out
}

// join appends r to a list under construction, and merges it with the last range if possible.
func (rs Ranges) join(r *Range) Ranges {
	if len(rs) > 0 {
		if last := &rs[len(rs)-1]; last.adjoins(r) && last.compare(r) == 0 && last.Owner == r.Owner && last.UntilMS == r.UntilMS {
			last.Slots.To = r.Slots.To
			return rs
		}
	}
	return append(rs, *r)
}

// Advance returns a copy of rs with updated progress: the slots in to.Slots move forward to the feed position
// that the argument specifies. A range is left unchanged if its owner or history differs from the argument's, or
// if it is already further ahead.
func (rs Ranges) Advance(to Range) Ranges {
	return rs.edit(to.Slots, func(r *Range, inside bool) {
		if inside && r.Owner == to.Owner && r.At.History == to.At.History && r.compare(&to) <= 0 {
			r.At, r.Place, r.Copying, r.From = to.At, to.Place, to.Copying, to.From
			r.UntilMS = cmp.Or(to.UntilMS, r.UntilMS)
		}
	})
}

// Reads returns the slot ranges and positions from which to read the feed. Adjacent ranges in the same shard are
// combined into one read, which starts at the earliest of their positions. The ranges therefore eventually reach
// the same position and merge. Use Pending to skip changes that were already processed.
//
// The shardAt callback has the same meaning as in RangesFrom. If it returns an error, the ranges are not
// combined.
func (rs Ranges) Reads(shardAt func(slot uint32) (Range, error)) (reads Ranges) {
	oneShard := func(from, to uint32) bool {
		shard, err := shardAt(from)
		return err == nil && shard.Slots.To >= to
	}
	for _, r := range rs {
		n := len(reads) - 1
		if n < 0 || !reads[n].adjoins(&r) || r.Copying || reads[n].Copying || !oneShard(reads[n].Slots.From, r.Slots.To) {
			reads = append(reads, r)
			continue
		}
		both := key.Slots{From: reads[n].Slots.From, To: r.Slots.To}
		if r.compare(&reads[n]) < 0 {
			reads[n] = r
		}
		reads[n].Slots = both
	}
	return reads
}

// awaits reports whether a change still needs to be processed. The place argument is the change's position
// within its version, or 0 for a record from the initial copy of the table.
//
// A copied record is skipped if it was written after the copy started. The feed will deliver that record's
// changes later, so processing the copied record would show the consumer a new value followed by older values.
func (r *Range) awaits(version uint64, place int) bool {
	if place == 0 {
		return version <= r.At.Version
	}
	return cmp.Or(cmp.Compare(version, r.At.Version+1), cmp.Compare(place, r.Place)) > 0
}

// Pending appends to dst the subranges of the slots s in which a change has not been processed yet. The change
// is identified by its version and by its position within that version (the place argument).
func (rs Ranges) Pending(dst []key.Slots, s key.Slots, version uint64, place int) []key.Slots {
	first, _ := slices.BinarySearchFunc(rs, s.From+1, func(r Range, end uint32) int { return cmp.Compare(r.Slots.To, end) })
	for i := first; s.Valid() && i < len(rs) && rs[i].Slots.From < s.To; i++ {
		if rs[i].awaits(version, place) {
			dst = append(dst, Overlap(rs[i].Slots, s))
		}
	}
	return dst
}

// Of returns the ranges that a worker owns, with their Owner field cleared.
func (rs Ranges) Of(worker string) (share Ranges) {
	for _, r := range rs {
		if r.Owner == worker {
			r.Owner = ""
			share = append(share, r)
		}
	}
	return share
}
