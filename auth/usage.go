package auth

import (
	"errors"
	"maps"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/quota"
)

const (
	// At most maxUnproven origins of unauthenticated connections are tracked, because each becomes
	// a label of a metric. One is forgotten unprovenLife after its last connection has closed.
	maxUnproven  = 64
	unprovenLife = time.Hour
)

// usage tracks each user's consumption on this server; quotas are enforced per server. It is kept
// apart from the rules so that changing them does not reset it.
type usage struct {
	refused atomic.Uint64

	mu          sync.Mutex
	meters      map[meterKey]*quota.Meter
	connections map[string]int // by user
	unproven    map[Origin]*visits
}

// meterKey has the quota in it, so that raising a quota clears the debt under the old one.
type meterKey struct {
	user  string
	quota acl.Quota
}

// Origin is the address of an unauthenticated caller and the user that it is treated as.
type Origin struct {
	Address netip.Addr
	User    string
}

// visits holds the number of open connections from an Origin and the time when one last closed.
type visits struct {
	open int
	left time.Time
}

// meter returns the shared Meter of a user, or nil if q limits no rate.
func (u *usage) meter(user string, q acl.Quota) *quota.Meter {
	if q.Connections = 0; q == (acl.Quota{}) {
		return nil
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	key := meterKey{user, q}
	if u.meters[key] == nil {
		u.meters[key] = quota.NewMeter(q, &u.refused)
	}
	return u.meters[key]
}

// Slot is a connection's place in the quota of its user. The zero Slot holds none.
type Slot struct {
	holder atomic.Pointer[standing]
	visits *visits // guarded by usage.mu, as is the next
	closed bool
}

// Occupy counts a connection against its caller's quota, or returns ErrQuota. Call it for every
// request, since a login can change the user; it is cheap if nothing has changed. Lowering a quota
// does not evict connections that already hold a slot.
func (g *Guard) Occupy(slot *Slot, c *Caller) error {
	if !g.On() || c == nil || c.mayAll() {
		return nil
	}
	s := g.standingOf(c)
	if slot.holder.Load() == s {
		return nil
	}
	u := &g.usage
	u.mu.Lock()
	defer u.mu.Unlock()
	if slot.closed {
		return nil
	}
	old, limit := slot.holder.Load(), int(s.Quota.Connections)
	if (old == nil || old.User != s.User) && limit > 0 && u.connections[s.User] >= limit {
		u.refused.Add(1)
		return ErrQuota
	}
	u.vacateLocked(slot)
	u.connections[s.User]++
	slot.holder.Store(s)
	if c.name == "" && s.Anywhere(0) {
		slot.visits = u.visitLocked(Origin{c.from, s.User})
	}
	return nil
}

// Vacate releases the slot of a closed connection. Later calls of Occupy, from requests that are
// still running, do not take it again.
func (g *Guard) Vacate(slot *Slot) {
	if !g.On() {
		return
	}
	g.usage.mu.Lock()
	defer g.usage.mu.Unlock()
	g.usage.vacateLocked(slot)
	slot.closed = true
}

func (u *usage) vacateLocked(slot *Slot) {
	if s := slot.holder.Swap(nil); s != nil {
		if u.connections[s.User]--; u.connections[s.User] == 0 {
			delete(u.connections, s.User)
		}
	}
	if v := slot.visits; v != nil {
		v.open, v.left, slot.visits = v.open-1, time.Now(), nil
	}
}

// visitLocked counts a new connection from o. It returns nil, leaving the connection untracked, if
// there is no room for another origin.
func (u *usage) visitLocked(o Origin) *visits {
	if u.unproven[o] == nil {
		if u.forgetLocked(); len(u.unproven) >= maxUnproven {
			return nil
		}
		u.unproven[o] = &visits{}
	}
	u.unproven[o].open++
	return u.unproven[o]
}

func (u *usage) forgetLocked() {
	maps.DeleteFunc(u.unproven, func(_ Origin, v *visits) bool { return v.open == 0 && time.Since(v.left) > unprovenLife })
}

// Connections is how many slots a user has on this server.
func (g *Guard) Connections(user string) int {
	g.usage.mu.Lock()
	defer g.usage.mu.Unlock()
	return g.usage.connections[user]
}

// Unproven lists who was served without a proof in the last hour, with the connections open now.
func (g *Guard) Unproven() map[Origin]int {
	g.usage.mu.Lock()
	defer g.usage.mu.Unlock()
	g.usage.forgetLocked()
	open := map[Origin]int{}
	for o, v := range g.usage.unproven {
		open[o] = v.open
	}
	return open
}

// OverQuota counts the requests that quotas have refused.
func (g *Guard) OverQuota() uint64 { return g.usage.refused.Load() }

// ErrQuota refuses a request that may succeed later.
var ErrQuota = errors.New("the user's quota is exceeded; run `role list` to see the quotas")

// Meter returns the meter that all connections of the caller's user share on this server, or nil if
// no rate limit applies.
func (g *Guard) Meter(c *Caller) *quota.Meter {
	if !g.On() || c == nil || c.mayAll() {
		return nil
	}
	return g.standingOf(c).meter
}
