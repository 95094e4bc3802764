package route

import (
	"errors"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/host"
)

// A Move describes a request for a shard that this server used to lead, but no longer does.
type Move struct {
	Request gate.Request // in the form that CallFor expects
	Table   *Description
	At      time.Time // when this server stopped being the leader
}

// Moved reports whether a request was rejected because this server is no longer the leader of its shard, and
// when the leadership ended. It uses the host's history of leaderships, so it works even after the replica
// has been removed from the node.
//
// It returns false for rejections that the new leader would repeat, and for callers who are not allowed to
// know that the table exists.
func (rt *Router) Moved(r gate.Request, refusal error) (m Move, ok bool) {
	if !gate.Elsewhere(refusal) {
		return m, false
	}
	for _, led := range rt.host.Tenures(r.Table) {
		slots := led.Route.Slots(r.Partition)
		slot := r.SlotIn(slots)
		if !slots.Valid() || !led.Slots.Has(slot) {
			continue
		}
		// any leader would reject the request too
		meant := led.Table.Settings.Deny.Reconfigure || (led.Leading && errors.Is(refusal, kv.ErrForeign))
		r.Table, r.Slots = led.Table.ID, slots
		return Move{r, led.Table, led.Until}, !meant && rt.gate.Knows(r.Who, led.Table.Name) == nil
	}
	return m, false
}

// Addressed is a table of model records, with the route that corresponds to the ID a client uses for it.
type Addressed struct {
	host.Route
	// LedUntil is the last time at which this node led one of the table's shards, or zero if it never did.
	LedUntil time.Time
}

// Addressed finds a table of model records by any of its IDs, even if its replicas have been removed from
// this node. It returns false if the caller is not allowed to know that the table exists, or if the table's
// settings make every server reject reads.
func (rt *Router) Addressed(who *auth.Caller, id int32) (a Addressed, ok bool) {
	for _, led := range rt.host.PastTenures(id) {
		if led.Until.After(a.LedUntil) {
			a.Table, a.Partitions, a.LedUntil = led.Table, led.Route.Partitions, led.Until
		}
	}
	if r := rt.host.Route(id); r != nil {
		a.Route = *r
	}
	t := a.Table
	if t == nil || t.Dropped || t.Settings.Model != setting.ModelRecords || t.Settings.Deny.Reads {
		return a, false
	}
	return a, rt.gate.Knows(who, t.Name) == nil
}
