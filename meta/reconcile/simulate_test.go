package reconcile

import (
	"flag"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/placement"
)

var (
	simNodes  = flag.Int("sim.nodes", 40, "nodes of the simulated cluster, in 20 zones")
	simTables = flag.Int("sim.tables", 24, "its tables, of 10 shards on average with 3 replicas")
)

// TestSimulate takes a fleet through what happens to a large cluster, and prints how long that took and what it cost.
// docs/design/0064 has the command for 1,000 nodes, and explains the figures.
func TestSimulate(t *testing.T) {
	heap := heapBytes()
	s := simulation{newFleet(t, *simNodes), t}
	s.populate(*simTables)
	s.w.must(&catalog.SetLevel{Level: catalog.LevelLively})
	s.phase("the metas start", func() int64 { return 0 })
	s.phase("nothing happens", func() int64 { s.run(60); return 0 })
	require.Zero(t, s.commands+s.transfers)
	require.EqualValues(t, s.rounds**simNodes*requestBytes, s.reported, "no replica is reported")
	s.writeEverywhere()
	s.phase("a node dies", func() int64 { return s.kill(func(node int64) bool { return node == 1 }) })
	s.phase("a zone dies", func() int64 { return s.kill(func(node int64) bool { return zoneOf(node) == zoneOf(2) }) })
	s.phase("nodes are added", func() int64 { return s.grow(*simNodes / fleetZones) })
	s.phase("a rolling restart", func() int64 { s.restartAll(); return 0 })
	require.Zero(t, s.copied)

	began := processorTime()
	snapshot := len(s.w.s.Snapshot())
	t.Logf("a snapshot of the catalog has %.1f MB and takes %v", megabytes(int64(snapshot)), (processorTime() - began).Round(time.Millisecond))
	s.servers, s.addresses, s.w.groups, s.w.nodes = nil, nil, nil, nil
	t.Logf("catalog, tracker and loop keep %.0f MB", megabytes(heapBytes()-heap))
	runtime.KeepAlive(s.loop)
}

func heapBytes() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func megabytes(n int64) float64 { return float64(n) / (1 << 20) }

type simulation struct {
	*fleet
	t *testing.T
}

func (s simulation) populate(tables int) {
	began := processorTime()
	nodes := make([]placement.Node, *simNodes)
	for i := range nodes {
		nodes[i] = placement.Node{ID: int64(i) + 1, Zone: zoneOf(int64(i) + 1)}
	}
	for i := range tables {
		plan, err := placement.Table(nodes, []int{8, 8, 8, 16}[i%4], 3)
		require.NoError(s.t, err)
		for _, shard := range plan {
			nodes[shard[0]-1].Leaders++
			for _, id := range shard {
				nodes[id-1].Replicas++
			}
		}
		s.create(fmt.Sprint("table", i), plan)
	}
	s.t.Logf("%d nodes in %d zones, %d tables with %d shards; placing and entering a table takes %v",
		*simNodes, fleetZones, tables, len(s.w.groups), ((processorTime() - began) / time.Duration(tables)).Round(time.Microsecond))
}

// phase lets something happen, which returns the fewest bytes that must be copied for it, and goes on until the cluster rests.
func (s simulation) phase(name string, happens func() (least int64)) {
	s.tally, s.lastStep = tally{}, s.w.now
	began, whole := s.w.now, s.w.now
	least := happens()
	s.settle(func() {
		if slices.ContainsFunc(s.servers, func(n *server) bool { return !n.alive && len(n.reports) > 0 }) {
			whole = s.w.now + 1
		}
	})
	var replicas, leaders []int
	for _, n := range Nodes(s.w.s, s.tracker) {
		if n.Alive {
			replicas, leaders = append(replicas, n.Replicas), append(leaders, n.Leaders)
		}
	}
	stored := s.stored()
	s.t.Logf("%s: all replicas after %v, at rest after %v\ncopied %d GB, least possible %d GB; %d leaders moved\n"+
		"a node has %d to %d replicas, %d to %d leaders, %d to %d GB\n%s",
		name, time.Duration(whole-began)*time.Second, time.Duration(s.lastStep-began)*time.Second, s.copied>>30, least>>30, s.transfers,
		slices.Min(replicas), slices.Max(replicas), slices.Min(leaders), slices.Max(leaders), slices.Min(stored)>>30, slices.Max(stored)>>30, s.costs())

	require.LessOrEqual(s.t, slices.Max(replicas)-slices.Min(replicas), 1)
	require.LessOrEqual(s.t, slices.Max(leaders)-slices.Min(leaders), 1)
	if least > 0 {
		require.Less(s.t, s.copied, least*3/2)
	}
	for id, g := range s.w.groups {
		zones := map[string]bool{}
		for _, m := range g.members {
			zones[zoneOf(m.NodeID)] = true
		}
		if len(zones) != 3 || len(g.members) != 3 {
			s.t.Fatalf("shard %v has %d members in %d zones", id, len(g.members), len(zones))
		}
	}
}

func (s simulation) costs() string {
	return fmt.Sprintf("%d commands; a round takes %v, at most %v; reports %.2f MB/s, answers %.2f MB/s", s.commands,
		(s.planning / time.Duration(s.rounds)).Round(10*time.Microsecond), s.longest.Round(10*time.Microsecond),
		megabytes(s.reported)/float64(s.rounds), megabytes(s.answered)/float64(s.rounds))
}

func (n *server) stored() (bytes int64) {
	for id := range n.reports {
		bytes += sizeOf(id)
	}
	return bytes
}

// stored lists the bytes of each living node.
func (s simulation) stored() (all []int64) {
	for _, n := range s.servers {
		if n.alive {
			all = append(all, n.stored())
		}
	}
	return all
}

// writeEverywhere is the worst case for the metas: each replica has news each second.
func (s simulation) writeEverywhere() {
	s.tally = tally{}
	for range 5 {
		s.applied++
		s.reportAll()
		s.run(1)
	}
	s.t.Logf("every shard is written to: %s", s.costs())
}

func (s simulation) kill(dies func(node int64) bool) (lost int64) {
	for _, n := range s.servers {
		if id := n.sync.Node.NodeID; dies(id) {
			lost += n.stored()
			s.setAlive(id, false)
		}
	}
	return lost
}

// grow adds nodes and returns their fair share.
func (s simulation) grow(nodes int) (bytes int64) {
	for range nodes {
		s.join()
	}
	for _, n := range s.servers {
		bytes += n.stored()
	}
	return bytes * int64(nodes) / int64(len(s.stored()))
}

// restartAll restarts one node after the other, each relieved of its leaders first, and with balancing off meanwhile.
func (s simulation) restartAll() {
	s.w.must(&catalog.SetLevel{Level: catalog.LevelSteady})
	for _, n := range s.servers {
		if !n.alive {
			continue
		}
		id := n.sync.Node.NodeID
		s.w.must(&catalog.SetNodeState{NodeID: id, State: catalog.NodeRelieved})
		for began := s.w.now; s.loop.cluster.carried[id].leaders > 0; s.run(1) {
			require.Less(s.t, s.w.now-began, int64(600), "node %d keeps leaders", id)
		}
		s.setAlive(id, false)
		s.run(5)
		s.setAlive(id, true)
		s.w.must(&catalog.SetNodeState{NodeID: id, State: catalog.NodeActive})
		s.run(1)
	}
	s.w.must(&catalog.SetLevel{Level: catalog.LevelLively})
}
