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

// Move is a request whose shard this server has led, and leads no more.
type Move struct {
	Request gate.Request // as CallFor needs it
	Table   *Description
	At      time.Time // when the leadership was given up
}

// Moved reports whether a request was refused because this server has given up the leadership of
// its shard, and when it did. It consults the host's record of past leaderships, so it works even
// after the replica has left the node.
//
// It is false for refusals that the new leader would repeat, and for callers who may not know of
// the table.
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
		meant := led.Table.Settings.Deny.Reconfigure || led.Leading && errors.Is(refusal, kv.ErrForeign) // any leader would say so
		r.Table, r.Slots = led.Table.ID, slots
		return Move{r, led.Table, led.Until}, !meant && rt.gate.Knows(r.Who, led.Table.Name) == nil
	}
	return m, false
}

// Addressed is a table of records as a client addresses it.
type Addressed struct {
	host.Route
	// LedUntil is the last moment at which this node led one of its shards; zero if it never did.
	LedUntil time.Time
}

// Addressed finds a table of records by one of its ids, also if its replicas have left this node. It
// is false for callers who may not know of the table, and while the table's settings make every
// server send readers away.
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
