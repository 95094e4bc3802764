package reconcile

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
)

// summary is what plans read of a cluster state, in a form that can be compared.
func summary(cluster *clusterState) map[string]any {
	out := map[string]any{"copies": [2]int{cluster.copies, cluster.balancing}, "splitting": cluster.splitting, "recounted": cluster.recounted, "active": len(cluster.active)}
	for _, n := range cluster.nodes {
		out[n.RPCAddress] = *n
	}
	for q := range cluster.all {
		out[fmt.Sprint(q.table.ID, ".", q.index)] = []any{q.p, q.View, q.planned, slices.Index(cluster.active, q)}
	}
	return out
}

// The loop's cluster state looks only at what has changed. Whatever happens, it is the one that looks at everything.
func TestKeptPictureEqualsANewOne(t *testing.T) {
	f, r := newFleet(t, 7), rand.New(rand.NewPCG(1, 2))
	f.w.must(&catalog.SetOption{Name: "replica_repair_delay", Value: int64(5 * time.Second)})
	f.w.must(&catalog.SetLevel{Level: catalog.LevelLively})
	for i := range int64(5) {
		f.create(fmt.Sprint("t", i), [][]int64{{i + 1, i + 2, i + 3}})
	}
	dead := int64(1)
	for step := range 500 {
		node, table := 1+r.Int64N(7), fmt.Sprint("t", r.IntN(5))
		switch r.IntN(40) {
		case 0:
			f.setAlive(dead, true)
			f.run(3)
			dead = node
			f.setAlive(dead, false)
			f.follows = true // no step is taken by what was known before the death
			f.run(5)
			f.follows = false
		case 1, 2, 3:
			states := []catalog.NodeState{catalog.NodeActive, catalog.NodeActive, catalog.NodeDraining, catalog.NodeRelieved}
			f.w.must(&catalog.SetNodeState{NodeID: node, State: states[r.IntN(4)]})
		case 4:
			f.w.apply(&catalog.SetReplicaCount{Name: table, Count: 3 + r.Int32N(2)})
		case 5:
			f.w.apply(&catalog.DropTable{Name: table})
		case 6:
			f.w.apply(&catalog.RecallTable{TableID: 1 + r.Int32N(5)})
		case 7:
			f.w.must(&catalog.SetOption{Name: "shard_size", Value: r.Int64N(2) << 30})
		case 8:
			f.applied++
			f.reportAll()
		case 9:
			f.setAlive(dead, true)
		}
		f.run(1)
		in := f.loop.input(f.w.s, f.loop.o.Now())
		f.loop.cluster.update(f.w.s, f.tracker, in, f.tracker.TakeChanged())
		require.Equal(t, summary(newPicture(f.w.s, f.tracker, in)), summary(&f.loop.cluster), "step %d", step)
	}
	require.Positive(t, f.copied)
}

// countingView notes the tables that it is asked about.
type countingView struct {
	View
	asked []int32
}

func (v *countingView) Shard(t *catalog.Table, index int32) track.View {
	v.asked = append(v.asked, t.ID)
	return v.View.Shard(t, index)
}

func TestRoundLooksOnlyAtTablesWithNews(t *testing.T) {
	w := newWorld(t, 1, 3)
	for id := range int64(3) {
		w.create(fmt.Sprint("t", id+1), [][]int64{{id + 1}})
	}
	w.settle(5, 0)
	in := input(0)
	in.Young = false
	cluster := newPicture(w.s, w, in)
	round := func(stale map[int32]bool) []int32 {
		v := &countingView{View: w}
		cluster.update(w.s, v, in, stale)
		cluster.plan(v, in)
		require.Equal(t, summary(newPicture(w.s, w, in)), summary(cluster))
		return v.asked
	}
	require.Empty(t, round(map[int32]bool{}))
	require.Empty(t, cluster.active)
	require.Equal(t, []int32{2}, round(map[int32]bool{2: true, 99: true}))

	w.nodes[3].alive = false
	require.Equal(t, []int32{3}, round(map[int32]bool{}))

	w.must(&catalog.DropTable{Name: "t1", ReserveSec: 1})
	w.must(&catalog.PurgeTables{Passed: []catalog.Passed{{TableID: 1, Sec: 1}}})
	w.create("t4", [][]int64{{2}})
	require.Equal(t, []int32{4}, round(map[int32]bool{}), "as many tables as before, but others")
}
