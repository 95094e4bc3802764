package rebuild

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/reconcile"
	"github.com/arionkv/arion/test/skip"
)

// stages are changes of a catalog, one after the other, none of which may be lost whatever copy there is.
var stages = []struct {
	name string
	do   func(w *world)
}{
	{"created", func(w *world) { w.create("a", 2, 1, 2, 3) }},
	{"another", func(w *world) { w.create("b", 2, 2, 3, 4) }},
	{"set", func(w *world) {
		w.do(&catalog.UpdateEnvs{Name: "a", Op: catalog.EnvSet, Keys: []string{"k"}, Values: []string{"v"}})
	}},
	{"renamed", func(w *world) { w.do(&catalog.RenameTable{OldName: "a", NewName: "c"}) }},
	{"its name taken", func(w *world) { w.create("a", 1, 1, 2, 4) }},
	{"dropped", func(w *world) { w.do(&catalog.DropTable{Name: "b", NowUnixSec: 5}) }},
	{"its name taken as well", func(w *world) { w.create("b", 1, 1, 3, 4) }},
	{"recalled", func(w *world) {
		w.do(&catalog.RecallTable{TableID: 2, NewName: "d"})
		w.do(&catalog.TableReady{TableID: 2})
	}},
	{"replica added", func(w *world) {
		w.do(&catalog.AddReplica{TableID: 1, Shard: 0, NodeID: 4, Replaces: 1, Why: catalog.ForDrain})
	}},
	{"and votes", func(w *world) { w.do(&catalog.PromoteReplica{TableID: 1, Shard: 0, ReplicaID: 4}) }},
	{"another one gone", func(w *world) {
		w.do(&catalog.RetireReplica{TableID: 1, Shard: 0, ReplicaID: 1})
		w.do(&catalog.RemoveReplica{TableID: 1, Shard: 0, ReplicaID: 1})
	}},
	{"formed anew", func(w *world) {
		w.do(&catalog.ReformShard{TableID: 1, Shard: 1, ReplicaID: 2, Term: 9, Number: catalog.DrawNumber()})
	}},
	{"more partitions", func(w *world) { w.do(&catalog.DoublePartitions{Name: "c", Count: 16}) }},
	{"a split is wanted", func(w *world) { w.do(&catalog.SplitShard{TableID: 1, Shard: 0}) }},
	{"cut", func(w *world) { w.do(&catalog.CutShard{TableID: 1, Shard: 0}) }},
	{"once more", func(w *world) { w.do(&catalog.RetryCut{TableID: 1, Shard: 0, Attempt: 1}) }},
	{"child", func(w *world) {
		w.do(&catalog.SpawnChild{TableID: 1, Shard: 0, Attempt: 2, Replicas: []int64{2, 3, 4}})
	}},
	{"child ready", func(w *world) { w.do(&catalog.ChildReady{TableID: 1, Shard: 0}) }},
	{"the other cut", func(w *world) {
		w.do(&catalog.SplitShard{TableID: 1, Shard: 1})
		w.do(&catalog.CutShard{TableID: 1, Shard: 1})
	}},
	{"the other child", func(w *world) {
		w.do(&catalog.SpawnChild{TableID: 1, Shard: 1, Attempt: 1, Replicas: []int64{4}})
	}},
	{"done", func(w *world) { w.do(&catalog.ChildReady{TableID: 1, Shard: 1}) }},
}

// formedAnew is the stage after which a shard lies on server 2 alone.
const formedAnew = 11

// TestNothingIsForgotten: whatever happened between the last copy of the catalog and the loss of the metas, the servers know it.
// Without any copy they do, too.
func TestNothingIsForgotten(t *testing.T) {
	for copied := -1; copied < len(stages); copied++ {
		w := newWorld(t, 4)
		var kept *catalog.State
		for i, stage := range stages {
			stage.do(w)
			if i == copied {
				kept = w.s
			}
			if i < copied {
				continue
			}
			r := rebuild(w.all(kept))
			require.Equal(t, describe(w.s), describe(r.State), "copy of stage %d, lost after %q", copied, stage.name)
			require.Empty(t, r.Notes, stage.name)
			checkIDs(t, w.s, r.State)
		}
	}
}

// TestLateServers: the same when some servers were not there and are merged into the catalog in use, one by one.
func TestLateServers(t *testing.T) {
	skip.IfShort(t)
	for _, missing := range [][]int64{{1}, {2}, {3}, {4}, {1, 2}, {2, 1}, {2, 3}, {3, 4}, {4, 2}, {1, 2, 3}, {4, 3, 2}} {
		for copied := -1; copied < len(stages); copied += 2 {
			w := newWorld(t, 4)
			var kept *catalog.State
			for i, stage := range stages {
				stage.do(w)
				if i == copied {
					kept = w.s
				}
				if i >= copied {
					w.lateServers(kept, missing, fmt.Sprintf("copy of stage %d, lost after %q, without servers %v", copied, stage.name, missing))
				}
			}
		}
	}
}

// TestOldAnswer: a server that was down when the last things happened tells what it knew then, and what lies on its disk.
func TestOldAnswer(t *testing.T) {
	skip.IfShort(t)
	for stopped := int64(1); stopped <= 4; stopped++ {
		for since := range stages {
			w := newWorld(t, 4)
			var kept *catalog.State
			var old *arion.HoldingsResponse
			for i, stage := range stages {
				stage.do(w)
				if i == since {
					kept, old = w.s, w.holds(stopped, nil)
				}
				if i < since {
					continue
				}
				for _, c := range []*catalog.State{nil, kept} {
					from := w.all(c)
					from[stopped-1] = old
					what := fmt.Sprintf("lost after %q, server %d stopped after stage %d", stage.name, stopped, since)
					r := rebuild(from)
					w.checkHeld(r.State, slices.Delete(slices.Clone(from), int(stopped)-1, int(stopped)), what)
					if stopped != 2 || i < formedAnew { // it alone would know
						require.Equal(t, describe(w.s), describe(r.State), what)
					}
				}
			}
		}
	}
}

func (w *world) lateServers(kept *catalog.State, missing []int64, what string) {
	from := slices.DeleteFunc(w.all(kept), func(h *arion.HoldingsResponse) bool { return slices.Contains(missing, h.Node.NodeID) })
	s := reformed(w.T, rebuild(from).State)
	w.checkHeld(s, from, what)
	for _, id := range missing {
		late := w.holds(id, kept)
		if s.JudgeNode(id, placeOf(late)) != catalog.Followed {
			s = Merge(s, []*arion.HoldingsResponse{late}, Options{}).State
		}
		from = append(from, late)
		w.checkHeld(s, from, what)
	}
	require.Equal(w, describe(w.s), describe(s), what)
}

// checkHeld: no server is told to begin a replica that it has given up, or never had. It would speak in its group without a memory.
func (w *world) checkHeld(s *catalog.State, from []*arion.HoldingsResponse, what string) {
	for _, h := range from {
		_, wanted, _ := reconcile.Desired(s, h.Node.NodeID)
		for _, a := range wanted {
			require.True(w, slices.ContainsFunc(h.Held, func(r *arion.HeldReplica) bool { return r.Group == a.Group && r.ReplicaID == a.ReplicaID }),
				"%s: server %d is to hold replica %d of %d.%d", what, h.Node.NodeID, a.ReplicaID, a.TableID, a.Shard)
		}
	}
}

// checkIDs: what is made from now on has no id that was given out before.
func checkIDs(t *testing.T, old, s *catalog.State) {
	require.GreaterOrEqual(t, s.Settings.NextTableID, old.Settings.NextTableID)
	for _, table := range old.Tables() {
		for i, p := range table.Shards {
			require.GreaterOrEqual(t, s.Table(table.ID).Shards[i].NextReplicaID, p.NextReplicaID)
		}
	}
	require.GreaterOrEqual(t, s.Index, old.Version)
}

// TestServersAreObeyed: after the new group of metas has begun, each server that was reached is believed to know no more than the
// catalog. One that was not reached is, if the copy is as new as it, and not, if it may know more.
func TestServersAreObeyed(t *testing.T) {
	w := newWorld(t, 3)
	w.create("a", 1, 1, 2, 3)
	kept, before := w.s, w.holds(3, nil)
	w.create("b", 1, 1, 2, 3)
	after := w.holds(3, nil)

	r := rebuild([]*arion.HoldingsResponse{w.holds(1, kept), w.holds(2, nil)})
	s := reformed(t, r.State)
	for _, c := range []struct {
		h    *arion.HoldingsResponse
		want catalog.Standing
	}{{w.holds(1, nil), catalog.Followed}, {w.holds(2, nil), catalog.Followed}, {before, catalog.Followed}, {after, catalog.Ahead}} {
		require.Equal(t, c.want, s.JudgeNode(c.h.Node.NodeID, placeOf(c.h)))
	}
	require.Contains(t, kinds(r.Notes), MissingServer)
	require.True(t, s.Node(3).Missing)
	require.False(t, s.Node(2).Missing)

	late := Merge(s, []*arion.HoldingsResponse{after}, Options{})
	require.Equal(t, catalog.Followed, late.State.JudgeNode(3, placeOf(after)))
	require.False(t, late.State.Node(3).Missing)
	require.Equal(t, describe(s), describe(late.State))
	require.Empty(t, late.Notes)
}

// reformed is the catalog that a new group of metas begins with.
func reformed(t *testing.T, s *catalog.State) *catalog.State {
	w := &world{T: t, s: catalog.New()}
	w.do(&catalog.BeginEra{Number: catalog.DrawNumber(), ClusterID: 99})
	w.do(&catalog.ReformMetas{Catalog: string(s.Snapshot()), ReplicaID: 9, NodeID: 77, Address: "10.0.0.9:34601"})
	return w.s
}

// TestLateServer: tables that only a missing server knew come back with it, beside those that were made meanwhile.
func TestLateServer(t *testing.T) {
	w := newWorld(t, 3)
	w.create("a", 1, 1, 2, 3)
	kept := w.s
	lost := w.create("lost", 2, 3)
	taken := w.create("taken", 1, 3)
	late := w.holds(3, nil)

	r := rebuild([]*arion.HoldingsResponse{w.holds(1, kept), w.holds(2, kept)})
	require.Nil(t, r.State.TableNamed("lost"))
	now := &world{T: t, s: reformed(t, r.State), index: 10}
	fresh := now.create("taken", 1, 1, 2)
	require.Greater(t, fresh, taken, "no id twice")

	r = Merge(now.s, []*arion.HoldingsResponse{late}, Options{})
	require.Equal(t, w.s.Table(lost).Shards[1].Group, r.State.TableNamed("lost").Shards[1].Group)
	require.Equal(t, fresh, r.State.TableNamed("taken").ID, "the one in use keeps its name")
	require.Equal(t, "taken-3", r.State.Table(taken).Name)
	require.Equal(t, []Kind{SameName}, kinds(r.Notes))
	require.Equal(t, describe(r.State), describe(Merge(r.State, []*arion.HoldingsResponse{late}, Options{}).State), "twice does no harm")
}

// TestPurged: what was given up for good stays so, also if a server still knows it.
func TestPurged(t *testing.T) {
	w := newWorld(t, 1)
	id := w.create("a", 1, 1)
	w.do(&catalog.DropTable{Name: "a", NowUnixSec: 5, ReserveSec: 1})
	old := w.holds(1, nil)
	w.do(&catalog.BeginEra{Number: catalog.DrawNumber(), ClusterID: 7})
	w.do(&catalog.PurgeTables{NowUnixSec: 100, Passed: []catalog.Passed{{TableID: id, Sec: 95}}})
	fresh := w.holds(1, w.s)
	fresh.Obeyed.Era, fresh.Tables, fresh.Replicas, fresh.Held = 5, old.Tables, old.Replicas, old.Held
	r := rebuild([]*arion.HoldingsResponse{fresh})
	require.Nil(t, r.State.Table(id))
	require.Greater(t, r.State.Settings.NextTableID, id)
	require.Empty(t, r.Notes)
}

// TestMembersComeFromRaft: not from who has a directory, nor from what the catalog last wanted.
func TestMembersComeFromRaft(t *testing.T) {
	w := newWorld(t, 4)
	w.create("a", 1, 1, 2, 3)
	from := w.all(w.s)
	changed := *from[0].Held[0] // replica 3 was replaced by 4, which no catalog has heard of
	changed.ConfigIndex++
	changed.Members = []*arion.ReplicaMember{{ReplicaID: 1, NodeID: 1, Voting: true}, {ReplicaID: 2, NodeID: 2, Voting: true}, {ReplicaID: 4, NodeID: 4, Voting: true}}
	changed.Removed = []int64{3}
	from[0].Held[0] = &changed
	from[3].Held = []*arion.HeldReplica{{TableID: 1, TableNumber: changed.TableNumber, Group: changed.Group, ReplicaID: 4, Sound: true}}
	r := rebuild(from)
	p := r.State.Shard(1, 0)
	require.Equal(t, []string{"1@1 voting=true", "2@2 voting=true", "4@4 voting=true"}, members(p.Replicas))
	require.True(t, p.HasRemoved(3))
	require.Greater(t, p.NextReplicaID, int64(4))

	from[3].Held = nil // a member that its server does not have: it must not begin anew
	r = rebuild(from)
	require.Equal(t, []string{"1@1 voting=true", "2@2 voting=true"}, members(r.State.Shard(1, 0).Replicas))
}

func TestNotes(t *testing.T) {
	w := newWorld(t, 3)
	w.create("a", 2, 1, 2, 3)
	w.create("alone", 1, 3)
	one, two := w.holds(1, w.s), w.holds(2, nil)

	r := rebuild([]*arion.HoldingsResponse{one, two})
	require.Equal(t, []Kind{MissingServer, NoMajority}, kinds(r.Notes))
	require.Contains(t, r.Notes[0].Text, address(3))
	require.Contains(t, r.Notes[1].Text, "`shard recover alone`", "as the shell spells it")

	two.Held[0].Sound = false
	r = rebuild([]*arion.HoldingsResponse{one, two})
	require.Equal(t, []Kind{MissingServer, NoMajority, NoMajority}, kinds(r.Notes))
	require.Contains(t, r.Notes[1].Text, "0 (1 of 3)")

	foreign := w.holds(3, nil)
	foreign.Obeyed.ClusterID = 8
	damaged := w.holds(2, nil)
	damaged.Catalog = []byte{1, 2}
	r = rebuild([]*arion.HoldingsResponse{one, damaged, foreign})
	require.Equal(t, []Kind{Unreadable, Foreign, MissingServer, NoMajority}, kinds(r.Notes))

	one.Catalog, one.Tables = nil, one.Tables[:0]
	r = rebuild([]*arion.HoldingsResponse{one})
	require.Equal(t, []Kind{Unnamed}, kinds(r.Notes))
}

// TestSameID: a table of a catalog that was put back from an old copy, and one that it had forgotten.
func TestSameID(t *testing.T) {
	w := newWorld(t, 2)
	old := *w
	id := w.create("one", 1, 1)
	old.do(&catalog.BeginEra{Number: catalog.DrawNumber(), ClusterID: 7})
	require.Equal(t, id, old.create("other", 1, 2))
	r := rebuild([]*arion.HoldingsResponse{w.holds(1, nil), old.holds(2, nil)})
	require.Equal(t, []Kind{SameID}, kinds(r.Notes))
}

// TestUnfinishedCreation: it would be given up if it took too long, with data that may be in it.
func TestUnfinishedCreation(t *testing.T) {
	w := newWorld(t, 1)
	w.do(&catalog.CreateTable{Name: "a", Number: catalog.DrawNumber(), PartitionCount: 1, ReplicaCount: 1, Placement: [][]int64{{1}}})
	r := rebuild(w.all(w.s))
	require.Equal(t, catalog.StatusAvailable, r.State.Table(1).Status)
}

// A replica from an older copy of a directory has forgotten votes and writes. The loss of the metas
// must not let it speak again, nor stop a shard once more at an entry that it was told to skip.
func TestOrdersAboutDamageSurvive(t *testing.T) {
	w := newWorld(t, 3)
	w.create("t", 1, 1, 2, 3)
	before := w.s
	w.do(&catalog.RegisterNode{Node: *w.s.Node(2), Outdated: true})
	w.do(&catalog.SkipEntry{TableID: 1, Index: 12})
	for _, kept := range []*catalog.State{nil, before} {
		p := rebuild(w.all(kept)).State.Shard(1, 0)
		require.Equal(t, w.s.Shard(1, 0).Replicas, p.Replicas)
		require.Equal(t, []int64{12}, p.Skip)
	}
}

func TestRebuildDoesNotEndTheRepairDelay(t *testing.T) {
	w := newWorld(t, 3)
	w.create("t", 1, 1, 2, 3)
	w.do(&catalog.NoteAway{NodeID: 2, UnixSec: 5})
	w.do(&catalog.RegisterNode{Node: catalog.Node{ID: 9, RPCAddress: address(3), RegisteredUnixSec: 990}})
	s := rebuild([]*arion.HoldingsResponse{w.holds(1, w.s), w.holds(9, nil)}).State
	require.Zero(t, s.Node(2).AwaySinceUnixSec, "its delay begins anew")
	require.NotNil(t, reconcile.Predecessor(s, s.Node(9), reconcile.DefaultKnobs(time.Minute), 1000), "the disk of node 3 may only be unmounted")
}

func TestLateServerDoesNotReplaceAGroupThatHasALeader(t *testing.T) {
	w := newWorld(t, 3)
	w.create("t", 1, 1, 2, 3)
	before := w.s
	w.do(&catalog.ReformShard{TableID: 1, ReplicaID: 3, Number: catalog.DrawNumber()})
	for led, want := range map[bool]*catalog.State{true: before, false: w.s} {
		r := Merge(before, w.all(nil)[2:], Options{Led: func(*catalog.Table, int32) bool { return led }})
		require.Equal(t, describe(want), describe(r.State))
		require.Equal(t, led, slices.Contains(kinds(r.Notes), FormerGroup))
	}
}

func TestDroppedTableComesBackWithItsWholeTime(t *testing.T) {
	w := newWorld(t, 1)
	w.create("t", 1, 1)
	w.do(&catalog.DropTable{Name: "t", NowUnixSec: 5, ReserveSec: 1})
	require.EqualValues(t, 7*86400, rebuild(w.all(nil)).State.Table(1).LeftSec)
}

func TestNodeKeepsItsMarksAndGetsItsLatestAddress(t *testing.T) {
	w := newWorld(t, 2)
	w.do(&catalog.RegisterNode{Node: catalog.Node{ID: 2, Boot: 2, RPCAddress: "old:1", Cert: "two"}})
	w.do(&catalog.SetNodeState{NodeID: 2, State: catalog.NodeDraining})
	from := w.all(w.s)
	from[1].Node.Boot, from[1].Node.RPCAddress = 3, "new:1"
	n := rebuild(from).State.Node(2)
	require.Equal(t, []any{"new:1", "two", catalog.NodeDraining}, []any{n.RPCAddress, n.Cert, n.State})
}

func TestMergeBringsNoForgottenNodeBack(t *testing.T) {
	w := newWorld(t, 2)
	from := w.all(nil)[:1]
	w.do(&catalog.ForgetNode{NodeID: 2})
	require.Nil(t, Merge(w.s, from, Options{}).State.Node(2))
}

// Once a rebuilt shard has had a leader, raft has told the metas all about it.
func TestLateServerIsNotAskedAboutAShardThatHasHadALeaderSince(t *testing.T) {
	w := newWorld(t, 3)
	w.create("t", 1, 1, 2, 3)
	now := &world{T: t, s: reformed(t, rebuild(w.all(nil)[:2]).State), index: 10}
	w.do(&catalog.ReformShard{TableID: 1, ReplicaID: 3, Number: catalog.DrawNumber()})
	late := w.all(nil)[2:]
	now.do(&catalog.RenameTable{OldName: "t", NewName: "u"})
	require.Equal(t, w.s.Shard(1, 0).Group, Merge(now.s, late, Options{}).State.Shard(1, 0).Group)
	now.do(&catalog.ConfirmLeaders{Events: []catalog.LeaderEvent{{TableID: 1, Term: 2, ReplicaID: 1}}})
	require.Equal(t, describe(now.s), describe(Merge(now.s, late, Options{}).State))
}

func TestMergeDoesNotShortenTheReserveOfADroppedTable(t *testing.T) {
	w := newWorld(t, 2)
	w.create("t", 1, 1)
	w.do(&catalog.DropTable{Name: "t", ReserveSec: 30 * 86400})
	kept := w.s
	w.do(&catalog.AddReplica{TableID: 1, NodeID: 2})
	require.EqualValues(t, 30*86400, rebuild(w.all(kept)).State.Table(1).LeftSec)
}

// An operator who keeps dropped tables for a month must not lose one a week after a recovery.
func TestADropKnownOnlyToReplicasGetsTheConfiguredReserve(t *testing.T) {
	w := newWorld(t, 2)
	w.create("t", 1, 1)
	before := w.s
	w.do(&catalog.DropTable{Name: "t", ReserveSec: 1})
	for configured, want := range map[int64]int64{30 * 86400: 30 * 86400, 60: catalog.DefaultReserve} {
		merged := Merge(before, w.all(nil), Options{Lost: true, ReserveSec: configured})
		require.EqualValues(t, want, merged.State.Table(1).LeftSec)
	}
}
