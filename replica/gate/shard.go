package gate

import (
	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/replica/host"
)

// This file admits requests that concern a shard as a whole and use no Pass.

// Visible is what a caller may see of a table. The zero value is all of it.
type Visible struct {
	acl.Parts
	Shows func(*feed.Change) bool // selects the changes within the parts; nil for the whole table
}

// AdmitToShard returns the local replica that leads the shard of a slot, if who has the wanted rights on some part
// of the table. Leadership is not confirmed by a lease or a quorum.
func (g *Gate) AdmitToShard(
	who *auth.Caller, want acl.Rights, table int32, slot uint16,
) (*host.Replica, Visible, error) {
	r, parts, err := g.leader(who, want, table, slot)
	if err != nil || parts.Whole() {
		return r, Visible{}, err
	}
	return r, Visible{parts, g.fence(who, parts, r.Table().Settings.Model).showsChange}, nil
}

// AdmitToWholeShard is AdmitToShard for a request that needs its rights on the whole table.
func (g *Gate) AdmitToWholeShard(who *auth.Caller, want acl.Rights, table int32, slot uint16) (*host.Replica, error) {
	r, parts, err := g.leader(who, want, table, slot)
	if err == nil && !parts.Whole() {
		err = g.refusal(parts.Refusal())
	}
	return r, err
}

// leader returns the local replica that leads the shard of a slot, and the parts of the table on
// which who has the wanted rights. It does not confirm leadership by a lease or a quorum.
func (g *Gate) leader(who *auth.Caller, want acl.Rights, table int32, slot uint16) (r *host.Replica, parts acl.Parts, err error) {
	if route := g.host.Route(table); route != nil {
		r = route.At(slot)
	}
	if r == nil || r.Table() == nil || r.Table().Dropped {
		return nil, parts, g.Hidden(who)
	}
	switch parts, err = g.parts(who, want, r.Table().Name); {
	case err != nil:
	case !r.Slots().Has(slot):
		err = kv.ErrForeign
	case !r.Leading():
		err = kv.ErrNotLeader
	}
	return r, parts, err
}
