package catalog

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/internal/identity"
)

// refused applies a command that must fail, and leave no trace.
func refused(t *testing.T, s *State, c Command, want fault.Code) {
	t.Helper()
	image := s.Snapshot()
	next, r := s.Apply(s.Index, c)
	require.Equal(t, want, r.Code, "%T: %s", c, r.Hint)
	require.Equal(t, image, next.Snapshot())
}

// At a limit nothing more is taken, but what is there can be changed and removed.
func TestLimitsAreNoDeadEnd(t *testing.T) {
	setEnv := func(name, value string) Command {
		return &UpdateEnvs{Name: "t", Op: EnvSet, Keys: []string{name}, Values: []string{value}}
	}
	for name, tc := range map[string]struct {
		limit          int
		add            func(name string) Command
		beyond         fault.Code
		change, remove Command // of "0"
	}{
		"options": {MaxOptions, func(n string) Command { return &SetOption{n, 1} }, fault.Invalid, &SetOption{"0", 2}, &SetOption{"0", -1}},
		"plans": {MaxPlans, func(n string) Command { return &ChangePlan{n, "", "a"} }, fault.LimitExceeded,
			&ChangePlan{"0", "a", "b"}, &ChangePlan{"0", "b", ""}},
		"modules": {maxModules, func(n string) Command { return &PutModule{n, "a", false} }, fault.LimitExceeded, &PutModule{"0", "b", false}, &PutModule{File: "0"}},
		"envs":    {MaxEnvs, func(n string) Command { return setEnv(n, "a") }, fault.Invalid, setEnv("0", "b"), &UpdateEnvs{Name: "t", Op: EnvDel, Keys: []string{"0"}}},
	} {
		t.Run(name, func(t *testing.T) {
			s := after(t, withNodes(t, 1), tableOn("t", []int64{1}))
			for i := range tc.limit {
				s = after(t, s, tc.add(fmt.Sprint(i)))
			}
			refused(t, s, tc.add("more"), tc.beyond)
			after(t, s, tc.change, tc.remove, tc.add("more"))
		})
	}
}

func TestKnownNodeRestartsInAFullCluster(t *testing.T) {
	d := New().Draft()
	for id := int64(1); id <= MaxNodes; id++ {
		d.Nodes[id] = &Node{ID: id, RPCAddress: fmt.Sprint(id), State: NodeActive}
	}
	s, stranger := d.State(), &RegisterNode{Node: Node{ID: MaxNodes + 1, RPCAddress: "new"}}
	refused(t, s, stranger, fault.LimitExceeded)
	after(t, s, &RegisterNode{Node: Node{ID: 1, Boot: 2, RPCAddress: "1"}}, &ForgetNode{2}, stranger)
}

func TestPlanChangesOnlyFromWhatWasRead(t *testing.T) {
	s := after(t, New(), &ChangePlan{Name: "p", Now: "a"}, &ChangePlan{Name: "p", Was: "a", Now: "b"})
	for _, stale := range []*ChangePlan{{"p", "a", "c"}, {"p", "", "c"}, {"p", "a", ""}, {"cancelled", "a", "c"}} {
		refused(t, s, stale, fault.TryAgain)
	}
	require.Zero(t, s.Version, "plans concern no node")
}

func TestDoublingUpToTheLimit(t *testing.T) {
	s := after(t, withNodes(t, 2), tableOn("t", []int64{1}, []int64{2}), &TableReady{1})
	seen := map[int32]bool{1: true}
	for count := int32(16); count <= MaxPartitions; count *= 2 {
		s = after(t, s, &DoublePartitions{"t", count})
		table := s.Table(1)
		require.False(t, seen[table.Route().ID])
		seen[table.Route().ID] = true
		require.LessOrEqual(t, len(table.Routes), maxRoutes)
		require.Equal(t, Route{1, 8}, table.Routes[0])
		require.Equal(t, slices.Repeat([]int32{0, 1}, int(count/2)), table.ByPartition(), "the lowest bit of the hash still decides")
	}
	refused(t, s, &DoublePartitions{"t", 2 * MaxPartitions}, fault.Invalid)
	require.False(t, seen[after(t, s, tableOn("next", []int64{1})).TableNamed("next").ID])
}

// The planner takes no step of a membership between the cut and the end of a split, and the child needs a majority of settled
// replicas. One that began to leave in between would keep both from ever ending.
func TestMembershipStandsStillDuringACut(t *testing.T) {
	s := inTheMiddleOfASplit(t)
	retire, add := &RetireReplica{TableID: 1, ReplicaID: 2}, &AddReplica{TableID: 1, NodeID: 4}
	refused(t, s, retire, fault.WrongState)
	refused(t, s, add, fault.WrongState)
	s = after(t, s, &SpawnChild{TableID: 1, Attempt: 1, Replicas: []int64{1, 2}}, &ChildReady{TableID: 1})
	after(t, s, retire)
	after(t, s, add)
}

func TestRestoreRefusesTablesThatMakeNoSense(t *testing.T) {
	s := inTheMiddleOfASplit(t)
	for name, spoil := range map[string]func(*Table){
		"a gap":             func(t *Table) { t.Shards[0].Slots.To-- },
		"an overlap":        func(t *Table) { t.Shards[0].Slots.To++ },
		"no end":            func(t *Table) { t.Shards = t.Shards[:1] },
		"no such child":     func(t *Table) { t.Shards[0].Child = 2 },
		"no such parent":    func(t *Table) { t.Shards[0].Parent = -1 },
		"no route":          func(t *Table) { t.Routes = nil },
		"no partitions":     func(t *Table) { t.PartitionCount = 0 },
		"no status":         func(t *Table) { t.Status = 3 },
		"the id of another": func(t *Table) { t.ID = 2 },
	} {
		d := s.Draft()
		spoil(d.Tables[1])
		_, err := Restore(d.State().Snapshot())
		require.ErrorIs(t, err, ErrMalformed, name)
	}
	image := s.Snapshot()
	for n := range image {
		_, err := Restore(image[:n])
		require.ErrorIs(t, err, ErrMalformed, "cut at %d", n)
	}
	image[0]++
	_, err := Restore(image)
	require.ErrorContains(t, err, "newer release")
}

func TestRemovedIDsAgainstASet(t *testing.T) {
	var p Shard
	r, removed := rand.New(rand.NewPCG(1, 1)), map[int64]bool{}
	for len(removed) < 20 {
		id := 1 + r.Int64N(20)
		p.Remove(id)
		removed[id] = true
		for id := range int64(22) {
			require.Equal(t, removed[id], p.HasRemoved(id))
		}
	}
	require.Equal(t, []IDs{{1, 20}}, p.Removed, "years of repairs take no room")
}

// Each case makes a command of a given size, which is taken at the limit and refused just beyond.
func TestSizesOfCommands(t *testing.T) {
	s := after(t, withNodes(t, 1), &RecordMeta{1, 1, "m"}, tableOn("t", []int64{1}), &TableReady{1})
	x := func(n int) string { return strings.Repeat("x", n) }
	places := func(n int) Command {
		c := &NotePositions{map[int64]identity.Position{}}
		for id := range int64(n) {
			c.Positions[id] = identity.Position{}
		}
		return c
	}
	for name, tc := range map[string]struct {
		limit  int
		of     func(size int) Command
		beyond fault.Code
	}{
		"name of the cluster":   {MaxNameLen, func(n int) Command { return &NameCluster{x(n)} }, fault.Invalid},
		"name of a plan":        {MaxNameLen, func(n int) Command { return &ChangePlan{Name: x(n), Now: "p"} }, fault.Invalid},
		"name of a module":      {MaxNameLen, func(n int) Command { return &PutModule{File: x(n), Source: "s"} }, fault.Invalid},
		"text of a plan":        {maxPlanLen, func(n int) Command { return &ChangePlan{Name: "p", Now: x(n)} }, fault.LimitExceeded},
		"text of modules":       {maxModulesBytes, func(n int) Command { return &PutModule{File: "m", Source: x(n)} }, fault.LimitExceeded},
		"address of a founder":  {MaxAddressLen, func(n int) Command { return &RecordMeta{2, 2, x(n)} }, fault.Invalid},
		"address of a new meta": {MaxAddressLen, func(n int) Command { return &AddMeta{x(n)} }, fault.Invalid},
		"id of a meta":          {maxMetaID, func(n int) Command { return &RecordMeta{uint64(n), 2, "a"} }, fault.Invalid},
		"replica count":         {MaxReplicas, func(n int) Command { return &SetReplicaCount{"t", int32(n)} }, fault.Invalid},
		"leaders":               {maxLeaderEvents, func(n int) Command { return &ConfirmLeaders{make([]LeaderEvent, n)} }, fault.Invalid},
		"places":                {MaxNodes, places, fault.Invalid},
	} {
		t.Run(name, func(t *testing.T) {
			after(t, s, tc.of(tc.limit))
			refused(t, s, tc.of(tc.limit+1), tc.beyond)
		})
	}
}

// Ids must not wrap around to those of tables that nodes may still hold.
func TestTableIDsRunOut(t *testing.T) {
	last := tableOn("last", []int64{1})
	last.Above = math.MaxInt32 - 1
	refused(t, after(t, withNodes(t, 1), last), tableOn("more", []int64{1}), fault.LimitExceeded)
}

// Up to level freezed the reconciler moves no replicas, so nothing may begin that needs it to.
// Settings and the level itself can always be changed.
func TestWhatEachLevelAllows(t *testing.T) {
	running := after(t, withNodes(t, 2), tableOn("t", []int64{1}), &TableReady{1})
	work := []Command{tableOn("u", []int64{1}), &SetReplicaCount{"t", 2}}
	for _, level := range []Level{LevelStopped, LevelBlind, LevelFreezed} {
		s := after(t, running, &SetLevel{level}, &UpdateEnvs{Name: "t", Op: EnvClear})
		for _, c := range work {
			refused(t, s, c, fault.Frozen)
			after(t, s, &SetLevel{LevelSteady}, c)
		}
	}
}
