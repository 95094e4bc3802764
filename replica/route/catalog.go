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

// Description is what a front may know of a table.
type Description = table.Table

// TableRef selects a table by its name, or by the value of a setting that no other table has.
type TableRef struct {
	Setting string // "" for the name
	Value   string

	id int32 // unless 0, selects the table instead
}

// Named selects the table with a name.
func Named(name string) TableRef { return TableRef{Value: name} }

// WithSetting selects the table in which a setting has a value. Values are compared as text.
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

// ErrNoTable says that no table matches a TableRef. Its class is kv.ErrUnknown.
var ErrNoTable error = &leaderError{"there is no table", kv.ErrUnknown}

// FindTable returns a table, which need not have a replica on this node. It waits for the meta servers
// only if it does not know the table, and otherwise takes no lock. The result must not be modified, and
// may be some seconds old; a Call is not affected by that, because its leader checks the TableRef.
//
// Errors wrap ErrNoTable, kv.ErrForbidden, kv.ErrInvalid if several tables match, or kv.ErrBusy if it is
// not known whether there is such a table. They do not reveal tables on which the caller has no right.
// A refusal is written to the audit log.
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

// RefindTable is FindTable for a caller who suspects that its result is out of date. It asks the meta servers.
func (rt *Router) RefindTable(ctx context.Context, who *auth.Caller, ref TableRef) (*Description, error) {
	if _, err := rt.knownTable(who, ref, time.Now()); err != nil {
		rt.auditLookup(ctx, who, ref, err)
		return nil, err
	}
	return rt.fetchTable(ctx, who, ref)
}

// IsReplaced reports whether a call or a transaction has changed nothing because its TableRef has passed to another
// table than the one that it had to stay with.
func IsReplaced(err error) bool { return errors.Is(err, errReplaced) }

// TableID returns the id of the table that has answered a successful call.
func (c *Call) TableID() int32 { return c.state.table.ID }

// knownTable is FindTable without waiting. It returns neither a table nor an error if fetchTable is needed.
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

// visible returns t, unless the caller may not know of it.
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

// lookUp finds a table in what this node knows, or returns nil. What the node has been told about its own
// replicas goes before the list of all tables, because it is kept up to date.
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

// fetchTable asks the meta servers. Only a list that was fetched during the call proves that there is no such table.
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

// listLife is the age at which the use of the list of tables starts another fetch.
const listLife = 5 * time.Second

// catalog caches what the meta servers know of tables. Their last answer stays in use while they are down.
type catalog struct {
	peers Peers
	self  string // address
	// named and replicated return a table with a replica on this node, or nil.
	named      func(name string) *Description
	replicated func(id int32) *Description

	all    cached.Value[*tableList]
	last   atomic.Pointer[tableList] // the value of all, for readers that take no lock
	routes sync.Map                  // *cached.Value[Routes] by table id
}

// tableList is all tables at one moment. It is immutable.
type tableList struct {
	fetched time.Time
	byID    []*Description
	tables  map[TableRef]*Description // nil where several match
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

// list returns the last list, or nil, and has an old one replaced in the background.
func (c *catalog) list(now time.Time) *tableList {
	l := c.last.Load()
	if l != nil && now.Sub(l.fetched) > listLife {
		c.all.Peek(listLife)
	}
	return l
}

// refresh has the list replaced in the background, unless it is very recent.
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

// replicated returns a table of which this server has a replica, and nil for any other.
func (rt *Router) replicated(id int32) *Description {
	if r := rt.host.Route(id); r != nil {
		return r.Table
	}
	return nil
}
