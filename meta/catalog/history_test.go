package catalog

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
)

// TestHistory: a copy that is put back goes on to any version, and never knows what the nodes have seen elsewhere.
func TestHistory(t *testing.T) {
	index := uint64(0)
	run := func(s *State, commands ...Command) *State {
		for _, c := range commands {
			index++
			s, _ = s.Apply(index, c)
		}
		return s
	}
	node := func(id int64, addr string) Command {
		return &RegisterNode{Node: Node{ID: id, Boot: 1, RPCAddress: addr}}
	}
	require.Equal(t, Unknown, New().Judge(Position{}))
	copied := run(New(), &BeginEra{1, 10}, node(1, "a:1"))
	require.EqualValues(t, 10, copied.Settings.ClusterID)
	before := copied.Position()
	later := run(copied, node(2, "b:1"))
	require.Equal(t, Ahead, copied.Judge(later.Position()), "an older copy of a machine in its own era")

	later = run(later, &BeginEra{2, 20}, &SetLevel{LevelLively})
	require.EqualValues(t, 10, later.Settings.ClusterID, "once and for all")
	require.Equal(t, Followed, later.Judge(before))
	unchanged := later.Position()
	back := run(copied, &BeginEra{3, 30}, node(3, "c:1"), node(4, "d:1"))
	require.Greater(t, back.Version, later.Version)
	require.Equal(t, Followed, back.Judge(before))
	require.Equal(t, Unknown, back.Judge(unchanged))
	require.Equal(t, Ahead, back.Judge(Position{1, before.Version + 1}), "the era ended elsewhere")
	require.Equal(t, before.Version, back.EndOf(1))

	s := *back
	s.history = make([]Era, maxEras)
	require.Equal(t, TooOld, s.Judge(unchanged))
	next := run(&s, &BeginEra{4, 40})
	require.Len(t, next.History(), maxEras)
	require.Equal(t, Followed, next.Judge(next.Position()))
}

// TestGone: data goes when its table was purged or its replica taken out, told by the numbers, and never for being unknown.
func TestGone(t *testing.T) {
	index := uint64(0)
	s := New()
	run := func(c Command) {
		t.Helper()
		index++
		var r Result
		s, r = s.Apply(index, c)
		require.Zero(t, r.Code, r.Hint)
		var err error
		s, err = Restore(s.Snapshot())
		require.NoError(t, err)
	}
	for id := int64(1); id <= 4; id++ {
		run(&RegisterNode{Node: Node{ID: id, Boot: 1, RPCAddress: string(rune('a' + id))}})
	}
	number := DrawNumber()
	run(&CreateTable{Name: "t", Number: number, Above: 6, PartitionCount: 2, ReplicaCount: 3, Placement: [][]int64{{1, 2, 3}, {1, 2, 3}}})
	require.Nil(t, s.Table(1))
	p := func() *Shard { return s.Shard(7, 1) }
	require.Equal(t, number|1, p().Group)
	gone := func(replica int64) bool { return s.Gone(7, number, 1, replica) }

	run(&TableReady{7})
	run(&AddReplica{TableID: 7, Shard: 1, NodeID: 4, Replaces: 2})
	run(&PromoteReplica{7, 1, 4})
	run(&RemoveReplica{7, 1, 2})
	require.Equal(t, []bool{false, false, true, false, false, false}, []bool{gone(0), gone(1), gone(2), gone(3), gone(4), gone(5)})
	require.False(t, s.Gone(7, DrawNumber(), 1, 2), "another table had this id")
	require.False(t, s.Gone(7, number, 0, 2))
	require.False(t, s.Gone(7, number, 2, 2), "a partition that the catalog has never heard of")

	run(&ReformShard{7, 1, 3, 5, DrawNumber()})
	require.Equal(t, []IDs{{1, 4}}, p().Removed)
	require.Equal(t, []int64{3, number | 1}, []int64{p().FormedFrom, p().FormedFromGroup})
	require.NotEqual(t, number|1, p().Group)
	require.EqualValues(t, 1, p().Group&indexMask)
	require.True(t, gone(3))
	require.False(t, gone(5))

	run(&DropTable{Name: "t", NowUnixSec: 1, ReserveSec: 1})
	require.False(t, gone(5), "it can be recalled")
	run(&PurgeTables{NowUnixSec: 9, Passed: []Passed{{7, 1}}})
	require.True(t, gone(5))
	require.False(t, s.Gone(7, DrawNumber(), 1, 5))
}

// Catalogs are copied and continued at random. Each must accept exactly the places that it has
// passed through itself, although the copies reach the same versions.
func TestCatalogRecognizesItsAncestorsAndNoOthers(t *testing.T) {
	type branch struct {
		*State
		passed []Position
	}
	r, first := rand.New(rand.NewPCG(1, 1)), after(t, New(), NewEra())
	branches := []*branch{{first, []Position{first.Position()}}}
	var all []Position
	for range 150 {
		b, c := branches[r.IntN(len(branches))], Command(NewEra())
		switch n := r.IntN(10); {
		case n == 0: // a copy begins with an election
			b = &branch{b.State, slices.Clone(b.passed)}
			branches = append(branches, b)
		case n > 2:
			c = &NameCluster{Name: "c"}
		}
		b.State = after(t, b.State, c)
		b.passed, all = append(b.passed, b.Position()), append(all, b.Position())
	}
	for _, b := range branches {
		for _, p := range all {
			require.Equal(t, slices.Contains(b.passed, p), b.Judge(p) == Followed, "%v in %v", p, b.History())
		}
	}
}

// Zero stands for "has obeyed no catalog". It must never become a place in the history.
func TestEraNeedsItsNumbers(t *testing.T) {
	s := withNodes(t, 1)
	require.Zero(t, s.Position())
	refused(t, s, &BeginEra{Number: 0, ClusterID: 1}, fault.Invalid)
	refused(t, s, &BeginEra{Number: 1, ClusterID: 0}, fault.Invalid)
}
