package group

import (
	"fmt"
	"slices"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// Start specifies where in the change feed a consumer starts: at one of the constants, or at a time in RFC 3339.
type Start string

// The positions at which a consumer can start.
const (
	StartNow      Start = "now"
	StartOldest   Start = "oldest"
	StartWithCopy Start = "copy"
)

// StartAt returns the position before the first change at or after t.
func StartAt(t time.Time) Start { return Start(t.UTC().Format(time.RFC3339Nano)) }

// SinceMS returns the time of s in Unix milliseconds, or 0 if s is not a time after 1970.
func (s Start) SinceMS() uint64 {
	t, err := time.Parse(time.RFC3339, string(s))
	if err != nil {
		return 0
	}
	return uint64(max(t.UnixMilli(), 0))
}

// Check returns an error that wraps kv.ErrInvalid unless s is one of the constants or a time.
func (s Start) Check() error {
	if s != StartNow && s != StartOldest && s != StartWithCopy && s.SinceMS() == 0 {
		return fmt.Errorf("%w: the start must be %s, %s or %s, or a time such as 2031-03-02T10:00:00Z, not %.40q",
			kv.ErrInvalid, StartNow, StartOldest, StartWithCopy, s)
	}
	return nil
}

// AlreadyCreated reports whether q asks to create one of the given groups. Such a request needs no position, so it
// must succeed even if the changes since its start time are no longer retained.
func (q *Request) AlreadyCreated(groups []Status) bool {
	return slices.ContainsFunc(groups, func(s Status) bool {
		return s.Name == q.Group && (q.Do == Create || (q.Do == CreateOwned && s.Owner == q.Owner))
	})
}

// ProbeTimeout is the timeout for fetching the shards' oldest positions for ListAll. An unresponsive shard
// must not prevent operators from listing the groups.
const ProbeTimeout = 2 * time.Second

// MayHideLoss reports whether any of the groups may have lost changes even though its Status does not say so.
// This is possible for a group without workers, because a loss is then only detected in the table's first shard.
func MayHideLoss(groups []Status) bool {
	return slices.ContainsFunc(groups, func(s Status) bool { return len(s.Workers) == 0 && !s.Lost })
}

// ListAll returns the status of all groups of a table. If MayHideLoss is true for the result, it lists them
// again with the shards' oldest positions, to detect lost changes.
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

// RangesFrom returns the starting ranges for all shards of a table. shardAt must return the position for the
// slots from the given slot to the end of its shard.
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
