package rebuild

import (
	"fmt"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
)

// Base finds the newest catalog that is left: known, which may be nil, or a copy that a server keeps. Without any it is an empty
// one. Servers of other clusters are left out.
func Base(cluster string, known *catalog.State, from []*arion.HoldingsResponse) (*catalog.State, []*arion.HoldingsResponse, []Note) {
	id := clusterID(cluster, known, from)
	base := known
	var ours []*arion.HoldingsResponse
	var notes []Note
	for _, h := range from {
		if h.ClusterName != cluster || h.Obeyed.ClusterID != 0 && h.Obeyed.ClusterID != id {
			notes = append(notes,
				Note{Foreign, fmt.Sprintf("server %s belongs to another cluster, %q with id %x, and is ignored",
					h.Node.RPCAddress, h.ClusterName, h.Obeyed.ClusterID)})
			continue
		}
		ours = append(ours, h)
		if len(h.Catalog) == 0 {
			continue
		}
		c, err := catalog.Restore(h.Catalog)
		if err != nil {
			notes = append(notes,
				Note{Unreadable, fmt.Sprintf("the copy of the catalog on %s is ignored: %v", h.Node.RPCAddress, err)})
			continue
		}
		if c.Settings.ClusterID == id && newer(c, base) {
			base = c
		}
	}
	if base == nil {
		d := catalog.New().Draft()
		d.Settings.ClusterName, d.Settings.ClusterID = cluster, id
		base = d.State()
	}
	return base, ours, notes
}

// clusterID is that of the known catalog, or the one that servers of the name with the most replicas obey.
func clusterID(cluster string, known *catalog.State, from []*arion.HoldingsResponse) int64 {
	if known != nil {
		return known.Settings.ClusterID
	}
	count, best := map[int64]int{}, int64(0)
	for _, h := range from {
		id := h.Obeyed.ClusterID
		if h.ClusterName != cluster || id == 0 {
			continue
		}
		count[id] += 1 + len(h.Held)
		if count[id] > count[best] || count[id] == count[best] && id < best {
			best = id
		}
	}
	return best
}

// newer reports whether a is a better base than b, which may be nil. A catalog never beats its own
// descendant; otherwise the higher index wins.
func newer(a, b *catalog.State) bool {
	switch {
	case b == nil:
		return true
	case a.Judge(b.Position()) == catalog.Followed:
		return a.Index > b.Index
	case b.Judge(a.Position()) == catalog.Followed:
		return false
	}
	return a.Index > b.Index
}
