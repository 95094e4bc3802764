package events

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

func TestTimeline(t *testing.T) {
	node := func(id int64, addr, version string) catalog.Command {
		return &catalog.RegisterNode{Node: catalog.Node{ID: id, RPCAddress: addr, Version: version}}
	}
	set := func(name, value string) catalog.Command {
		return &catalog.UpdateEnvs{Name: "users", Op: catalog.EnvSet, Keys: []string{name}, Values: []string{value}}
	}
	leads := func(term, replica int64) catalog.Command {
		return &catalog.ConfirmLeaders{Events: []catalog.LeaderEvent{{TableID: 1, Term: term, ReplicaID: replica}}}
	}
	s := catalog.New()
	for _, step := range []struct {
		command catalog.Command
		want    string
	}{
		{node(1, "a", "1"), "a joined with version 1"},
		{node(1, "a", "2"), "a restarted with version 2 (was 1)"},
		{node(2, "b", "2"), "b joined with version 2"},
		{&catalog.CreateTable{Name: "users", Number: catalog.DrawNumber(), PartitionCount: 1, ReplicaCount: 1, Placement: [][]int64{{1}}}, "users created with replica count 1"},
		{&catalog.TableReady{TableID: 1}, ""},
		{leads(1, 1), ""},
		{set("default_ttl", "60"), "users default_ttl set to 60 (was not set)"},
		{set("default_ttl", "60"), ""},
		{&catalog.UpdateEnvs{Name: "users", Op: catalog.EnvClear}, "users default_ttl removed (was 60)"},
		{set("records.indexes", `[{"name":"x","paths":["a","b"]}]`), "users index x created (a, b)"},
		{&catalog.UpdateEnvs{Name: "users", Op: catalog.EnvClear}, "users index x dropped (a, b)"},
		{
			set("records.indexes", `[{"name":"y","paths":["a"],"sort_key_prefix":"o#"}]`),
			`users index y created (a; prefix "o#")`,
		},
		{&catalog.UpdateEnvs{Name: "users", Op: catalog.EnvClear}, `users index y dropped (a; prefix "o#")`},
		{set("to", "s3://key:secret@bucket"), "users to set to [hidden] (was not set)"},
		{set("long", strings.Repeat("€", 99)), "users long set to " + strings.Repeat("€", 33) + "… (was not set)"},
		{&catalog.NoteAway{NodeID: 1, UnixSec: 700}, "a stopped answering"},
		{&catalog.AddReplica{TableID: 1, NodeID: 2, Replaces: 1, Why: catalog.ForRepair}, "users shard users.0: copying a replica to b (repair: a has been down for 5m0s)"},
		{&catalog.PromoteReplica{TableID: 1, ReplicaID: 2}, "users shard users.0: the replica on b has caught up"},
		{leads(2, 2), "b took over from a as leader of users.0"},
		{&catalog.RemoveReplica{TableID: 1, ReplicaID: 1}, "users shard users.0: removed the replica on a"},
		{&catalog.NoteAway{NodeID: 1}, "a is back after 5m0s"},
		{&catalog.SetOption{Name: "replica_repair_delay", Value: int64(time.Minute)}, "cluster replica_repair_delay set to 1m0s"},
		{&catalog.ChangeAccess{Change: acl.Change{Do: acl.DoGrant, User: "bob", Role: "reader", Tables: "*"}}, "cluster access rules changed: grant"},
		{&catalog.DropTable{Name: "other", SuccessIfNotExist: true}, ""},
		{&catalog.DropTable{Name: "users"}, "users dropped"},
	} {
		next, r := s.Apply(s.Index+1, Attach(WithActor(t.Context(), "ada"), s, step.command, time.Unix(1000, 0)))
		require.Equal(t, fault.OK, r.Code, r.Hint)
		got := ""
		for _, e := range next.Events()[len(s.Events()):] {
			got += e.Subject + " " + e.Text
			require.Equal(t, "ada", e.By)
		}
		require.Equal(t, step.want, got)
		s = next

		require.NotPanics(t, func() {
			Attach(t.Context(), catalog.New(), step.command, time.Time{})
			Attach(t.Context(), s, reflect.New(reflect.TypeOf(step.command).Elem()).Interface().(catalog.Command), time.Time{})
		}, "a command may name what is not there")
	}
}

func stateAfter(t *testing.T, commands ...catalog.Command) *catalog.State {
	s := catalog.New()
	for id := range int64(3) {
		s, _ = s.Apply(s.Index+1, &catalog.RegisterNode{Node: catalog.Node{ID: id + 1, RPCAddress: string(rune('a' + id))}})
	}
	create := &catalog.CreateTable{Name: "t", Number: catalog.DrawNumber(), PartitionCount: 128, ReplicaCount: 2, Placement: slices.Repeat([][]int64{{1, 2}}, 128)}
	for _, c := range append([]catalog.Command{create, &catalog.TableReady{TableID: 1}}, commands...) {
		var r catalog.Result
		s, r = s.Apply(s.Index+1, c)
		require.Equal(t, fault.OK, r.Code, r.Hint)
	}
	return s
}

func eventsOf(t *testing.T, s *catalog.State, c catalog.Command) []catalog.Event {
	next, r := s.Apply(s.Index+1, Attach(t.Context(), s, c, time.Unix(1000, 0)))
	require.Equal(t, fault.OK, r.Code, r.Hint)
	return next.Events()
}

func TestWhyAReplicaIsCopied(t *testing.T) {
	s := stateAfter(t, &catalog.RegisterNode{Node: catalog.Node{ID: 9, RPCAddress: "b"}})
	for want, c := range map[string]catalog.AddReplica{
		"the shard has too few":           {Why: catalog.ForRepair},
		"on a is lost or damaged":         {Why: catalog.ForRepair, Replaces: 1},
		"b came back without its disk":    {Why: catalog.ForRepair, Replaces: 2},
		"drain: moving the replica off a": {Why: catalog.ForDrain, Replaces: 1},
		"(operator)":                      {Why: catalog.ForOperator},
	} {
		c.TableID, c.NodeID = 1, 3
		require.Contains(t, eventsOf(t, s, &c)[0].Text, want)
	}
}

func TestFailoverOfManyShardsIsOneShortEvent(t *testing.T) {
	all := func(term, replica int64) *catalog.ConfirmLeaders {
		c := new(catalog.ConfirmLeaders)
		for shard := range int32(128) {
			c.Events = append(c.Events, catalog.LeaderEvent{TableID: 1, Shard: shard, Term: term, ReplicaID: replica})
		}
		return c
	}
	s := stateAfter(t, all(5, 1))
	require.Empty(t, eventsOf(t, s, all(4, 2)), "an old term")
	require.Empty(t, eventsOf(t, s, all(6, 1)), "the same leader")
	list := eventsOf(t, s, all(6, 2))
	require.Len(t, list, 1)
	require.LessOrEqual(t, len(list[0].Text), maxText+len("…"))
}

func TestWhatMayLoseDataIsAWarning(t *testing.T) {
	s := stateAfter(t)
	for c, warns := range map[catalog.Command]bool{
		&catalog.ReformShard{TableID: 1, ReplicaID: 1, Number: catalog.DrawNumber()}: true,
		&catalog.SkipEntry{TableID: 1, Index: 7}:                                     true,
		&catalog.RegisterNode{Node: *s.Node(1), Outdated: true}:                      true,
		&catalog.ReplaceCatalog{Index: s.Index, Catalog: string(s.Snapshot())}:       true,
		&catalog.RegisterNode{Node: *s.Node(1)}:                                      false,
		&catalog.ForgetNode{NodeID: 3}:                                               false,
		&catalog.DoublePartitions{Name: "t", Count: 256}:                             false,
	} {
		list := eventsOf(t, s, c)
		require.Len(t, list, 1, "%T", c)
		require.Equal(t, warns, list[0].Warning, "%T", c)
	}
}

func TestWhyAShardSplits(t *testing.T) {
	s := stateAfter(t, &catalog.DoublePartitions{Name: "t", Count: 256})
	require.Contains(t, eventsOf(t, s, &catalog.SplitShard{TableID: 1})[0].Text, "(operator)")
	require.Contains(t, eventsOf(t, s, &catalog.SplitShard{TableID: 1, Why: "too large"})[0].Text, "(too large)")
}

func TestOrdersOfOperatorsAreInTheTimeline(t *testing.T) {
	s := stateAfter(t, &catalog.RecordMeta{ReplicaID: 1, NodeID: 11, Address: "m1"}, &catalog.RecordMeta{ReplicaID: 2, NodeID: 12, Address: "m2"})
	for want, c := range map[string]catalog.Command{
		"node b .*draining":                    &catalog.SetNodeState{NodeID: 2, State: catalog.NodeDraining},
		"node m3 .*added":                      &catalog.AddMeta{Address: "m3"},
		"node m2 .*leaving":                    &catalog.SetMeta{ReplicaID: 2, State: catalog.MetaLeaving},
		"table u .*from t":                     &catalog.RenameTable{OldName: "t", NewName: "u"},
		"table t .*to 3":                       &catalog.SetReplicaCount{Name: "t", Count: 3},
		"setting cluster .*lively .was steady": &catalog.SetLevel{Level: catalog.LevelLively},
		"setting cluster copies .*default":     &catalog.SetOption{Name: "copies", Value: -1},
		"setting cluster shard_size .*to 2$":   &catalog.SetOption{Name: "shard_size", Value: 2 << 30},
	} {
		list := eventsOf(t, s, c)
		require.Len(t, list, 1, want)
		require.Regexp(t, want, list[0].Kind+" "+list[0].Subject+" "+list[0].Text)
	}
}

func TestRoutineIsNotInTheTimeline(t *testing.T) {
	s := stateAfter(t, &catalog.NoteAway{NodeID: 1, UnixSec: 5})
	progress := &catalog.ChangePlan{Name: "p", Now: "x"}
	for _, c := range []catalog.Command{
		progress, &catalog.NoteAway{NodeID: 1, UnixSec: 7},
		&catalog.CreateTable{Name: "t", PartitionCount: 128, ReplicaCount: 2, SuccessIfExist: true},
	} {
		require.Empty(t, eventsOf(t, s, c), "%T", c)
	}
	require.IsType(t, &catalog.WithEvents{}, Attach(WithActor(t.Context(), "ada"), s, progress, time.Time{}), "unless somebody has asked for it")
}

func TestFormerValuesAreHiddenToo(t *testing.T) {
	set := func(secret string) catalog.Command {
		return &catalog.UpdateEnvs{Name: "t", Op: catalog.EnvSet, Keys: []string{setting.DuplicateTo, setting.ArchiveChanges}, Values: []string{secret, "s3://" + secret}}
	}
	for _, c := range []catalog.Command{set("SECRET2"), &catalog.UpdateEnvs{Name: "t", Op: catalog.EnvClear}} {
		list := eventsOf(t, stateAfter(t, set("SECRET1")), c)
		require.Len(t, list, 2)
		require.NotContains(t, fmt.Sprint(list), "SECRET")
	}
}

// What begins in the timeline also ends there, under the name that operators know.
func TestEndsOfLongOperationsAreInTheTimeline(t *testing.T) {
	double, split := &catalog.DoublePartitions{Name: "t", Count: 256}, &catalog.SplitShard{TableID: 1, Shard: 5}
	create := &catalog.CreateTable{Name: "u", Number: catalog.DrawNumber(), PartitionCount: 1, ReplicaCount: 1, Placement: [][]int64{{1}}}
	for want, steps := range map[string][]catalog.Command{
		"t shard t.5: split cancelled": {double, split, &catalog.CancelSplit{TableID: 1, Shard: 5}},
		"t shard t.5: split finished": {
			double, split, &catalog.CutShard{TableID: 1, Shard: 5},
			&catalog.SpawnChild{TableID: 1, Shard: 5, Attempt: 1, Replicas: []int64{1, 2}}, &catalog.ChildReady{TableID: 1, Shard: 5},
		},
		"u could not be created": {create, &catalog.AbandonTable{TableID: 2}},
		"t recalled":             {&catalog.DropTable{Name: "t"}, &catalog.RecallTable{TableID: 1}},
	} {
		last := len(steps) - 1
		list := eventsOf(t, stateAfter(t, steps[:last]...), steps[last])
		require.Len(t, list, 1, want)
		require.Equal(t, want, list[0].Subject+" "+list[0].Text)
	}
}

// The timeline is part of every snapshot, and a user's name may come from an identity provider.
func TestLongActorIsCutBetweenCharacters(t *testing.T) {
	ctx := WithActor(t.Context(), "a"+strings.Repeat("€", maxText))
	c := Attach(ctx, catalog.New(), &catalog.RaiseRelease{Level: 1}, time.UnixMilli(1234))
	require.Equal(t, []catalog.Event{{
		UnixMS: 1234, Kind: kindSetting, Subject: "cluster", Text: "upgrade finalized at release level 1", By: "a" + strings.Repeat("€", 99) + "…",
	}}, c.(*catalog.WithEvents).Events)
}
