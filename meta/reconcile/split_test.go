package reconcile

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
)

// Of the first shard of splitting: the slot at which it splits, and its end.
const atZero, endOfZero = 0x4000, 0x8000

// splitting is a table of two shards with three replicas each, told to split, and then what the test adds.
func splitting(t *testing.T, more ...catalog.Command) *catalog.State {
	t.Helper()
	return state(t, append([]catalog.Command{
		&catalog.CreateTable{Name: "t", Number: catalog.DrawNumber(), PartitionCount: 4, ReplicaCount: 3, NowUnixSec: 1, Placement: [][]int64{{1, 2, 3}, {2, 3, 1}}},
		&catalog.TableReady{TableID: 1}, &catalog.SplitShard{TableID: 1}, &catalog.SplitShard{TableID: 1, Shard: 1},
	}, more...)...)
}

// standing is a shard whose replicas are as given; the first leads.
func standing(s *catalog.State, index int32, replicas ...track.Replica) track.View {
	v := track.View{Term: 3, LeaderUp: true}
	for i, r := range s.Table(1).Shards[index].Replicas {
		one := track.Replica{Replica: r, Heard: true, NodeUp: true, State: arion.ReplicaState_SERVING}
		if i < len(replicas) {
			one.CaughtUp, one.EndSlot, one.SplitAttempt, one.BaseReady = replicas[i].CaughtUp, replicas[i].EndSlot, replicas[i].SplitAttempt, replicas[i].BaseReady
		}
		v.Replicas = append(v.Replicas, one)
	}
	if len(v.Replicas) > 0 {
		v.Leader = v.Replicas[0].Replica
	}
	return v
}

func planSplit(s *catalog.State, v View, waited time.Duration) []catalog.Command {
	var p Plan
	p.split(s, s.Tables(), v, Input{Waited: func(int32, int32, splitStage) time.Duration { return waited }})
	return p.Commands
}

func TestSplitPlan(t *testing.T) {
	well, away := track.Replica{CaughtUp: true}, track.Replica{}
	cut := func(end uint32, attempt int32, base bool) track.Replica {
		return track.Replica{CaughtUp: true, EndSlot: end, SplitAttempt: attempt, BaseReady: base}
	}
	done, bare, behind := cut(atZero, 1, true), cut(atZero, 1, false), cut(endOfZero, 0, false)
	cutZero := &catalog.CutShard{TableID: 1}
	spawn := func(replicas ...int64) catalog.Command {
		return &catalog.SpawnChild{TableID: 1, Attempt: 1, Replicas: replicas}
	}
	long := time.Hour
	for _, c := range []struct {
		name     string
		state    *catalog.State
		replicas []track.Replica // of shard 0
		waited   time.Duration
		want     []catalog.Command
	}{
		{"a whole parent is cut", splitting(t), []track.Replica{well, well, well}, 0, []catalog.Command{cutZero}},
		{"one that is not waits", splitting(t), []track.Replica{well, well, away}, 0, nil},
		{"but not for ever", splitting(t), []track.Replica{well, well, away}, long, []catalog.Command{cutZero}},
		{"without a majority it does", splitting(t), []track.Replica{well, away, away}, long, nil},
		{"one that is called off does not", splitting(t, &catalog.CancelSplit{TableID: 1}), []track.Replica{well, well, well}, long, nil},
		{"all bases", splitting(t, cutZero), []track.Replica{done, done, done}, 0, []catalog.Command{spawn(1, 2, 3)}},
		{"the leader has not applied it", splitting(t, cutZero), []track.Replica{behind, done, done}, long, nil},
		{"the last base is waited for", splitting(t, cutZero), []track.Replica{done, done, behind}, 0, nil},
		{"but not for long", splitting(t, cutZero), []track.Replica{done, done, behind}, baseWait, []catalog.Command{spawn(1, 2)}},
		{"the leader needs no base", splitting(t, cutZero), []track.Replica{bare, done, done}, baseWait, []catalog.Command{spawn(2, 3)}},
		{"too few bases", splitting(t, cutZero), []track.Replica{done, bare, bare}, baseWait, nil},
		{"are made again", splitting(t, cutZero), []track.Replica{done, bare, bare}, retryWait, []catalog.Command{&catalog.RetryCut{TableID: 1, Attempt: 1}}},
		{"an earlier attempt does not count", splitting(t, cutZero, &catalog.RetryCut{TableID: 1, Attempt: 1}), []track.Replica{done, done, done}, long, nil},
		{"the child has no leader", splitting(t, cutZero, spawn(1, 2, 3)), []track.Replica{done, done, done}, long, nil},
	} {
		v := &fakeView{up: map[int32]track.View{0: standing(c.state, 0, c.replicas...), 1: {}, 2: {}}}
		require.Equal(t, c.want, planSplit(c.state, v, c.waited), c.name)
	}

	s := splitting(t, cutZero, spawn(1, 2, 3))
	v := &fakeView{up: map[int32]track.View{0: standing(s, 0, done, done, done), 2: standing(s, 2)}}
	require.Equal(t, []catalog.Command{&catalog.ChildReady{TableID: 1}}, planSplit(s, v, 0))
}

// TestSplitLimit: of many parents some at a time.
func TestSplitLimit(t *testing.T) {
	placement := make([][]int64, 16)
	for i := range placement {
		placement[i] = []int64{1, 2, 3}
	}
	s := state(t, &catalog.CreateTable{Name: "t", Number: catalog.DrawNumber(), PartitionCount: 32, ReplicaCount: 3, NowUnixSec: 1, Placement: placement},
		&catalog.TableReady{TableID: 1})
	for i := range int32(16) {
		s, _ = s.Apply(s.Index+1, &catalog.SplitShard{TableID: 1, Shard: i})
	}
	s, _ = s.Apply(s.Index+1, &catalog.CutShard{TableID: 1, Shard: 7})
	v := &fakeView{up: map[int32]track.View{}}
	for i := range int32(16) {
		v.up[i] = standing(s, i, track.Replica{CaughtUp: true}, track.Replica{CaughtUp: true}, track.Replica{CaughtUp: true})
	}
	require.Len(t, planSplit(s, v, 0), maxCuts-1)
	var p Plan
	p.split(s, s.Tables(), v, Input{Young: true})
	require.Empty(t, p.Commands, "a young leader decides nothing")
}

// TestSplitAssignments: what nodes are told at each stage.
func TestSplitAssignments(t *testing.T) {
	of := func(s *catalog.State, node int64, index int32) *arion.ReplicaAssignment {
		_, all, _ := Desired(s, node)
		for _, a := range all {
			if a.Shard == index {
				return a
			}
		}
		return nil
	}
	order := func(a *arion.ReplicaAssignment) []int32 {
		return []int32{a.FirstSlot, a.EndSlot, a.MadeEnd, a.SplitAt, a.SplitAttempt, a.KeepBelow}
	}
	s := splitting(t)
	a := of(s, 1, 0)
	require.Equal(t, []int32{0, endOfZero, endOfZero, 0, 0, endOfZero}, order(a))
	require.Nil(t, a.Base)
	require.Nil(t, of(s, 1, 2), "nobody has the child yet")

	s = splitting(t, &catalog.CutShard{TableID: 1}, &catalog.RetryCut{TableID: 1, Attempt: 1})
	require.Equal(t, []int32{0, endOfZero, endOfZero, atZero, 2, endOfZero}, order(of(s, 1, 0)), "the other half is nowhere else")
	require.Zero(t, of(s, 1, 1).SplitAt)

	commands := []catalog.Command{&catalog.CutShard{TableID: 1}, &catalog.SpawnChild{TableID: 1, Attempt: 1, Replicas: []int64{1, 2}}}
	s = splitting(t, commands...)
	require.Equal(t, []int32{0, atZero, endOfZero, atZero, 1, endOfZero}, order(of(s, 1, 0)), "nor before the child has a leader")
	child := of(s, 2, 2)
	require.Equal(t, &arion.SplitBase{Attempt: 1, ParentReplicaID: 2, ParentGroup: s.Shard(1, 0).Group}, child.Base)
	require.False(t, child.Join)
	require.Equal(t, []int32{atZero, endOfZero, endOfZero, 0, 0, endOfZero}, order(child))

	s = splitting(t, append(commands, &catalog.ChildReady{TableID: 1})...)
	require.Equal(t, []int32{0, atZero, endOfZero, atZero, 1, atZero}, order(of(s, 1, 0)))

	s, _ = s.Apply(s.Index+1, &catalog.AddReplica{TableID: 1, Shard: 2, NodeID: 3})
	a = of(s, 3, 2)
	require.True(t, a.Join)
	require.NotNil(t, a.Base, "a replica that joins must know that the log is not all")
}

// A part of the records is out of service between cut and child.
func TestFreezeBeginsNoSplitButEndsThoseUnderWay(t *testing.T) {
	s := splitting(t, &catalog.CutShard{TableID: 1}, &catalog.SetLevel{Level: catalog.LevelFreezed})
	done := track.Replica{CaughtUp: true, EndSlot: atZero, SplitAttempt: 1, BaseReady: true}
	parent := standing(s, 0, done, done, done)
	parent.Leader = parent.Replicas[2].Replica
	v := &fakeView{up: map[int32]track.View{0: parent, 1: standing(s, 1, done, done, done)}}
	require.Equal(t, []catalog.Command{&catalog.SpawnChild{TableID: 1, Attempt: 1, Replicas: []int64{3, 1, 2}}}, planSplit(s, v, 0), "the leader comes first")

	parent.Replicas[0].NodeUp, parent.Replicas[1].State = false, arion.ReplicaState_FAILED
	require.Empty(t, planSplit(s, v, baseWait), "their bases could not elect a leader")
}

// A child that began from the backup would lack all writes since the restore.
func TestChildOfARestoredShardBeginsFromItsParent(t *testing.T) {
	s := splitting(t, &catalog.UpdateEnvs{Name: "t", Op: catalog.EnvSet, Keys: []string{setting.RestoredFrom}, Values: []string{"x"}},
		&catalog.CutShard{TableID: 1}, &catalog.SpawnChild{TableID: 1, Attempt: 1, Replicas: []int64{1, 2}})
	_, all, _ := Desired(s, 1)
	require.Equal(t, []bool{true, true, false}, []bool{all[0].Restored, all[1].Restored, all[2].Restored})
}
