package route

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/arionkv/arion/internal/cached"
	"github.com/arionkv/arion/kv/key"
)

// Routes lists the servers of a table as last reported by the meta servers, for fronts that redirect their
// clients. While the meta servers are down, their last response remains in use. A Routes must not be
// modified.
type Routes struct {
	Table *Description
	// RouteID is the table ID in the meta server's response; see Description.RouteID.
	RouteID int32
	// Number is the table's number in the meta server's response; see NumberOf.
	Number int64
	// SealKey is the key for page tokens in the meta server's response; see Router.SealKey.
	SealKey []byte
	// Leaders holds the address of each partition's leader, or "" if it is unknown.
	Leaders []string
	// Followers holds the addresses of each partition's other live replicas.
	Followers [][]string
}

// RouteLife is how long cached routes are considered current.
const RouteLife = 250 * time.Millisecond

// RoutesByName returns routes that are at most maxAge old, unless the meta servers are down. It does not
// check permissions. It never returns ErrNoTable from a cache, because clients treat that error as final.
func (rt *Router) RoutesByName(ctx context.Context, name string, maxAge time.Duration) (Routes, error) {
	return rt.tables.routesByName(ctx, name, maxAge)
}

// RoutesByID is like RoutesByName, but for the request path: it accepts cached routes, and refreshes them in
// the background. For a table with a local replica it never waits, so the first result may list no servers.
func (rt *Router) RoutesByID(ctx context.Context, id int32) (Routes, error) {
	return rt.tables.routesByID(ctx, id)
}

// AllTables fetches all tables from the meta servers, sorted by ID. While the meta servers are down, it
// returns their last response. It does not check permissions, and the result must not be modified.
func (rt *Router) AllTables(ctx context.Context) ([]*Description, error) {
	list, err := rt.tables.all.Fresh(ctx, 0)
	if err != nil {
		return nil, err
	}
	return list.byID, nil
}

func (c *catalog) routesByName(ctx context.Context, name string, maxAge time.Duration) (Routes, error) {
	for range 2 { // the first try may discover that the name now belongs to another table
		t, err := c.find(ctx, Named(name), c.named(name))
		if err != nil {
			return Routes{}, err
		}
		entry := c.routesOf(t.ID)
		r, err := entry.Fresh(ctx, maxAge)
		// Even while no meta server responds, the node learns of renames from other replica servers.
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
	if _, known := c.routes.Load(id); !known { // do not let made-up IDs from clients fill the cache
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

// routesOfReplica returns the routes of a table that has a local replica. It does not wait for the meta
// servers, because clients fail over to this server when another one stops, whether or not the meta servers
// are up.
func (c *catalog) routesOfReplica(id int32) (Routes, bool) {
	t := c.replicated(id)
	if t == nil || t.ID != id {
		return Routes{}, false
	}
	if list := c.last.Load(); list != nil && list.withID(id) == nil && c.all.Failure() == nil {
		return Routes{}, false // the table has been dropped, or is newer than the list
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

// fetchRoutes fetches a table's routes from the meta servers, which look tables up by name. If the response
// has a different ID, the name may now belong to another table, so the list of tables is fetched again. If
// the table no longer exists, fetchRoutes deletes its cache entry, and returns zero Routes and no error.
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
			return r, nil // the table got a new ID when its partitions were doubled or it was swapped
		}
	}
	c.routes.Delete(id)
	return Routes{}, nil
}

// find returns the table that ref selects from the list of tables. Only a list fetched during this call can
// prove that the table does not exist. If no list can be fetched, find falls back to the given local description
// of the table, unless that is nil. The fallback is useful because meta servers without a quorum cannot list
// tables, but can still report leaders.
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

// leader returns the address of the slot's leader according to the meta servers, or "" if it is unknown or is
// this server. It does not wait for them. The meta servers know about a new table before gossip does.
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
