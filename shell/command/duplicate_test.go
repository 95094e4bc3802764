package command

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/profile"
	"github.com/arionkv/arion/test/fakekv"
)

// twoSites is a shell on a cluster that duplicates to a second one, which has two nodes.
type twoSites struct {
	*testShell
	far         *fakekv.Cluster
	to          string // the meta server of far
	here, there *admin.Admin
}

func onTwoSites(t *testing.T, name string, test func(*testing.T, *twoSites)) {
	scenario(t, name, func(t *testing.T, s *testShell) {
		open := func(c *fakekv.Cluster) *admin.Admin {
			a, err := admin.Open(t.Context(), c.Metas(), s.ClientOptions...)
			require.NoError(t, err)
			t.Cleanup(func() { _ = a.Close() })
			return a
		}
		far := fakekv.Start(t, fakekv.Options{Nodes: 2, Listen: s.net.Listen})
		s.says("replica.duplications", "[]")
		test(t, &twoSites{testShell: s, far: far, to: far.Metas()[0], here: open(s.kv), there: open(far)})
	})
}

func (s *twoSites) temp(a *admin.Admin) admin.Table {
	table, err := a.GetTable(s.t.Context(), "temp")
	require.NoError(s.t, err)
	return table
}

func (s *twoSites) set(a *admin.Admin, name, value string) {
	require.NoError(s.t, a.SetEnvs(s.t.Context(), "temp", map[string]string{name: value}))
}

func (s *twoSites) standsBy(a *admin.Admin) bool {
	return s.temp(a).Envs[setting.DenyClients] == "standby*write"
}

func (s *twoSites) destinations(a *admin.Admin) []setting.Duplication {
	all, err := destinationsOf(s.temp(a))
	require.NoError(s.t, err)
	return all
}

func (s *twoSites) sendsTo(all ...setting.Duplication) {
	s.set(s.here, setting.DuplicateTo, setting.DuplicationsText(all))
}

// drainedShard reports on a shard that covers the table and has sent everything for duplication 1,
// except for what the JSON fields say.
func drainedShard(fields string) string {
	d := ops.Duplication{ID: 1, State: ops.DuplicationFollows, Drained: true, Slots: key.Slots{To: key.SlotCount}}
	if err := json.Unmarshal([]byte("{"+fields+"}"), &d); err != nil {
		panic(err)
	}
	text, _ := json.Marshal([]ops.Duplication{d})
	return string(text)
}

func (s *twoSites) leaderReports(reports ...string) {
	s.says("replica.duplications@"+node0, reports...)
}

// readyToSwitch makes the far table a standby that lacks nothing.
func (s *twoSites) readyToSwitch() {
	s.far.CreateTable("temp", 4)
	s.set(s.there, setting.DenyClients, denyWrites)
	s.sendsTo(setting.Duplication{ID: 1, Metas: []string{s.to}, Table: "temp"})
	s.leaderReports(drainedShard(""))
}

func (s *twoSites) requireSwitched() {
	s.t.Helper()
	require.True(s.t, s.standsBy(s.here))
	require.False(s.t, s.standsBy(s.there))
	back := s.destinations(s.there)
	require.Len(s.t, back, 1)
	require.Equal(s.t, []string{meta0}, back[0].Metas)
	require.Equal(s.t, "temp", back[0].Table)
}

func TestDupAdd(t *testing.T) {
	onTwoSites(t, "makes a like table without the settings of this site", func(t *testing.T, s *twoSites) {
		s.sendsTo(setting.Duplication{ID: 1, Metas: []string{"third:1"}, Table: "temp"})
		s.set(s.here, "default_ttl", "60")
		s.set(s.here, setting.DenyClients, denyWrites)
		s.set(s.here, setting.ArchiveChanges, "file:x")
		s.set(s.here, setting.RestoredFrom, "file:x b1 skip-bad temp")
		s.ok("dup add temp --certs far --to " + s.to)
		made := s.temp(s.there)
		require.Equal(t, map[string]string{"default_ttl": "60"}, made.Envs)
		require.Equal(t, 4, made.Partitions)
		require.Equal(t, 2, made.Replicas, "one for each node")
		all := s.destinations(s.here)
		require.Len(t, all, 2)
		require.Equal(t, setting.Duplication{ID: all[1].ID, Metas: []string{s.to}, Table: "temp", Certs: "far"}, all[1])
	})
	onTwoSites(t, "uses a table that is there, even with the same id", func(t *testing.T, s *twoSites) {
		s.far.CreateTable("temp", 16)
		s.ok("dup add temp --to " + s.to)
		require.Zero(t, s.far.Count(frame.RPCCreateApp))
	})
	onTwoSites(t, "knows a cluster by its profile and by any of its addresses", func(t *testing.T, s *twoSites) {
		require.NoError(t, s.Profiles.Put(&profile.Profile{Name: "far", Metas: []string{s.to}}))
		s.ok("dup add temp --to far")
		s.rejects(map[string]string{"dup add temp --to new:1," + s.to: "already"})
		s.ok("dup add temp --as second --to far")
		require.Equal(t, s.to+",temp "+s.to+",second", s.cells("to,as", "dup ls"))
	})
	onTwoSites(t, "after dup rm has a new id, so that it begins with a copy", func(t *testing.T, s *twoSites) {
		s.ok("dup add temp --to " + s.to)
		first := s.destinations(s.here)[0].ID
		s.ok("dup rm temp")
		require.NotContains(t, s.temp(s.here).Envs, setting.DuplicateTo)
		require.Zero(t, s.far.Count(frame.RPCDropApp))
		s.ok("dup add temp --to " + s.to)
		require.NotEqual(t, first, s.destinations(s.here)[0].ID)
	})
	onTwoSites(t, "creates no table on Pegasus", func(t *testing.T, s *twoSites) {
		s.ends(ExitNotFound, "dup add temp --pegasus_id 127 --to "+s.to)
		s.far.CreateTable("temp", 4)
		s.ok("dup add temp --pegasus_id 127 --to " + s.to)
		require.Equal(t, 127, s.destinations(s.here)[0].PegasusID)
	})
	onTwoSites(t, "without a copy is no success before the shards send", func(t *testing.T, s *twoSites) {
		s.far.CreateTable("temp", 4)
		require.Contains(t, s.ends(ExitInDoubt, "dup add temp --pegasus_id 2 --no_copy --to "+s.to),
			"do not let clients write")
		require.True(t, s.destinations(s.here)[0].NoCopy)
	})
	for _, rpc := range []string{frame.RPCListApps, frame.RPCListNodes, frame.RPCCreateApp} {
		onTwoSites(t, "adds nothing if the other cluster refuses "+rpc, func(t *testing.T, s *twoSites) {
			s.far.Script(fakekv.Match{RPC: rpc}, 0, fakekv.Action{Error: "ERR_ACL_DENY"})
			s.ends(ExitRefused, "dup add temp --to "+s.to)
			require.Empty(t, s.destinations(s.here))
		})
	}
	onTwoSites(t, "changes neither cluster after a mistake", func(t *testing.T, s *twoSites) {
		s.ok("create locks --model ordered")
		s.ok("create sets -p 2 --model bins")
		s.far.CreateTable("sets", 2)
		to := " --to " + s.to
		s.rejects(map[string]string{
			"dup add temp":                       "--to",
			"dup add temp --to nowhere":          "nor a profile",
			"dup add temp --to " + meta0:         "duplicated to itself",
			"dup add temp --pegasus_id 128" + to: "between 1 and 127",
			"dup add temp --no_copy" + to:        "--pegasus_id",
			"dup add temp --certs /etc" + to:     "not a path",
			"dup add temp --certs ../keys" + to:  "not a path",
			"dup add locks" + to:                 "cannot be duplicated",
			"dup add sets --pegasus_id 2" + to:   "data model can be duplicated",
			"dup add sets" + to:                  "a different protocol",
		})
		require.Zero(t, s.far.Count(frame.RPCCreateApp))
		require.Empty(t, s.cells("table", "dup ls"))
	})
}

func TestWhichDuplicationIsChanged(t *testing.T) {
	three := []setting.Duplication{
		{ID: 1, Metas: []string{"a:1", "a:2"}, Table: "x"},
		{ID: 2, Metas: []string{"b:1"}, Table: "x"},
		{ID: 3, Metas: []string{"b:1"}, Table: "y"},
	}
	for flags, i := range map[string]int{"--to a:1,a:2": 0, "--to a:2,a:1": 0, "--to a:2": 0, "--to b:1 --as x": 1, "--as y": 2} {
		onTwoSites(t, flags, func(t *testing.T, s *twoSites) {
			s.sendsTo(three...)
			want := slices.Clone(three)
			want[i].Paused = true
			s.ok("dup pause temp " + flags)
			require.Equal(t, want, s.destinations(s.here))
			s.ok("dup resume temp " + flags)
			require.Equal(t, three, s.destinations(s.here))
			s.ok("dup rm temp " + flags)
			require.Equal(t, slices.Delete(want, i, i+1), s.destinations(s.here))
		})
	}
	onTwoSites(t, "none is guessed", func(t *testing.T, s *twoSites) {
		s.sendsTo(three...)
		for _, flags := range []string{"", "--as x", "--to b:1", "--to a:1,b:1 --as x"} {
			require.Contains(t, s.ends(ExitUsage, "dup rm temp "+flags), "several")
		}
		for _, args := range []string{"temp --to c:1", "temp --to a:1 --as y", "other", "missing"} {
			s.ends(ExitNotFound, "dup rm "+args)
		}
		require.Equal(t, three, s.destinations(s.here))
	})
	onTwoSites(t, "a list that has changed meanwhile is not overwritten", func(t *testing.T, s *twoSites) {
		s.sendsTo(three...)
		requests := capture(s.testShell, frame.RPCUpdateAppEnv, wire.NewConfigurationUpdateAppEnvRequest,
			&wire.ConfigurationUpdateAppEnvResponse{Err: base.ErrorCodeOf(code.VersionOutdated)})
		s.ends(ExitBusy, "dup rm temp --as y")
		require.Equal(t, []string{setting.DuplicationsText(three)}, (<-requests).Were)
	})
}

func TestDupList(t *testing.T) {
	onTwoSites(t, "shows the lag only if a shard has reported it", func(t *testing.T, s *twoSites) {
		s.readyToSwitch()
		for report, want := range map[string]string{
			"[]":                             "starts,,0,",
			drainedShard(`"id":2`):           "starts,,0,",
			drainedShard(`"behind_ms":2500`): "follows,2.5,1,",
			drainedShard(`"state":"copies","error":"full"`): "copies,0,1,full",
		} {
			s.leaderReports(report)
			assert.Equal(t, want, s.cells("state,behind_seconds,shards,trouble", "dup ls temp"), report)
		}
		require.Empty(t, s.cells("table", "dup ls other"))
		s.ends(ExitNotFound, "dup ls missing")
	})
	onTwoSites(t, "shows a pause before the shards know of it", func(t *testing.T, s *twoSites) {
		s.readyToSwitch()
		s.ok("dup pause temp")
		require.Equal(t, "paused", s.cells("state", "dup ls"))
	})
}

func TestDupSwitch(t *testing.T) {
	onTwoSites(t, "can be repeated", func(t *testing.T, s *twoSites) {
		s.readyToSwitch()
		s.ok("dup switch temp --certs home")
		s.requireSwitched()
		back := s.destinations(s.there)
		require.Equal(t, "home", back[0].Certs)
		s.ok("dup switch temp")
		require.Equal(t, back, s.destinations(s.there), "a new id would copy the table again")
	})
	onTwoSites(t, "changes no setting of Pegasus", func(t *testing.T, s *twoSites) {
		s.readyToSwitch()
		s.sendsTo(setting.Duplication{ID: 1, Metas: []string{s.to}, Table: "temp", PegasusID: 2})
		before := s.temp(s.there).Envs
		require.NotContains(t, s.ok("dup switch temp"), "sends its changes back")
		require.True(t, s.standsBy(s.here))
		require.Equal(t, before, s.temp(s.there).Envs)
	})
}

func TestSwitchThatCannotWorkDeniesNoWrite(t *testing.T) {
	for name, tc := range map[string]struct {
		spoil func(*twoSites)
		exit  int
	}{
		"paused":          {func(s *twoSites) { s.ok("dup pause temp") }, ExitUsage},
		"bulk load":       {func(s *twoSites) { s.set(s.here, setting.BulkLoadName, `{"id":1,"state":"staging","paused":true}`) }, ExitBusy},
		"other side down": {func(s *twoSites) { s.far.Meta(0).Stop() }, ExitUnreachable},
		"no table there":  {func(s *twoSites) { s.far.DropTable("temp") }, ExitNotFound},
		"not confirmed":   {func(s *twoSites) { s.Interactive, s.Enabled = true, true; s.types("yes") }, ExitRefused},
	} {
		onTwoSites(t, name, func(t *testing.T, s *twoSites) {
			s.readyToSwitch()
			tc.spoil(s)
			s.ends(tc.exit, "dup switch temp")
			require.False(t, s.standsBy(s.here))
		})
	}
	onTwoSites(t, "a path for the certificates", func(t *testing.T, s *twoSites) {
		s.readyToSwitch()
		s.rejects(map[string]string{"dup switch temp --certs /etc/arion": "not a path"})
		require.False(t, s.standsBy(s.here))
	})
}

// Writes go on here while the other side is far behind, and it takes none before it surely has all.
func TestWhatASwitchWaitsFor(t *testing.T) {
	drained, sending, half := drainedShard(""), drainedShard(`"drained":false`), drainedShard(`"slots":{"to":32768}`)
	for name, tc := range map[string]struct {
		reports []string
		denies  bool
	}{
		"the first copy":        {[]string{drainedShard(`"state":"copies"`)}, false},
		"an error":              {[]string{drainedShard(`"error":"full"`)}, false},
		"a lag of 5 s":          {[]string{drainedShard(`"behind_ms":5000`)}, false},
		"an unreported shard":   {[]string{half}, false},
		"its own duplication":   {[]string{drainedShard(`"id":2`)}, false},
		"the last write":        {[]string{drainedShard(`"behind_ms":4999,"drained":false`)}, true},
		"a shard that is lost":  {[]string{drained, drained, half}, true},
		"a node that restarts":  {[]string{drained, drained, "error: starting"}, true},
		"3 s without any write": {slices.Repeat([]string{drained, drained, drained, drained, drained, sending}, 5), true},
	} {
		onTwoSites(t, name, func(t *testing.T, s *twoSites) {
			s.readyToSwitch()
			s.leaderReports(tc.reports...)
			s.ctrlCAfter(8*time.Second + poll/2)
			state := "nothing was changed"
			if tc.denies {
				state = "--table temp to abandon the switch"
			}
			require.Contains(t, s.ends(ExitInterrupted, "dup switch temp"), state)
			require.Equal(t, tc.denies, s.standsBy(s.here))
			require.True(t, s.standsBy(s.there))

			s.leaderReports(drained)
			s.ok("dup switch temp")
			s.requireSwitched()
		})
	}
}

func TestFailedSwitchIsFinishedByTheNext(t *testing.T) {
	for step, name := range []string{"denying writes here", "allowing them there", "sending back"} {
		onTwoSites(t, name, func(t *testing.T, s *twoSites) {
			s.readyToSwitch()
			cluster, update := s.far, fakekv.Match{RPC: frame.RPCUpdateAppEnv}
			if step == 0 {
				cluster = s.kv
			}
			fault := cluster.Script(update, 0, fakekv.Action{Silence: true})
			if step == 2 {
				cluster.Script(update, 1, fakekv.Action{})
			}
			require.Contains(t, s.ends(ExitInDoubt, "dup switch temp"), "may be denying writes")
			require.Equal(t, step > 0, s.standsBy(s.here))
			require.Equal(t, step < 2, s.standsBy(s.there))

			fault.Remove()
			s.ok("dup switch temp")
			s.requireSwitched()
		})
	}
}

// A pause or a denial is an operator's decision. A switch neither undoes nor ignores it.
func TestSwitchRespectsOperators(t *testing.T) {
	paused := setting.DuplicationsText([]setting.Duplication{{ID: 3, Metas: []string{meta0}, Table: "temp", Paused: true}})
	for cause, decide := range map[string]func(*twoSites){
		"paused":        func(s *twoSites) { s.set(s.there, setting.DuplicateTo, paused) },
		"timeout*write": func(s *twoSites) { s.set(s.there, setting.DenyClients, "timeout*write") },
		"reconfig*read": func(s *twoSites) { s.set(s.there, setting.DenyClients, "reconfig*read") },
		"reconfig*all":  func(s *twoSites) { s.set(s.here, setting.DenyClients, "reconfig*all") },
	} {
		onTwoSites(t, cause+" before", func(t *testing.T, s *twoSites) {
			s.readyToSwitch()
			decide(s)
			here, there := s.temp(s.here).Envs, s.temp(s.there).Envs
			require.Contains(t, s.ends(ExitFailed, "dup switch temp"), cause)
			require.Equal(t, here, s.temp(s.here).Envs)
			require.Equal(t, there, s.temp(s.there).Envs)
		})
		onTwoSites(t, cause+" during the wait", func(t *testing.T, s *twoSites) {
			s.readyToSwitch()
			s.leaderReports("[]", drainedShard(""))
			time.AfterFunc(poll/2, func() { decide(s) })
			exit := ExitInDoubt
			if cause == "reconfig*all" { // a rule here is seen before writes are denied
				exit = ExitFailed
			}
			require.Contains(t, s.ends(exit, "dup switch temp"), cause)
		})
	}
	onTwoSites(t, "a dry run finds an obstacle here", func(t *testing.T, s *twoSites) {
		s.readyToSwitch()
		s.ok("dup pause temp")
		s.rejects(map[string]string{"dup switch temp --dry-run": "dup resume"})
	})
}

// A list from a newer release must not be taken for an empty one and overwritten.
func TestUnreadableDuplicationsAreLeftAlone(t *testing.T) {
	onTwoSites(t, "by every verb", func(t *testing.T, s *twoSites) {
		damaged := &wire.AppInfo{AppName: "temp", AppID: 1, Envs: map[string]string{setting.DuplicateTo: "[{"}}
		listed := &wire.ConfigurationListAppsResponse{Err: codeOK, Infos: []*wire.AppInfo{damaged}}
		capture(s.testShell, frame.RPCListApps, wire.NewConfigurationListAppsRequest, listed)
		for _, verb := range []string{"ls", "pause", "resume", "rm", "switch", "add --to " + s.to} {
			s.ends(ExitFailed, "dup "+verb+" temp")
		}
		require.Zero(t, s.kv.Count(frame.RPCUpdateAppEnv))
		require.Zero(t, s.far.Count(frame.RPCCreateApp))
	})
}

// dup add changes two clusters. Wherever it fails, running it again gives one table and one duplication.
func TestFailedDupAddIsFinishedByTheNext(t *testing.T) {
	for name, tc := range map[string]struct {
		far   bool
		rpc   string
		fault fakekv.Action
	}{
		"the other cluster is silent":  {true, "", fakekv.Action{Silence: true}},
		"the answer to create is lost": {true, frame.RPCCreateApp, fakekv.Action{Apply: true, Silence: true}},
		"the setting is refused":       {false, frame.RPCUpdateAppEnv, fakekv.Action{Error: "ERR_ACL_DENY"}},
	} {
		onTwoSites(t, name, func(t *testing.T, s *twoSites) {
			site := s.kv
			if tc.far {
				site = s.far
			}
			fault := site.Script(fakekv.Match{RPC: tc.rpc}, 0, tc.fault)
			require.True(t, s.Stops(s.run("dup add temp --to "+s.to)))
			require.Empty(t, s.destinations(s.here))

			fault.Remove()
			s.ok("dup add temp --to " + s.to)
			require.Len(t, s.destinations(s.here), 1)
			require.EqualValues(t, 1, s.temp(s.there).ID)
		})
	}
}

// Without a copy, a write to a shard that does not send yet never arrives. So the verb returns only
// when every shard does.
func TestDupAddWithoutACopyWaitsForAllShards(t *testing.T) {
	onTwoSites(t, "to follow", func(t *testing.T, s *twoSites) {
		s.far.CreateTable("temp", 4)
		time.AfterFunc(poll/2, func() {
			id := fmt.Sprint(`"id":`, s.destinations(s.here)[0].ID)
			s.leaderReports(drainedShard(id+`,"slots":{"to":32768}`), drainedShard(id+`,"state":"starts"`), drainedShard(id))
		})
		begin := time.Now()
		s.ok("dup add temp --pegasus_id 2 --no_copy --to " + s.to)
		require.Equal(t, 3*poll, time.Since(begin))
	})
}

// With several destinations and other names there, a switch touches only the pair that is named.
func TestSwitchToATableOfAnotherName(t *testing.T) {
	onTwoSites(t, "which is duplicated onwards", func(t *testing.T, s *twoSites) {
		s.readyToSwitch()
		onwards := setting.Duplication{ID: 5, Metas: []string{"third:1"}, Table: "temp"}
		s.far.CreateTable("copy", 4)
		require.NoError(t, s.there.SetEnvs(t.Context(), "copy", map[string]string{
			setting.DenyClients: denyWrites,
			setting.DuplicateTo: setting.DuplicationsText([]setting.Duplication{onwards}),
		}))
		s.sendsTo(onwards, setting.Duplication{ID: 1, Metas: []string{s.to}, Table: "copy"})

		s.ok("dup switch temp --to " + s.to)
		require.True(t, s.standsBy(s.there), "the table temp over there has no part in it")
		taken, err := s.there.GetTable(t.Context(), "copy")
		require.NoError(t, err)
		require.NotContains(t, taken.Envs, setting.DenyClients)
		all, err := destinationsOf(taken)
		require.NoError(t, err)
		require.Len(t, all, 2)
		require.Equal(t, []setting.Duplication{onwards, {ID: all[1].ID, Metas: []string{meta0}, Table: "temp"}}, all)
	})
}

// A failback is the same verb on the other cluster. It reuses both duplications, so nothing is copied.
func TestSwitchThereAndBack(t *testing.T) {
	onTwoSites(t, "restores the first state", func(t *testing.T, s *twoSites) {
		s.readyToSwitch()
		first := s.temp(s.here).Envs
		s.ok("dup switch temp")
		back := s.destinations(s.there)
		report := drainedShard(fmt.Sprint(`"id":`, back[0].ID))
		s.far.Script(fakekv.Match{RPC: frame.RPCCLICall}, 0, fakekv.Action{Reply: &base.String{V: report}})

		s.Close()
		s.Metas = s.far.Metas()
		s.ok("dup switch temp")
		require.Equal(t, first, s.temp(s.here).Envs)
		require.True(t, s.standsBy(s.there))
		require.Equal(t, back, s.destinations(s.there))
	})
}

func destinationsOf(t admin.Table) ([]setting.Duplication, error) {
	if t.Envs[setting.DuplicateTo] == "" {
		return nil, nil
	}
	return setting.ParseDuplications(t.Envs[setting.DuplicateTo])
}
