package aerospike

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/route"
)

// A view contains only the namespaces of which this node holds a replica. However, clients ask an arbitrary
// node for the list of namespaces and their settings. The replies to those commands therefore also include
// the other namespaces in the meta servers' catalog.

const (
	// catalogWait is how long a request waits for the meta servers' list of namespaces before it falls back to
	// the cached list.
	catalogWait = 300 * time.Millisecond
	// catalogAge is the age at which the cached list is refreshed while clients poll this node.
	catalogAge = 3 * time.Second
)

// ofCluster wraps a handler so that its view includes all namespaces in the cluster, not just the local ones.
func ofCluster(a answer) answer {
	return func(s *session, v *view, q *question) string {
		wanted := cmp.Or(q.namespace(), q.keys["id"])
		if v.table(wanted) != nil {
			return a(s, v, q)
		}
		whole, err := s.withOtherNamespaces(*v)
		if err != nil && wanted != "" && whole.table(wanted) == nil { // clients do not retry an unknown namespace
			return infoError(aerospike.Timeout, err)
		}
		return a(s, &whole, q)
	}
}

// ofWholeMap is ofCluster for the commands that make up a client's partition map. Aerospike's SDK refuses to
// connect if any node lists no namespace. These commands are on the path of a failover, so they use the cached
// list unless it has nothing for the caller.
func ofWholeMap(a answer) answer {
	return func(s *session, v *view, q *question) string {
		whole := s.withNamespaces(*v, s.front.catalog.Last())
		if len(whole.tables) == 0 {
			whole, _ = s.withOtherNamespaces(*v) // the partition generation advances when the list arrives
		}
		return a(s, &whole, q)
	}
}

// otherNamespaces returns the replica count of each namespace in the cached list that is not among held. It does
// not block.
func (f *Front) otherNamespaces(held []mapped) map[string]int32 {
	tables, _ := f.catalog.Peek(catalogAge)
	counts := map[string]int32{}
	for _, t := range tables {
		if isOtherNamespace(t, held) {
			counts[t.Name] = t.ReplicaCount
		}
	}
	return counts
}

// isOtherNamespace reports whether t is a namespace that is not among held.
func isOtherNamespace(t *route.Description, held []mapped) bool {
	same := func(m mapped) bool { return m.ID == t.ID || m.Name == t.Name }
	return !t.Dropped && t.Settings.Model == setting.ModelBins && nameable(t.Name) && !slices.ContainsFunc(held, same)
}

var errNoCatalog = errors.New("this server has not yet received the list of namespaces from a meta server")

// withOtherNamespaces returns v extended with the namespaces that have no replica on this node. It adds only
// namespaces that the caller is allowed to see.
func (s *session) withOtherNamespaces(v view) (view, error) {
	ctx, cancel := context.WithTimeout(context.Background(), catalogWait)
	defer cancel()
	catalog := &s.front.catalog
	tables, err := catalog.Fresh(ctx, 0)
	if err != nil {
		if tables = catalog.Last(); tables == nil {
			return v, errNoCatalog
		}
	}
	return s.withNamespaces(v, tables), nil
}

// withNamespaces is like withOtherNamespaces, but takes the list of all tables as an argument.
func (s *session) withNamespaces(v view, tables []*route.Description) view {
	v.tables = slices.Clone(v.tables)
	for _, t := range tables {
		if isOtherNamespace(t, v.tables) && s.front.o.Guard.May(s.who, 0, t.Name) == nil {
			v.tables = append(v.tables, mapped{
				ID: t.ID, Name: t.Name, Copies: int(t.ReplicaCount), DefaultTTL: t.Settings.DefaultTTL,
				copies: make([][]key.Slots, max(t.ReplicaCount, 1)-1), elsewhere: t,
			})
		}
	}
	slices.SortFunc(v.tables, func(a, b mapped) int { return cmp.Compare(a.Name, b.Name) })
	return v
}

// settingsOf returns the settings of a namespace, whether or not this node holds a replica of it.
func (f *Front) settingsOf(t *mapped) *setting.Values {
	return &cmp.Or(t.elsewhere, f.o.Inventory.Replicated(t.ID), new(route.Description)).Settings
}

// catalogHasIndex asks the meta servers whether a table has the named index, which may be too new for this
// node to have received it. It returns false if they do not respond in time.
func (f *Front) catalogHasIndex(table int32, name string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), catalogWait)
	defer cancel()
	tables, err := f.catalog.Fresh(ctx, 0)
	named := func(x setting.Index) bool { return x.Name == name }
	return err == nil && slices.ContainsFunc(tables, func(t *route.Description) bool {
		return t.ID == table && slices.ContainsFunc(t.Settings.Indexes, named)
	})
}
