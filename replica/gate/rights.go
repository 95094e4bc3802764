package gate

import (
	"cmp"
	"fmt"
	"net"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/quota"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/load"
)

// ErrQuota rejects a request whose caller has used up its quota.
var ErrQuota = fmt.Errorf("%w: %w", kv.ErrBusy, auth.ErrQuota)

var errNoRights = fmt.Errorf(
	"%w: the caller has no rights on any table; use `grant` to add rights, and a certificate to identify the caller",
	kv.ErrForbidden)

// Guard is what the gate asks. It may be nil, see auth.Guard.
func (g *Gate) Guard() *auth.Guard { return g.guard }

// Who is at the other end of a front's connection.
func (g *Gate) Who(nc net.Conn) *auth.Caller { return g.guard.Connected(nc) }

// Knows returns nil if the caller may learn whether the table exists, which takes any right on it.
// Otherwise it returns kv.ErrForbidden, or kv.ErrUnknown while the access rules are not loaded yet.
func (g *Gate) Knows(who *auth.Caller, table string) error {
	return g.refusal(g.guard.May(who, 0, table))
}

// Hidden returns the error for a table id that does not exist or that the caller may not see. The
// two cases must look the same. A caller with rights on some table gets kv.ErrUnknown, which makes
// it refresh its routes, and any other kv.ErrForbidden.
func (g *Gate) Hidden(who *auth.Caller) error {
	if g.guard.MayAnywhere(who, 0) || g.guard.Starting() {
		return kv.ErrUnknown
	}
	return errNoRights
}

// Allows says whether somebody may do such an operation somewhere in a table, for what does not go
// through a Pass. The error is kv.ErrForbidden, or kv.ErrUnknown.
func (g *Gate) Allows(who *auth.Caller, op load.Op, tableID int32) error {
	if !g.guard.On() {
		return nil
	}
	r := g.host.Route(tableID)
	if r == nil {
		return g.Hidden(who)
	}
	_, err := g.parts(who, RightsFor(op), r.Table.Name)
	return err
}

// AllowsSet checks rights on a set of a table, or on the whole table if set is empty. The table
// need not have a replica here. The error is kv.ErrForbidden, or kv.ErrUnknown while the rules are
// not loaded.
func (g *Gate) AllowsSet(who *auth.Caller, want acl.Rights, table string, set []byte) error {
	parts, err := g.guard.Parts(who, want, table)
	if err == nil && !parts.Has(set) {
		err = parts.Refusal()
	}
	return g.refusal(err)
}

// meter returns the quota to charge for r. A nil Meter admits everything.
func (g *Gate) meter(r *Request) *quota.Meter {
	if r.Heartbeat {
		return nil
	}
	return g.guard.Meter(r.Who)
}

// parts returns the parts of a table on which who has the wanted rights. A caller without any right
// on it gets the error of Hidden, which does not reveal the table's name.
func (g *Gate) parts(who *auth.Caller, want acl.Rights, table string) (acl.Parts, error) {
	parts, err := g.guard.Parts(who, want, table)
	if err != nil && g.guard.May(who, 0, table) != nil {
		return parts, g.Hidden(who)
	}
	return parts, g.refusal(err)
}

// refusal makes a kv.ErrForbidden of the guard's answer, or kv.ErrUnknown while it lacks the rules.
func (g *Gate) refusal(err error) error {
	switch {
	case err == nil:
		return nil
	case g.guard.Starting():
		return kv.ErrUnknown
	}
	return fmt.Errorf("%w: %w", kv.ErrForbidden, err)
}

func (r *Request) needs() acl.Rights { return cmp.Or(r.Needs, RightsFor(r.Op)) }
