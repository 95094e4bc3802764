package gate

import (
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/read"
)

// Scans returns the open scans of the node, for a front that continues them at other servers. It
// checks no rights; the leader does so for each page.
func (g *Gate) Scans() *read.ContextTable { return g.host.Scans() }

// Addressed is a table of records as a client addresses it.
type Addressed struct {
	host.Route
	// LedUntil is the last moment at which this node led one of its shards; zero if it never did.
	LedUntil time.Time
}

// Addressed finds a table of records by one of its ids, also if its replicas have left this node. It
// is false for callers who may not know of the table, and while the table's settings make every
// server send readers away.
func (g *Gate) Addressed(who *auth.Caller, id int32) (a Addressed, ok bool) {
	for _, led := range g.host.PastTenures(id) {
		if led.Until.After(a.LedUntil) {
			a.Table, a.Partitions, a.LedUntil = led.Table, led.Route.Partitions, led.Until
		}
	}
	if r := g.host.Route(id); r != nil {
		a.Route = *r
	}
	t := a.Table
	if t == nil || t.Dropped || t.Settings.Model != setting.ModelRecords || t.Settings.Deny.Reads {
		return a, false
	}
	return a, g.Knows(who, t.Name) == nil
}
