package group

import (
	"fmt"
	"regexp"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// Action is what a Request asks for.
type Action string

// The actions. Each may be repeated.
const (
	List   Action = "list"   // Ranges, if any, are the oldest positions that the shards keep
	Create Action = "create" // at Ranges, unless the group exists
	Reset  Action = "reset"  // to Ranges
	Delete Action = "delete"
	// CreateOwned is Create with an Owner. It is an action of its own, so that an older server refuses it.
	CreateOwned Action = "create_owned"
	// SetOwner gives the group to Owner, or to nobody.
	SetOwner Action = "set_owner"
	// Commit stores a worker's progress and renews its lease. The worker may be handling changes, so its share stays.
	Commit Action = "commit"
	// Claim is Commit for a worker that is handling nothing. It joins the group, gives up the slots that are due
	// to others, and gets its own as far as they are free.
	Claim Action = "claim"
	// Leave is Commit for a worker that ends.
	Leave Action = "leave"
)

// Administers reports whether the action is for operators.
func (a Action) Administers() bool { return a == Reset || a == Delete || a == SetOwner }

// Creates reports whether the action creates a group that is absent.
func (a Action) Creates() bool { return a == Create || a == CreateOwned }

// OfWorker reports whether the action is a worker's.
func (a Action) OfWorker() bool { return a == Commit || a == Claim || a == Leave }

// Request goes to the leader of a table's first shard.
type Request struct {
	Do     Action `json:"do"`
	Group  string `json:"group,omitempty"`
	Worker string `json:"worker,omitempty"`
	// Epoch comes from the Reply on whose share Ranges are the progress; 0 if there was none.
	Epoch  uint64 `json:"epoch,omitempty"`
	Ranges Ranges `json:"ranges,omitempty"`
	// Failure says why the worker cannot go on.
	Failure string `json:"failure,omitempty"`
	// Lost says that the worker has found changes lost.
	Lost  bool   `json:"lost,omitempty"`
	Owner string `json:"owner,omitempty"`
}

// Reply answers a Request.
type Reply struct {
	// Missing says that there is no such group.
	Missing bool `json:"missing,omitempty"`
	// Fenced says that the worker had lost its share, so that its progress was not stored.
	Fenced bool `json:"fenced,omitempty"`
	// Rebalance says that a Claim would change the worker's share.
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

// Check returns an error that wraps kv.ErrInvalid unless the request makes sense.
func (q *Request) Check() error {
	if len(q.Owner) > maxOwnerBytes || q.Do == CreateOwned && q.Owner == "" {
		return fmt.Errorf("%w: the owner must be a user name of 1 to %d bytes", kv.ErrInvalid, maxOwnerBytes)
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
