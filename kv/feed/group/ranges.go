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

// Range says how far the changes of some slots have been handled.
type Range struct {
	Slots key.Slots     `json:"slots"`
	At    feed.Position `json:"at"`
	// Place is the last one that is handled of the version after At; 0 if none is.
	Place int `json:"place,omitempty"`
	// Copying says that the records from the stored key From on are still to be copied. The changes then begin at At.
	Copying bool   `json:"copying,omitempty"`
	From    []byte `json:"from,omitempty"`
	// UntilMS is the time before which all changes are handled; 0 if it is not known.
	UntilMS uint64 `json:"until,omitempty"`
	// Owner is the worker that has the range, if any.
	Owner string `json:"owner,omitempty"`
}

// compare orders the progress of two ranges of one shard.
func (r *Range) compare(o *Range) int {
	switch {
	case r.Copying && !o.Copying:
		return -1
	case o.Copying && !r.Copying:
		return 1
	}
	return cmp.Or(cmp.Compare(r.At.Version, o.At.Version), cmp.Compare(r.Place, o.Place), bytes.Compare(r.From, o.From))
}

// adjoins reports whether next begins where r ends, in the same history.
func (r *Range) adjoins(next *Range) bool {
	return r.Slots.To == next.Slots.From && r.At.History == next.At.History
}

// Ranges are in the order of their slots, and do not overlap. No method changes its receiver.
type Ranges []Range

// maxRanges bounds what a request may bring and a group may store. A group has about one for each shard and worker.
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

// UntilMS returns the earliest time of the ranges, or 0 if there are none.
func (rs Ranges) UntilMS() uint64 {
	if len(rs) == 0 {
		return 0
	}
	return slices.MinFunc(rs, ByAge).UntilMS
}

// ByAge puts the range first that is furthest behind.
func ByAge(a, b Range) int { return cmp.Compare(a.UntilMS, b.UntilMS) }

// Overlap returns the slots that are in both ranges. The result is not valid if there are none.
func Overlap(a, b key.Slots) key.Slots {
	return key.Slots{From: max(a.From, b.From), To: min(a.To, b.To)}
}

// edit cuts the ranges at the ends of some slots, lets change alter each piece, and joins the neighbours that are alike.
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

// join is append for a list that is being built.
func (rs Ranges) join(r *Range) Ranges {
	if len(rs) > 0 {
		if last := &rs[len(rs)-1]; last.adjoins(r) && last.compare(r) == 0 && last.Owner == r.Owner && last.UntilMS == r.UntilMS {
			last.Slots.To = r.Slots.To
			return rs
		}
	}
	return append(rs, *r)
}

// Advance moves the slots of to on to its position, where they have the same owner and are not further already.
func (rs Ranges) Advance(to Range) Ranges {
	return rs.edit(to.Slots, func(r *Range, inside bool) {
		if inside && r.Owner == to.Owner && r.At.History == to.At.History && r.compare(&to) <= 0 {
			r.At, r.Place, r.Copying, r.From = to.At, to.Place, to.Copying, to.From
			r.UntilMS = cmp.Or(to.UntilMS, r.UntilMS)
		}
	})
}

// Reads returns where to read the feed. Neighbours within a shard are read as one, from the earliest of their
// positions, and so grow together again; Pending tells what to pass over. shardAt is as for Start.Ranges, and where it
// fails the ranges stay apart.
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

// awaits reports whether a change has yet to be handled. A copied record has the place 0. It is left out if it was
// written after the copy began, since its changes follow and would otherwise take it back in time.
func (r *Range) awaits(version uint64, place int) bool {
	if place == 0 {
		return version <= r.At.Version
	}
	return cmp.Or(cmp.Compare(version, r.At.Version+1), cmp.Compare(place, r.Place)) > 0
}

// Pending appends the parts of some slots in which a change has yet to be handled.
func (rs Ranges) Pending(dst []key.Slots, s key.Slots, version uint64, place int) []key.Slots {
	first, _ := slices.BinarySearchFunc(rs, s.From+1, func(r Range, end uint32) int { return cmp.Compare(r.Slots.To, end) })
	for i := first; s.Valid() && i < len(rs) && rs[i].Slots.From < s.To; i++ {
		if rs[i].awaits(version, place) {
			dst = append(dst, Overlap(rs[i].Slots, s))
		}
	}
	return dst
}

// Of returns the ranges of a worker, without its name.
func (rs Ranges) Of(worker string) (share Ranges) {
	for _, r := range rs {
		if r.Owner == worker {
			r.Owner = ""
			share = append(share, r)
		}
	}
	return share
}
