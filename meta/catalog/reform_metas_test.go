package catalog

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/kv/key"
)

// TestReformMetas: a new group begins with the whole catalog, above every index that the old one may have got to, and
// only a new group does.
func TestReformMetas(t *testing.T) {
	old := New()
	index := uint64(0)
	apply := func(s *State, c Command) (*State, Result) {
		index++
		c, err := Decode(Encode(c)) // as through the log
		require.NoError(t, err)
		return s.Apply(index, c)
	}
	for _, c := range []Command{
		&BeginEra{Number: 5, ClusterID: 6},
		&RegisterNode{Node: Node{ID: 7, Boot: 1, RPCAddress: "n:1"}},
		&CreateTable{Name: "t", Number: DrawNumber(), PartitionCount: 1, ReplicaCount: 1, Placement: [][]int64{{7}}},
		&RecordMeta{ReplicaID: 1, NodeID: 11, Address: "a:1"},
		&RecordMeta{ReplicaID: 2, NodeID: 12, Address: "b:1"},
	} {
		var r Result
		old, r = apply(old, c)
		require.Equal(t, fault.OK, r.Code, r.Hint)
	}
	fresh := func() *State {
		s, _ := New().Apply(1, &BeginEra{Number: 7, ClusterID: 8})
		return s
	}
	good := ReformMetas{Catalog: string(old.Snapshot()), ReplicaID: 3, NodeID: 12, Address: "b:1"}
	for name, change := range map[string]func(*ReformMetas){
		"damaged": func(c *ReformMetas) { c.Catalog = c.Catalog[1:] }, "old place": func(c *ReformMetas) { c.ReplicaID = 2 },
		"no node": func(c *ReformMetas) { c.NodeID = 0 }, "no address": func(c *ReformMetas) { c.Address = "" },
	} {
		bad := good
		change(&bad)
		_, r := fresh().Apply(2, &bad)
		require.Equal(t, fault.Invalid, r.Code, name)
	}
	_, r := apply(old, &good)
	require.Equal(t, fault.WrongState, r.Code)

	index = 1
	s, r := apply(fresh(), &good)
	require.Equal(t, fault.OK, r.Code, r.Hint)
	require.Equal(t, old.Index+reformGap+2, s.Index)
	require.Equal(t, s.Index, s.Version)
	require.NotNil(t, s.TableNamed("t"))
	require.EqualValues(t, 6, s.Settings.ClusterID)
	require.Equal(t, []Era{{5, old.Version}, {7, 0}}, s.History(), "what the old group did not commit is not in the history")
	require.Equal(t, Followed, s.Judge(old.Position()))
	require.Equal(t, Ahead, s.Judge(Position{5, old.Version + 1}))
	require.Equal(t, map[uint64]Meta{3: {NodeID: 12, Address: "b:1"}}, s.LiveMetas())
	require.Equal(t, MetaRemoved, s.Meta(1).State)
	restored, err := Restore(s.Snapshot())
	require.NoError(t, err)
	next, _ := apply(restored, &SetLevel{LevelLively})
	require.Equal(t, s.Index+1, next.Index, "the base outlives a snapshot")
}

// TestReplaceCatalog: a catalog in use gives way to one that was made from it, and to no other. Versions grow above all that nodes
// have seen.
func TestReplaceCatalog(t *testing.T) {
	s, index := New(), uint64(0)
	apply := func(c Command) Result {
		index++
		c, err := Decode(Encode(c))
		require.NoError(t, err)
		var r Result
		s, r = s.Apply(index, c)
		return r
	}
	apply(&BeginEra{Number: 5, ClusterID: 6})
	d := s.Draft()
	d.Tables[3] = &Table{ID: 3, Name: "back", Status: StatusAvailable, Envs: map[string]string{}, PartitionCount: 1, Routes: []Route{{ID: 3, Partitions: 1}}, Shards: []Shard{{Slots: key.AllSlots}}}
	d.Seen = 100
	next := &ReplaceCatalog{Index: s.Index, Catalog: string(d.State().Snapshot())}
	require.Nil(t, s.Table(3), "a draft is apart")
	require.Equal(t, fault.Invalid, apply(&ReplaceCatalog{Index: s.Index, Catalog: "?"}).Code)
	require.Equal(t, fault.CatalogChanged, apply(next).Code, "even a refused command came between")

	next.Index = s.Index
	require.Equal(t, fault.OK, apply(next).Code)
	require.EqualValues(t, 3, s.TableNamed("back").ID)
	require.Greater(t, s.Version, d.Seen)
	version := s.Version
	apply(&NameCluster{Name: "c"})
	require.Equal(t, version+1, s.Version)
	require.Equal(t, Followed, s.Judge(Position{Era: 5, Version: 1}))
}

// Without an era of its own, the new group would continue the last one of the lost group, and accept
// nodes that have seen more of that than it has.
func TestOnlyAnUnusedGroupWithAnEraTakesACatalog(t *testing.T) {
	c := &ReformMetas{Catalog: string(after(t, New(), NewEra()).Snapshot()), ReplicaID: 3, NodeID: 1, Address: "m"}
	refused(t, New(), c, fault.WrongState)
	refused(t, after(t, withNodes(t, 1), NewEra()), c, fault.WrongState)
	refused(t, after(t, New(), NewEra(), &RecordMeta{1, 1, "m"}), c, fault.WrongState)
	after(t, New(), NewEra(), c)
}

// Each new group counts its log from 1, but a node that sees a version for the second time would
// take it for what it already has.
func TestVersionsRiseThroughAnySeriesOfRecoveries(t *testing.T) {
	s, logIndex := after(t, New(), NewEra()), uint64(1)
	apply := func(c Command) {
		var r Result
		logIndex++
		s, r = s.Apply(logIndex, c)
		require.NoError(t, r.Err())
	}
	for i, step := range []string{"reform", "merge", "merge", "reform", "reform", "merge"} {
		d := s.Draft()
		d.Seen += 50
		image := string(d.State().Snapshot())
		if step == "reform" {
			s, logIndex = New(), 0
			apply(NewEra())
			apply(&ReformMetas{Catalog: image, ReplicaID: uint64(i + 1), NodeID: 1, Address: "m"})
		} else {
			apply(&ReplaceCatalog{Index: s.Index, Catalog: image})
		}
		recovered := s.VersionFor(1)
		require.Greater(t, recovered, d.Seen, "step %d", i)

		apply(&NameCluster{"c"})
		require.Equal(t, recovered+1, s.Version, "step %d", i)
	}
}
