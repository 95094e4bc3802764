package group

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// Action is the operation that a Request performs.
type Action string

// The actions. All of them are safe to retry.
const (
	List   Action = "list"   // Ranges, if set, holds the oldest positions that the shards retain
	Create Action = "create" // create the group at Ranges, unless it exists
	Reset  Action = "reset"  // move the group to Ranges
	Delete Action = "delete"
	// CreateOwned is Create with an Owner. It is a separate action so that older servers reject it instead of
	// ignoring the owner.
	CreateOwned Action = "create_owned"
	// SetOwner sets the group's owner to Owner. An empty Owner removes the owner.
	SetOwner Action = "set_owner"
	// Commit stores a worker's progress and renews its lease. The worker keeps its slots, because it may be in
	// the middle of processing changes.
	Commit Action = "commit"
	// Claim is like Commit, for a worker that is not currently processing any changes. The worker joins the
	// group, releases the slots that should belong to other workers, and takes those of its own slots that are
	// free.
	Claim Action = "claim"
	// Leave is like Commit, for a worker that is shutting down.
	Leave Action = "leave"
)

// Administers reports whether a is an administrative action.
func (a Action) Administers() bool { return a == Reset || a == Delete || a == SetOwner }

// Creates reports whether the action creates the group if it does not exist.
func (a Action) Creates() bool { return a == Create || a == CreateOwned }

// OfWorker reports whether the action is one that workers send.
func (a Action) OfWorker() bool { return a == Commit || a == Claim || a == Leave }

// Request is a consumer group request. It is sent to the leader of the table's first shard.
type Request struct {
	Do     Action `json:"do"`
	Group  string `json:"group,omitempty"`
	Worker string `json:"worker,omitempty"`
	// Epoch is the epoch of the Reply that assigned the slots whose progress Ranges reports. It is 0 if the
	// worker has no assignment yet.
	Epoch  uint64 `json:"epoch,omitempty"`
	Ranges Ranges `json:"ranges,omitempty"`
	// Failure is the error that prevents the worker from continuing.
	Failure string `json:"failure,omitempty"`
	// Lost is true if the worker found that changes it needs are no longer retained.
	Lost  bool   `json:"lost,omitempty"`
	Owner string `json:"owner,omitempty"`
	// Filter is the worker's FilterDigest. If it is empty, the worker's filter is not compared with the others.
	Filter string `json:"filter,omitempty"`
}

// FilterDigest identifies the changes that a worker receives. encoded is empty for a worker without a filter.
func FilterDigest(encoded []byte, departures bool) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%t %s", departures, encoded)))
}

// ErrOtherFilter explains Reply.OtherFilter.
var ErrOtherFilter = errors.New("the group's running workers have a different filter, so this worker waits until " +
	"they have all left; to use both filters at once, use another group")

// Reply is the response to a Request.
type Reply struct {
	// Missing is true if the group does not exist.
	Missing bool `json:"missing,omitempty"`
	// Fenced is true if the worker no longer owned its slots, so its progress was not stored.
	Fenced bool `json:"fenced,omitempty"`
	// OtherFilter is true if the worker was not admitted, because a worker with a lease has a different filter.
	OtherFilter bool `json:"other_filter,omitempty"`
	// Rebalance is true if a Claim would change the worker's slots.
	Rebalance bool     `json:"rebalance,omitempty"`
	Epoch     uint64   `json:"epoch,omitempty"`
	Share     Ranges   `json:"share,omitempty"`
	Groups    []Status `json:"groups,omitempty"`
}

var validName = regexp.MustCompile(`^\w[\w.:-]{0,99}$`)

func checkName(of, name string) error {
	if !validName.MatchString(name) {
		return fmt.Errorf("%w: %.120q is not a valid %s name: use 1 to 100 letters, digits and underscores, with . : or "+
			"- allowed after the first character", kv.ErrInvalid, name, of)
	}
	return nil
}

// Check validates the request. Errors wrap kv.ErrInvalid.
func (q *Request) Check() error {
	if len(q.Owner) > maxOwnerBytes || q.Do == CreateOwned && q.Owner == "" {
		return fmt.Errorf("%w: the owner must be a user name of 1 to %d bytes", kv.ErrInvalid, maxOwnerBytes)
	}
	if len(q.Filter) > 2*sha256.Size {
		return fmt.Errorf("%w: the digest of the filter is too long", kv.ErrInvalid)
	}
	switch q.Do {
	case List:
		return q.Ranges.Check()
	case Delete, SetOwner:
	case Create, CreateOwned, Reset:
		if q.Ranges.Of("").SlotCount() != key.SlotCount {
			return fmt.Errorf("%w: a group needs a position for every slot", kv.ErrInvalid)
		}
	case Commit, Claim, Leave:
		if err := checkName("worker", q.Worker); err != nil {
			return err
		}
	default:
		return fmt.Errorf("%w: unknown consumer group action %.40q", kv.ErrInvalid, q.Do)
	}
	if err := checkName("group", q.Group); err != nil {
		return err
	}
	return q.Ranges.Check()
}
