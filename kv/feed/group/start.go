package group

import (
	"fmt"
	"slices"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// Start is where a consumer begins.
type Start string

// The places at which a consumer can begin.
const (
	StartNow      Start = "now"
	StartOldest   Start = "oldest"
	StartWithCopy Start = "copy"
)

// Check returns an error that wraps kv.ErrInvalid unless s is one of the constants.
func (s Start) Check() error {
	if s != StartNow && s != StartOldest && s != StartWithCopy {
		return fmt.Errorf("%w: the start must be %s, %s or %s, not %.40q", kv.ErrInvalid, StartNow, StartOldest, StartWithCopy, s)
	}
	return nil
}

// ProbeTimeout bounds the walk of ListAll. A shard that does not answer must not keep operators from the list.
const ProbeTimeout = 2 * time.Second

// MayHideLoss reports whether a group has no worker to notice changes that another shard than the first has lost.
func MayHideLoss(groups []Status) bool {
	return slices.ContainsFunc(groups, func(s Status) bool { return len(s.Workers) == 0 && !s.Lost })
}

// ListAll describes the groups of a table. If they MayHideLoss, it lists them again with the shards' oldest positions.
func ListAll(list func(oldest Ranges) (Reply, error), oldest func() (Ranges, error)) ([]Status, error) {
	r, err := list(nil)
	if !MayHideLoss(r.Groups) {
		return r.Groups, err
	}
	kept, unreachable := oldest()
	if unreachable == nil {
		r, err = list(kept)
	}
	return r.Groups, err
}

// RangesFrom walks the shards of a table. shardAt returns the position of the slots from one on, to the end of their shard.
func RangesFrom(s Start, shardAt func(slot uint32) (Range, error)) (all Ranges, _ error) {
	for slot := uint32(0); slot < key.SlotCount; {
		r, err := shardAt(slot)
		if err != nil {
			return nil, err
		}
		r.Copying = s == StartWithCopy
		all = append(all, r)
		slot = r.Slots.To
	}
	return all, nil
}
