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

// Routable returns the table of that name if clients may be routed to it.
func Routable(state *catalog.State, name string) (*catalog.Table, error) {
	t, err := TableNamed(state, name)
	if err == nil && t.Status != catalog.StatusAvailable {
		return nil, fault.Errorf(fault.TableCreating, "table %q is not available yet", name)
	}
	return t, err
}

// AwaitRoutes is Routable for a client that asks where a table is. A new leader first waits until it
// has asked the nodes, so that it does not send clients back to leaders that have been replaced.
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

// Demanded returns the tables that clients wait for and of which replicas has one that is not open.
func (s *Service) Demanded(replicas []*arion.ReplicaReport, now time.Time) []int32 {
	return s.demand.among(replicas, now)
}

// demandLife is how long a question for routes counts. Clients that wait ask more often.
const demandLife = 10 * time.Second

// demand remembers which tables clients have asked for. A server with a thousand replicas
// takes many seconds to open them, and begins with these.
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

// among returns, in ascending order, the tables in demand for which replicas has one that is not
// open yet. It also forgets the demand that has expired.
func (d *demand) among(replicas []*arion.ReplicaReport, now time.Time) (tables []int32) {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.asked, func(_ int32, at time.Time) bool { return now.Sub(at) > demandLife })
	for _, r := range replicas {
		if _, asked := d.asked[r.TableID]; asked && (r.State == arion.ReplicaState_OPENING || r.State == arion.ReplicaState_KEPT) {
			tables = append(tables, r.TableID)
		}
	}
	slices.Sort(tables)
	return slices.Compact(tables)
}
