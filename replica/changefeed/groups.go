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

// coordinateTimeout limits how long a consumer group request waits in the queue and for its log entry to
// commit. It is short enough for a worker to retry before its lease expires.
const coordinateTimeout = 3 * time.Second

// A GroupCall is a request concerning a table's consumer groups.
type GroupCall struct {
	Who   *auth.Caller `json:"-"`
	Table int32
	Name  string // the expected table name, or empty to skip the check
	group.Request
}

// Coordinate executes a consumer group request on the leader of the shard that owns slot 0. A worker needs
// only read permission. Its offset commits do not count as writes to the table, so they bypass the table's
// throttles and deny settings. Package group decides which operations each caller may perform on a group.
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
	name := fmt.Sprintf("%.100s", c.Group) // truncated, because it may not have been validated
	g.AuditChanges(c.Table, c.Who, func() logrus.Fields {
		return logrus.Fields{"group": name, "action": fmt.Sprintf("%.20s", c.Do)}
	}, err)
	if r != nil {
		c.audit(g, r, name, err)
	}
	return reply, err
}

// audit writes a consumer group request to the audit log, if the request was denied or is an administrative
// operation. The ordinary creation of a group is not logged, because every worker sends that request on startup.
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

// manages reports whether the given caller has the metadata permission on r's table. It returns false if r is
// nil.
func manages(g *gate.Gate, who *auth.Caller, r *host.Replica) bool {
	return r != nil && g.Guard().May(who, acl.Metadata, r.Table().Name) == nil
}

// admit returns the replica that stores the consumer groups, and the caller's permissions.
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
