package changefeed

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed/group"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/host"
)

// coordinateTimeout bounds the wait of a request for its turn and its log entry. It leaves a worker time to try again
// within its lease.
const coordinateTimeout = 3 * time.Second

// GroupCall is a request about the consumer groups of a table.
type GroupCall struct {
	Who   *auth.Caller `json:"-"`
	Table int32
	Name  string // that the table must have, unless it is empty
	group.Request
}

// Coordinate carries out a call at the leader of slot 0. A worker needs only the right to read. Its commits are no writes
// of the table, and pass its throttles and denials. Package group decides who may do what with a group.
func Coordinate(ctx context.Context, g *gate.Gate, c *GroupCall) (reply group.Reply, err error) {
	ctx, cancel := context.WithTimeout(ctx, coordinateTimeout)
	defer cancel()
	r, caller, err := c.admit(g)
	if err == nil {
		err = c.Check()
	}
	if err == nil {
		reply, err = r.Coordinate(ctx, &c.Request, caller)
	}
	name := fmt.Sprintf("%.100s", c.Group) // it may not have been checked
	g.AuditChanges(c.Table, c.Who, func() logrus.Fields {
		return logrus.Fields{"group": name, "action": fmt.Sprintf("%.20s", c.Do)}
	}, err)
	if r != nil {
		c.audit(g, r, name, err)
	}
	return reply, err
}

// audit writes the administrative line of a call that was refused, or that manages a group. A plain creation has none,
// since every worker begins with one.
func (c *GroupCall) audit(g *gate.Gate, r *host.Replica, name string, err error) {
	administers := c.Do.Administers() || c.Do == group.CreateOwned
	if errors.Is(err, kv.ErrForbidden) {
		err = fmt.Errorf("%w: %s", acl.ErrRefused, kv.Detail(err))
	} else if !administers || !r.Leading() {
		return
	}
	call := fmt.Sprintf("group %.20s %s", c.Do, name)
	e := auth.Event{Remote: c.Who.Address(), Call: call, Table: r.Table().Name, Want: acl.Metadata, Err: err}
	g.Guard().Audit(c.Who, e)
}

// manages reports whether who has the right metadata on the table of a replica, which may be nil.
func manages(g *gate.Gate, who *auth.Caller, r *host.Replica) bool {
	return r != nil && g.Guard().May(who, acl.Metadata, r.Table().Name) == nil
}

// admit returns the replica that has the groups, and the caller's rights.
func (c *GroupCall) admit(g *gate.Gate) (*host.Replica, group.Caller, error) {
	r, visible, err := g.AdmitToShard(c.Who, acl.Read, c.Table, 0)
	caller := group.Caller{Name: g.Guard().Name(c.Who), Partial: visible.Shows != nil, Manages: manages(g, c.Who, r)}
	if errors.Is(err, kv.ErrForbidden) && caller.Manages && !c.Do.OfWorker() {
		caller.Blind = true
		r, err = g.AdmitToWholeShard(c.Who, acl.Metadata, c.Table, 0)
	}
	if err == nil && c.Name != "" && c.Name != r.Table().Name {
		err = kv.ErrUnknown
	}
	return r, caller, err
}
