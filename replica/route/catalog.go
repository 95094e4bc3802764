package route

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/internal/cached"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/table"
)

// A Description is the information about a table that is available to fronts.
type Description = table.Table

// A TableRef selects a table by its name, or by a setting value that is unique to that table.
type TableRef struct {
	Setting string // "" to select by name
	Value   string

	id int32 // if non-zero, selects the table by ID instead
}

// Named returns a TableRef for the table with the given name.
func Named(name string) TableRef { return TableRef{Value: name} }

// WithSetting returns a TableRef for the table in which the named setting has the given value. Values are
// compared as text.
func WithSetting(name, value string) TableRef { return TableRef{Setting: name, Value: value} }

// String describes the table for messages.
func (r TableRef) String() string {
	if r.id != 0 {
		return fmt.Sprint("with the id ", r.id)
	}
	if r.Setting == "" {
		return fmt.Sprintf("%q", r.Value)
	}
	return fmt.Sprintf("with %s = %s", r.Setting, r.Value)
}

func (r TableRef) selects(t *Description) bool {
	if r.id != 0 {
		return !t.Dropped && t.ID == r.id
	}
	return selects(t, r.Setting, r.Value)
}

func selects[T string | []byte](t *Description, setting, value T) bool {
	if len(setting) == 0 {
		return !t.Dropped && t.Name == string(value)
	}
	return !t.Dropped && len(value) > 0 && t.Envs[string(setting)] == string(value)
}

// ErrNoTable is returned if no table matches a TableRef. Its class is kv.ErrUnknown.
var ErrNoTable error = &leaderError{"there is no table", kv.ErrUnknown}

// FindTable looks up a table, which need not have a replica on this node. It waits for the meta servers only
// if the table is not cached, and otherwise takes no lock. The result must not be modified, and may be a few
// seconds old. That does not affect Calls, because the leader checks the TableRef again.
//
// Errors wrap ErrNoTable, kv.ErrForbidden, kv.ErrInvalid if several tables match, or kv.ErrBusy if the
// table's existence cannot be determined. They do not reveal tables on which the caller has no rights. Denied
// lookups are written to the audit log.
func (rt *Router) FindTable(ctx context.Context, who *auth.Caller, ref TableRef) (*Description, error) {
	t, err := rt.knownTable(who, ref, time.Now())
	if t == nil && err == nil {
		t, err = rt.fetchTable(ctx, who, ref)
	}
	rt.auditLookup(ctx, who, ref, err)
	if policyOf(load.Get).covers(err) {
		return nil, fmt.Errorf("%w: the server has not reached a meta server yet", kv.ErrBusy)
	}
	return t, err
}

// RefindTable is like FindTable, but always asks the meta servers. Use it if an earlier result may be out of
// date.
func (rt *Router) RefindTable(ctx context.Context, who *auth.Caller, ref TableRef) (*Description, error) {
	if _, err := rt.knownTable(who, ref, time.Now()); err != nil {
		rt.auditLookup(ctx, who, ref, err)
		return nil, err
	}
	return rt.fetchTable(ctx, who, ref)
}

// IsReplaced reports whether err means that a call or transaction changed nothing, because its TableRef now
// resolves to a different table than the one it was bound to.
func IsReplaced(err error) bool { return errors.Is(err, errReplaced) }

// TableID returns the ID of the table that served a successful call. It returns 0 if the call's operand was invalid,
// so that no table was needed.
func (c *Call) TableID() int32 {
	if c.state.table == nil {
		return 0
	}
	return c.state.table.ID
}

// knownTable is like FindTable, but never waits. It returns nil, nil if fetchTable is needed.
func (rt *Router) knownTable(who *auth.Caller, ref TableRef, now time.Time) (*Description, error) {
	switch {
	case !rt.gate.Guard().On():
	case !rt.gate.Guard().MayAnywhere(who, 0):
		return nil, rt.gate.Hidden(who)
	case ref.Setting == "" && ref.Value != "":
		if err := rt.gate.Knows(who, ref.Value); err != nil {
			return nil, err
		}
	}
	t, err := rt.lookUp(ref, now)
	if t == nil || err != nil {
		return nil, nil //nolint:nilerr,nilnil // an ambiguity may be over by now
	}
	return rt.visible(who, ref, t)
}

// visible returns t if the caller is allowed to know that it exists, and otherwise an error.
func (rt *Router) visible(who *auth.Caller, ref TableRef, t *Description) (*Description, error) {
	if t != nil && ref.id != 0 {
		if err := rt.gate.Knows(who, t.Name); errors.Is(err, kv.ErrForbidden) { // the text is for the audit log
			return nil, &leaderError{err.Error(), ErrNoTable}
		}
	}
	if t == nil || ref.Setting != "" && rt.gate.Knows(who, t.Name) != nil {
		return nil, fmt.Errorf("%w %v", ErrNoTable, ref)
	}
	return t, nil
}

// lookUp finds a table in this node's cached information, or returns nil. The descriptions of tables with
// local replicas take precedence over the list of all tables, because they are kept up to date.
func (rt *Router) lookUp(ref TableRef, now time.Time) (*Description, error) {
	if ref.id != 0 {
		if t := rt.replicated(ref.id); t != nil && ref.selects(t) {
			return t, nil
		}
	} else if ref.Setting == "" {
		if t := rt.host.Named([]byte(ref.Value)); t != nil {
			return t, nil
		}
	}
	t, err := rt.tables.list(now).find(ref)
	if t != nil {
		if here := rt.replicated(t.ID); here != nil {
			t = here
		}
	}
	if err != nil || t != nil && ref.selects(t) {
		return t, err
	}
	t = nil
	if ref.Setting != "" {
		rt.host.Each(func(_, _ int32, r *host.Replica) {
			if here := r.Table(); here != nil && ref.selects(here) {
				t = here
				rt.tables.refresh()
			}
		})
	}
	return t, nil
}

// fetchTable looks up a table on the meta servers. Only a list fetched during this call can prove that the
// table does not exist.
func (rt *Router) fetchTable(ctx context.Context, who *auth.Caller, ref TableRef) (*Description, error) {
	list, err := rt.tables.all.Fresh(ctx, 0)
	if err == nil {
		err = rt.tables.all.Failure()
	}
	if err != nil {
		return nil, fmt.Errorf("%w: cannot look up the table %v: %v", kv.ErrBusy, ref, err) //nolint:errorlint // an error has one class
	}
	t, err := list.find(ref)
	if err != nil {
		return nil, err
	}
	return rt.visible(who, ref, t)
}

// listLife is how long the cached list of tables counts as current. Using an older list triggers a refresh in
// the background.
const listLife = 5 * time.Second

// catalog caches table information from the meta servers. While they are down, it keeps using their last
// response.
type catalog struct {
	peers Peers
	self  string // this server's address
	// named and replicated return the table with the given name or ID if it has a replica on this node, and
	// otherwise nil.
	named      func(name string) *Description
	replicated func(id int32) *Description

	all    cached.Value[*tableList]
	last   atomic.Pointer[tableList] // the current value of all, for lock-free readers
	routes sync.Map                  // maps table IDs to *cached.Value[Routes]
}

// A tableList is an immutable snapshot of all tables.
type tableList struct {
	fetched time.Time
	byID    []*Description
	tables  map[TableRef]*Description // nil for a TableRef that matches several tables
}

func (rt *Router) newCatalog(self string) *catalog {
	c := &catalog{peers: rt.peers, self: self, replicated: rt.replicated}
	c.named = func(name string) *Description { return rt.host.Named([]byte(name)) }
	c.all.Fetch = c.fetch
	return c
}

func (c *catalog) fetch() (*tableList, error) {
	list := &tableList{fetched: time.Now(), tables: map[TableRef]*Description{}}
	tables, err := c.peers.Tables()
	if err != nil {
		return nil, err
	}
	list.byID = slices.SortedFunc(slices.Values(tables), func(a, b *Description) int { return cmp.Compare(a.ID, b.ID) })
	for _, t := range tables {
		list.tables[Named(t.Name)], list.tables[TableRef{id: t.ID}] = t, t
		for name, value := range t.Envs {
			if _, taken := list.tables[WithSetting(name, value)]; taken {
				list.tables[WithSetting(name, value)] = nil
			} else if name != "" && value != "" {
				list.tables[WithSetting(name, value)] = t
			}
		}
	}
	c.last.Store(list)
	c.routes.Range(func(id, _ any) bool {
		if list.withID(id.(int32)) == nil {
			c.routes.Delete(id)
		}
		return true
	})
	return list, nil
}

// list returns the latest list of tables, or nil. If the list is old, it starts a background refresh.
func (c *catalog) list(now time.Time) *tableList {
	l := c.last.Load()
	if l != nil && now.Sub(l.fetched) > listLife {
		c.all.Peek(listLife)
	}
	return l
}

// refresh starts a background refresh of the list, unless the list is very recent.
func (c *catalog) refresh() { c.all.Peek(RouteLife) }

func (l *tableList) find(ref TableRef) (*Description, error) {
	if l == nil {
		return nil, nil //nolint:nilnil // there is none
	}
	t, listed := l.tables[ref]
	if listed && t == nil {
		return nil, fmt.Errorf("%w: there are several tables %v", kv.ErrInvalid, ref)
	}
	return t, nil
}

// replicated returns the table with the given ID if this server has a replica of it, and nil otherwise.
func (rt *Router) replicated(id int32) *Description {
	if r := rt.host.Route(id); r != nil {
		return r.Table
	}
	return nil
}
