package gate

import (
	"cmp"
	"slices"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/host"
)

// Table is what a front tells clients that ask each node what it serves.
type Table struct {
	ID   int32
	Name string
	Led  []key.Slots // by shards that this node leads, in order
	// Copies is how many replicas its shards are to have.
	Copies int
	// DefaultTTL is the life of records that are written without one, in seconds; 0 = for ever.
	DefaultTTL uint32
	KeyOrder   setting.KeyOrder
}

// Table finds the id of a table of a model by its name. It is false if this node has nothing
// of it.
func (g *Gate) Table(name []byte, m setting.Model) (id int32, ok bool) {
	t := g.host.Named(name)
	if t == nil || t.Settings.Model != m {
		return 0, false
	}
	return t.ID, true
}

// Tables are those of a model of which this node has something, in order of their names.
func (g *Gate) Tables(m setting.Model) []Table {
	byID := map[int32]*Table{}
	g.host.Each(func(id, _ int32, r *host.Replica) {
		t := r.Table()
		if t == nil || t.Settings.Model != m {
			return
		}
		if byID[id] == nil {
			byID[id] = &Table{ID: id, Name: t.Name, Copies: int(t.ReplicaCount), DefaultTTL: t.Settings.DefaultTTL, KeyOrder: t.Settings.KeyOrder}
		}
		if r.Leading() {
			byID[id].Led = append(byID[id].Led, r.Slots())
		}
	})
	out := make([]Table, 0, len(byID))
	for _, t := range byID {
		slices.SortFunc(t.Led, func(a, b key.Slots) int { return cmp.Compare(a.From, b.From) })
		out = append(out, *t)
	}
	slices.SortFunc(out, func(a, b Table) int { return cmp.Compare(a.Name, b.Name) })
	return out
}
