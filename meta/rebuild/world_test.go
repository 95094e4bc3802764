package rebuild

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/reconcile"
)

const cluster = "c"

// world is a catalog as the metas have it, and what servers would keep of it.
type world struct {
	*testing.T
	s     *catalog.State
	index uint64
}

func newWorld(t *testing.T, nodes int) *world {
	w := &world{T: t, s: catalog.New()}
	w.do(&catalog.BeginEra{Number: catalog.DrawNumber(), ClusterID: 7})
	w.do(&catalog.NameCluster{Name: cluster})
	for n := 1; n <= nodes; n++ {
		w.do(&catalog.RegisterNode{Node: catalog.Node{ID: int64(n), Boot: 1, RPCAddress: address(int64(n))}})
	}
	return w
}

func address(node int64) string { return fmt.Sprintf("10.0.0.%d:34801", node) }

func (w *world) try(c catalog.Command) catalog.Result {
	w.index++
	next, r := w.s.Apply(w.index, c)
	w.s = next
	return r
}

func (w *world) do(c catalog.Command) catalog.Result {
	w.Helper()
	r := w.try(c)
	require.Equal(w, fault.OK, r.Code, "%T: %s", c, r.Hint)
	return r
}

// create makes a table with a replica of each shard on each of the nodes, and four partitions in each.
func (w *world) create(name string, shards int32, nodes ...int64) int32 {
	c := &catalog.CreateTable{Name: name, Number: catalog.DrawNumber(), PartitionCount: 4 * shards, ReplicaCount: int32(len(nodes)), NowUnixSec: int64(w.index)}
	for range shards {
		c.Placement = append(c.Placement, nodes)
	}
	id := w.do(c).TableID
	w.do(&catalog.TableReady{TableID: id})
	return id
}

// holds is what a server tells that has the newest answer of the metas.
func (w *world) holds(node int64, copied *catalog.State) *arion.HoldingsResponse {
	place := w.s.Position()
	n := w.s.Node(node)
	h := &arion.HoldingsResponse{
		Node:        &arion.NodeEndpoint{NodeID: node, Boot: n.Boot, RPCAddress: n.RPCAddress, Role: arion.NodeRole_REPLICA},
		ClusterName: cluster,
		Obeyed:      &arion.CatalogPosition{ClusterID: w.s.Settings.ClusterID, Era: place.Era, Version: int64(place.Version)},
	}
	if copied != nil {
		h.Catalog = copied.Snapshot()
	}
	h.Tables, h.Replicas, h.Nodes = reconcile.Desired(w.s, node)
	for _, a := range h.Replicas {
		h.Held = append(h.Held, w.held(a))
	}
	return h
}

func (w *world) held(a *arion.ReplicaAssignment) *arion.HeldReplica {
	p := w.s.Shard(a.TableID, a.Shard)
	r := &arion.HeldReplica{TableID: a.TableID, TableNumber: a.TableNumber, Shard: a.Shard, Group: a.Group,
		ReplicaID: a.ReplicaID, Sound: true, ConfigIndex: int64(w.s.Index)}
	for _, m := range p.Replicas {
		r.Members = append(r.Members, &arion.ReplicaMember{ReplicaID: m.ID, NodeID: m.NodeID, Voting: m.Voting})
	}
	for _, ids := range p.Removed {
		for id := ids.From; id <= ids.To; id++ {
			r.Removed = append(r.Removed, id)
		}
	}
	return r
}

func (w *world) all(copied *catalog.State) []*arion.HoldingsResponse {
	var out []*arion.HoldingsResponse
	for _, n := range w.s.Nodes() {
		out = append(out, w.holds(n.ID, copied))
	}
	return out
}

// rebuild is what happens when the metas are lost with their disks.
func rebuild(from []*arion.HoldingsResponse) Result {
	base, ours, notes := Base(cluster, nil, from)
	r := Merge(base, ours, Options{Lost: true, NowUnixSec: 1000})
	r.Notes = append(notes, r.Notes...)
	return r
}

// describe renders what a catalog must not lose.
func describe(s *catalog.State) string {
	var b strings.Builder
	for _, t := range s.Tables() {
		status := "available"
		if !t.Live() {
			status = "dropped"
		}
		fmt.Fprintf(&b, "%d %x %s %s created=%d parts=%d init=%d routes=%v replicas=%d envs=%v\n", t.ID, t.Number, t.Name, status, t.CreateUnixSec,
			t.PartitionCount, t.InitPartitionCount, t.Routes, t.ReplicaCount, t.Envs)
		for i, p := range t.Shards {
			fmt.Fprintf(&b, "  %d %x %v initial=%v from=%d of %x parent=%d base=%d split=%s:", i, p.Group, p.Slots, members(p.Initial), p.FormedFrom, p.FormedFromGroup, p.Parent, p.Base, splitText(&p))
			fmt.Fprintf(&b, " %v\n", members(p.Replicas))
		}
	}
	return b.String()
}

// splitText leaves out what only a person has asked for: servers hear of a split when it is decided.
func splitText(p *catalog.Shard) string {
	if !p.Cut() {
		return "none"
	}
	return fmt.Sprintf("at %04x, attempt %d, child %d", p.SplitAt, p.Attempt, p.Child)
}

func members(list []catalog.Replica) []string {
	out := []string{}
	for _, r := range list {
		out = append(out, fmt.Sprintf("%d@%d voting=%v", r.ID, r.NodeID, r.Voting))
	}
	slices.Sort(out)
	return out
}

func kinds(notes []Note) []Kind {
	out := []Kind{}
	for _, n := range notes {
		out = append(out, n.Kind)
	}
	return out
}
