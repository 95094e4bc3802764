package gate

import (
	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/replica/host"
)

// This file admits requests that address a whole shard and do not use a Pass.

// Visible describes the parts of a table that a caller may see. The zero value means the whole table.
type Visible struct {
	acl.Parts
	Shows func(*feed.Change) bool // reports whether a change is in those parts; nil for the whole table
}

// AdmitToShard returns the local replica that leads the shard containing the given slot. The caller must have
// the requested permissions on at least part of the table. Leadership is not confirmed by a lease or a quorum.
func (g *Gate) AdmitToShard(
	who *auth.Caller, want acl.Rights, table int32, slot uint16,
) (*host.Replica, Visible, error) {
	r, parts, err := g.leader(who, want, table, slot)
	if err != nil || parts.Whole() {
		return r, Visible{}, err
	}
	return r, Visible{parts, g.fence(who, parts, r.Table().Settings.Model).showsChange}, nil
}

// AdmitToWholeShard is like AdmitToShard, but requires the permissions on the whole table.
func (g *Gate) AdmitToWholeShard(who *auth.Caller, want acl.Rights, table int32, slot uint16) (*host.Replica, error) {
	r, parts, err := g.leader(who, want, table, slot)
	if err == nil && !parts.Whole() {
		err = g.refusal(parts.Refusal())
	}
	return r, err
}

// leader returns the local replica that leads the shard containing the given slot, and the parts of the table on
// which the caller has the requested permissions. It does not confirm leadership by a lease or a quorum.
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
