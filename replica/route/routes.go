package route

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/arionkv/arion/internal/cached"
	"github.com/arionkv/arion/kv/key"
)

// Routes are the servers of a table as the meta servers last knew them, for fronts that send clients there.
// The last answer stays in use while the meta servers are down. It must not be modified.
type Routes struct {
	Table *Description
	// RouteID is the id in the meta server's answer; see Description.RouteID.
	RouteID int32
	// Number is the table's number in that answer; see NumberOf.
	Number int64
	// SealKey is the key in that answer; see Router.SealKey.
	SealKey []byte
	// Leaders has the address of each partition's leader, or "" if none is known.
	Leaders []string
	// Followers has the addresses of each partition's other replicas that are alive.
	Followers [][]string
}

// RouteLife is how long cached routes count as current.
const RouteLife = 250 * time.Millisecond

// RoutesByName returns routes that are at most maxAge old, unless the meta servers are down. It checks no
// rights. ErrNoTable is never taken from a cache, since clients treat it as final.
func (rt *Router) RoutesByName(ctx context.Context, name string, maxAge time.Duration) (Routes, error) {
	return rt.tables.routesByName(ctx, name, maxAge)
}

// RoutesByID is RoutesByName for the path of requests, so it accepts cached routes and refreshes them in the
// background. For a table with a replica here it never waits, and may name no servers at first.
func (rt *Router) RoutesByID(ctx context.Context, id int32) (Routes, error) {
	return rt.tables.routesByID(ctx, id)
}

// AllTables asks the meta servers for all tables, in the order of their ids. While they are down it returns
// their last answer. It checks no rights, and the result must not be modified.
func (rt *Router) AllTables(ctx context.Context) ([]*Description, error) {
	list, err := rt.tables.all.Fresh(ctx, 0)
	if err != nil {
		return nil, err
	}
	return list.byID, nil
}

func (c *catalog) routesByName(ctx context.Context, name string, maxAge time.Duration) (Routes, error) {
	for range 2 { // the name may have passed to another table, which the first try finds out
		t, err := c.find(ctx, Named(name), c.named(name))
		if err != nil {
			return Routes{}, err
		}
		entry := c.routesOf(t.ID)
		r, err := entry.Fresh(ctx, maxAge)
		// While no meta server answers, the node still hears of renames from other replica servers.
		if here, failed := c.replicated(t.ID), entry.Failure(); err == nil && failed != nil && here != nil && here.Name != name {
			return Routes{}, failed
		}
		if err != nil || r.Table != nil && r.Table.Name == name {
			return r, err
		}
		maxAge = 0
	}
	return Routes{}, ErrNoTable
}

func (c *catalog) routesByID(ctx context.Context, id int32) (Routes, error) {
	if r, ok := c.routesOfReplica(id); ok {
		return r, nil
	}
	if _, known := c.routes.Load(id); !known { // ids that clients make up must not fill the memory
		if _, err := c.find(ctx, TableRef{id: id}, c.replicated(id)); err != nil {
			return Routes{}, err
		}
	}
	r, err := c.routesOf(id).Recent(ctx, RouteLife)
	if err == nil && r.Table == nil {
		err = ErrNoTable
	}
	return r, err
}

// routesOfReplica returns the routes of a table that has a replica here, without waiting for the meta
// servers: clients turn to this server when another stops, whether those are up or not.
func (c *catalog) routesOfReplica(id int32) (Routes, bool) {
	t := c.replicated(id)
	if t == nil || t.ID != id {
		return Routes{}, false
	}
	if list := c.last.Load(); list != nil && list.withID(id) == nil && c.all.Failure() == nil {
		return Routes{}, false // it has been dropped, or is newer than the list
	}
	r, known := c.routesOf(id).Peek(RouteLife)
	if !known {
		r = Routes{Leaders: make([]string, t.PartitionCount), Followers: make([][]string, t.PartitionCount)}
	}
	r.Table, r.RouteID = t, t.RouteID()
	return r, len(r.Leaders) > 0
}

// routesOf returns the cache entry of a table that is known to exist, creating it if needed.
func (c *catalog) routesOf(id int32) *cached.Value[Routes] {
	entry, ok := c.routes.Load(id)
	if !ok {
		entry, _ = c.routes.LoadOrStore(id, &cached.Value[Routes]{Fetch: func() (Routes, error) { return c.fetchRoutes(id) }})
	}
	return entry.(*cached.Value[Routes])
}

// fetchRoutes asks the meta servers, which know tables by name. If their answer has another id, the name may
// have passed to another table, and the list of tables is fetched again. For a table that is gone it drops
// the cache entry and returns zero Routes without an error.
func (c *catalog) fetchRoutes(id int32) (Routes, error) {
	ctx := context.Background()
	for range 2 {
		t, err := c.find(ctx, TableRef{id: id}, c.replicated(id))
		var r Routes
		if err == nil {
			r, err = c.peers.Routes(t.Name)
			r.Table = t
		}
		if here := c.replicated(id); r.RouteID == id || here != nil && r.RouteID == here.RouteID() || err != nil && !errors.Is(err, ErrNoTable) {
			return r, err
		}
		list, listErr := c.all.Fresh(ctx, 0)
		if listErr != nil {
			return Routes{}, listErr
		}
		if now := list.withID(id); err == nil && c.all.Failure() == nil && now != nil && now.Name == t.Name {
			return r, nil // it has got another id by a doubling or a swap
		}
	}
	c.routes.Delete(id)
	return Routes{}, nil
}

// find returns the table that ref selects in the list. Only a list that was fetched during the call proves
// that there is none. here, which may be nil, is the answer if there is no such list: meta servers without a
// majority list no tables, but name leaders.
func (c *catalog) find(ctx context.Context, ref TableRef, here *Description) (*Description, error) {
	if list := c.last.Load(); list != nil && list.tables[ref] != nil {
		return list.tables[ref], nil
	}
	list, err := c.all.Fresh(ctx, 0)
	if err == nil && list.tables[ref] != nil {
		return list.tables[ref], nil
	}
	switch err = cmp.Or(err, c.all.Failure()); {
	case err == nil:
		return nil, ErrNoTable
	case here == nil || here.Dropped:
		return nil, err
	}
	return here, nil
}

func (l *tableList) withID(id int32) *Description { return l.tables[TableRef{id: id}] }

// leader returns the other server that leads a slot according to the meta servers, or "". It does not wait
// for them. They know a new table sooner than gossip does.
func (c *catalog) leader(id int32, slot uint16) string {
	r, _ := c.routesOf(id).Peek(RouteLife)
	if len(r.Leaders) == 0 {
		return ""
	}
	if address := r.Leaders[key.PartitionAt(slot, int32(len(r.Leaders)))]; address != c.self {
		return address
	}
	return ""
}
