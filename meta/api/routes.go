package api

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/meta/catalog"
)

// Routable returns the named table if clients may be routed to it.
func Routable(state *catalog.State, name string) (*catalog.Table, error) {
	t, err := TableNamed(state, name)
	if err == nil && t.Status != catalog.StatusAvailable {
		return nil, fault.Errorf(fault.TableCreating, "table %q is not available yet", name)
	}
	return t, err
}

// AwaitRoutes is like Routable, but serves a client's routing query. A new meta leader first waits until it
// has queried the nodes, so that it does not direct clients to former shard leaders.
func (s *Service) AwaitRoutes(ctx context.Context, state *catalog.State, name string) (*catalog.Table, error) {
	t, err := Routable(state, name)
	if err != nil {
		return nil, err
	}
	s.demand.note(t.ID, time.Now())
	for !s.Tracker.Informed(state.Nodes()) {
		if !Pause(ctx, s.Tracker.Changed()) {
			return nil, ctx.Err()
		}
	}
	return t, nil
}

// Demanded returns the ids of the tables that clients are waiting for. A table is included if a client has
// recently requested its routes, and the given reports show one of its replicas as not yet open.
func (s *Service) Demanded(replicas []*arion.ReplicaReport, now time.Time) []int32 {
	return s.demand.among(replicas, now)
}

// demandTTL is how long a table stays in demand after a routing query. Waiting clients repeat their query
// more often than this.
const demandTTL = 10 * time.Second

// demand records which tables clients have recently requested routes for. A server with a thousand replicas
// takes many seconds to open them all, so it opens the replicas of these tables first.
type demand struct {
	mu    sync.Mutex
	asked map[int32]time.Time
}

func (d *demand) note(table int32, now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.asked == nil {
		d.asked = map[int32]time.Time{}
	}
	d.asked[table] = now
}

// among returns the ids of the recently requested tables, in ascending order. It includes a table only if one of
// the given replicas belongs to it and is not open yet. It also removes expired entries.
func (d *demand) among(replicas []*arion.ReplicaReport, now time.Time) (tables []int32) {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.asked, func(_ int32, at time.Time) bool { return now.Sub(at) > demandTTL })
	for _, r := range replicas {
		if _, asked := d.asked[r.TableID]; asked && (r.State == arion.ReplicaState_OPENING || r.State == arion.ReplicaState_KEPT) {
			tables = append(tables, r.TableID)
		}
	}
	slices.Sort(tables)
	return slices.Compact(tables)
}
