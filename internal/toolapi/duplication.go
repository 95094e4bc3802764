package toolapi

import (
	"context"

	"github.com/arionkv/arion/kv/key"
)

// A Check accompanies duplicated changes, as JSON.
type Check struct {
	Leftovers
	// Progress, if set, replaces the search for leftovers. It prepares for later copies.
	Progress *Progress `json:",omitempty"`
}

// Leftovers selects the receiver's live records that a part of a full copy lacks, although the sender may once have had
// them.
type Leftovers struct {
	// From and To are the stored keys between which the part has all the sender's records.
	From, To []byte
	// BeforeMS excludes the records that came from another table, and were written then or later.
	BeforeMS uint64
	// Known is the version up to which the receiver's own records count.
	Known uint64
	// Relayed includes the records that came from a third table. Those from the sender always count.
	Relayed bool
	// Origins are third tables whose records the sender has passed on. A receiver that has never had another source
	// deletes such leftovers instead of reporting them.
	Origins []uint64 `json:",omitempty"`
}

// Progress says that a page of the change feed completes the delivery of a sending shard's changes up to Version. The
// receiving shard stores it. If Version is 0, the receiving shard instead returns a Standing, as JSON in
// Duplicated.Notes.
type Progress struct {
	Slots            key.Slots
	History, Version uint64
}

// Standing is what a receiving shard knows about a sending one.
type Standing struct {
	// Received is the highest version that a Progress has reported for the sender's history and slots.
	Received uint64
	// HeardMS is when another table last sent the shard a Progress, or 0.
	HeardMS uint64 `json:",omitempty"`
	Outgoing
}

// Outgoing describes the duplications of a receiving shard.
type Outgoing struct {
	// Paired is set if one leads back to the sending table, and Onward if one leads elsewhere.
	Paired, Onward bool
	// The other fields describe the duplication that leads back. Late is set if it is further behind than tombstones
	// last, and OldCopy if it is in a full copy that began so long ago.
	Filtered, Late, OldCopy bool
}

// Rules is Table.DuplicateRules.
type Rules func(ctx context.Context, slot uint16, rules, from []byte) (Duplicated, error)

// Hides reports whether a wipe or truncation of the first table applies to a live record of the second. It examines
// at least the given slots.
func Hides(ctx context.Context, wiped, kept Rules, slots key.Slots) (bool, error) {
	for slot := slots.From; slot < slots.To; {
		source, err := wiped(ctx, uint16(slot), nil, nil)
		if err != nil {
			return false, err
		}
		end := min(max(source.Slots.To, slot+1), slots.To)
		for from := []byte(nil); len(source.Rules) > 0 && slot < end; {
			checked, err := kept(ctx, uint16(slot), source.Rules, from)
			if err != nil || checked.Hidden {
				return checked.Hidden, err
			}
			from = checked.Next
			if len(from) == 0 {
				slot = max(checked.Slots.To, slot+1)
			}
		}
		slot = end
	}
	return false, nil
}
