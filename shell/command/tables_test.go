package command

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/test/fakekv"
)

func TestListOfTables(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("create attempt -p 2")
		s.ok("drop other")
		for flags, want := range map[string]string{
			"": "temp attempt", "-a": "temp other attempt", "--drop": "other", "-s creating": "",
			"-m exact -p temp": "temp", "-m anywhere -p temp": "temp attempt", "-m prefix -p t": "temp", "-m postfix -p t": "attempt",
		} {
			assert.Equal(t, want, s.cells("table", "ls "+flags), flags)
		}
		s.kv.SetLeader("temp", 1, -1)
		require.Equal(t, "temp,3,1,1 attempt,2,0,0", s.cells("table,fully_healthy,write_unhealthy,read_unhealthy", "ls -a -d"))
		require.EqualValues(t, 3, s.object("table partitions")["fully_healthy"])
	})
}

func TestCreate(t *testing.T) {
	scenario(t, "partitions by model", func(t *testing.T, s *testShell) {
		for i, flags := range []string{"", "--model bins", "--model ordered", "-e storage.model=ordered", "--model ordered -p 4"} {
			s.ok(fmt.Sprint("create new", i, " ", flags))
		}
		require.Equal(t, "256 256 1 1 4", s.cells("partitions", "ls --like new"))
	})
	scenario(t, "values of settings may have commas", func(t *testing.T, s *testShell) {
		s.ok("create new -p 2 -e manual_compact.periodic.trigger_time=3:00,21:00,default_ttl=2h")
		require.Equal(t, "default_ttl = 7200\nmanual_compact.periodic.trigger_time = 3:00,21:00", s.ok("envs get new"))
	})
	scenario(t, "a table that lacks replicas is said to", func(t *testing.T, s *testShell) {
		s.kv.SetLeader("temp", 0, -1)
		require.Contains(t, s.ok("create temp -p 4"), "have not started yet")
	})
	scenario(t, "a table that the meta servers give up", func(t *testing.T, s *testShell) {
		s.kv.SetLeader("temp", 0, -1)
		time.AfterFunc(time.Second, func() { s.kv.DropTable("temp") })
		require.Contains(t, s.ends(ExitFailed, "create temp -p 4"), "GIVEN_UP")
	})
	scenario(t, "another table of the name is no proof of success", func(t *testing.T, s *testShell) {
		s.kv.Script(fakekv.Match{RPC: frame.RPCCreateApp}, 0, fakekv.Action{Silence: true})
		s.ends(ExitInDoubt, "create temp -p 8")
		s.ends(ExitInDoubt, "create temp -p 4 -r 1")
		s.ends(ExitInDoubt, "create temp -p 4 --model bins")
	})
}

func TestRecallGuessesNoTable(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.fill("k", 3, "v")
		for _, line := range []string{"drop temp", "create temp -p 2", "drop temp"} {
			s.ok(line)
		}
		s.rejects(map[string]string{"recall temp": "1, 3", "recall other": "has been dropped"})
		s.ok("recall 1 first")
		s.ok("recall temp")
		require.Equal(t, []int{3, 0}, []int{s.kv.Len("first"), s.kv.Len("temp")})
	})
}

func TestMistakesAboutTables(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.rejects(map[string]string{
			"create t --model sql":                      "records",
			"create t -e default_ttl":                   "key=value",
			"create t -e default_tll=1":                 "did you mean default_ttl",
			"envs set default_ttl 5 write_throttling 1": "did you mean replica.write_throttling",
			"envs set default_ttl 5 changes.keep soon":  "envs list changes.keep",
			"envs set temp default_ttl":                 "has no value",
			"envs clear":                                "--all",
			"envs clear -p ''":                          "--all",
			"envs clear -a -p replica":                  "--all",
			"table replicas temp 0":                     "number of replicas",
			"table double temp many":                    "many",
			"table idempotent temp perhaps":             "perhaps",
			"ls -m glob":                                "glob",
			"ls -s lost":                                "lost",
		})
		require.Zero(t, s.kv.Count(""), "exit status 2 promises that nothing was sent")
	})
}

func TestRecallWaitsForNoMissingReplica(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("drop temp")
		alone := &wire.PartitionConfiguration{Pid: &base.Gpid{AppID: 1}, MaxReplicaCount: 3, Primary: new(base.RPCAddress),
			HpPrimary: &base.HostPort{Host: "leader", Port: 1, Kind: base.HostPortSingle}}
		s.kv.Script(fakekv.Match{RPC: "QUERY_PARTITION_CONFIG_BY_INDEX"}, 1000, fakekv.Action{Reply: &wire.QueryCfgResponse{
			Err: base.ErrorCodeOf(code.OK), AppID: 1, PartitionCount: 1, Partitions: []*wire.PartitionConfiguration{alone}}})
		s.ok("recall temp")
	})
}

// Status 3 would promise that the table is still dropped.
func TestRecalledTableWithoutALeader(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.kv.SetLeader("temp", 0, -1)
		s.ok("drop temp")
		require.Contains(t, s.ends(ExitInDoubt, "recall temp"), "was recalled")
	})
}

// The change is carried out, and its answer is lost. Any status but "in doubt" would mislead.
func TestLostAnswerToAChangeOfATable(t *testing.T) {
	for line, rpc := range map[string]string{
		"drop temp":                  frame.RPCDropApp,
		"rename temp t2":             frame.RPCRenameApp,
		"recall other":               frame.RPCRecallApp,
		"table double temp":          frame.RPCStartPartitionSplit,
		"table replicas temp 1":      frame.RPCSetMaxReplicaCount,
		"envs set default_ttl 5":     frame.RPCUpdateAppEnv,
		"envs clear -a":              frame.RPCUpdateAppEnv,
		"compact start":              frame.RPCStartManualCompact,
		"bulk_load pause temp":       frame.RPCControlBulkLoad,
		"bulk_load clear temp":       frame.RPCClearBulkLoad,
		"shard lead temp.0 " + node1: frame.RPCProposeBalancer,
	} {
		scenario(t, line, func(t *testing.T, s *testShell) {
			s.ok("drop other")
			s.says("shard.list", twoShards)
			s.kv.Script(fakekv.Match{RPC: rpc}, 0, fakekv.Action{Apply: true, Silence: true})
			s.ends(ExitInDoubt, line)
		})
	}
}

func TestReserveOfADrop(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		requests := capture(s, frame.RPCDropApp, wire.NewConfigurationDropAppRequest, &wire.ConfigurationDropAppResponse{Err: codeOK})
		s.rejects(map[string]string{"drop temp -r 4294967296": "reserve_seconds", "drop temp -r=-1": "reserve_seconds"})
		require.Contains(t, s.ok("drop temp -r 90 --dry-run"), "recalled for 1m30s")
		for _, seconds := range []int64{0, 1, math.MaxUint32} {
			s.ok(fmt.Sprint("drop temp -r ", seconds))
			require.Equal(t, seconds, (<-requests).Options.GetReserveSeconds())
		}
	})
}

func TestCreatingATableThatExists(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.fill("k", 2, "v")
		require.Contains(t, s.ok("create temp -p 4 --dry-run"), `leave table "temp" unchanged`)
		require.EqualValues(t, 1, s.object("create temp -p 4")["table_id"])
		require.Contains(t, s.ok("table create temp -p 4"), "already exists, and is ready")
		require.NotContains(t, s.ok("table create new -p 4"), "existed")
		s.ends(ExitFailed, "create temp -p 4 --fail_if_exist")
		require.Equal(t, 2, s.kv.Len("temp"))
	})
}

// A dry run is how a script is checked before it meets production, so it must find a misspelt table.
func TestDryRunChecksItsTable(t *testing.T) {
	for _, line := range []string{
		"drop %s",
		"table double %s",
		"table replicas %s 5",
		"compact start %s",
		"bulk_load pause %s",
		"bulk_load clear %s",
		"dup add %s --to far:1",
	} {
		scenario(t, line, func(t *testing.T, s *testShell) {
			s.ok(fmt.Sprintf(line, "temp") + " --dry-run")
			s.ends(ExitNotFound, fmt.Sprintf(line, "tmep")+" --dry-run")
		})
	}
	onTwoSites(t, "a duplication must be new", func(t *testing.T, s *twoSites) {
		s.readyToSwitch()
		s.rejects(map[string]string{"dup add temp --dry-run --to " + s.to: "already"})
	})
}

// These verbs each send one request of Pegasus's protocol. A read-only prompt and a dry run send
// none, and a refusal is neither repeated nor hidden.
func TestChangesByAdminCall(t *testing.T) {
	for line, rpc := range map[string]string{
		"create new -p 2":                frame.RPCCreateApp,
		"drop temp":                      frame.RPCDropApp,
		"rename temp new":                frame.RPCRenameApp,
		"recall other":                   frame.RPCRecallApp,
		"table double":                   frame.RPCStartPartitionSplit,
		"table replicas temp 1":          frame.RPCSetMaxReplicaCount,
		"envs set default_ttl 5":         frame.RPCUpdateAppEnv,
		"envs del default_ttl":           frame.RPCUpdateAppEnv,
		"envs clear -a":                  frame.RPCUpdateAppEnv,
		"compact start":                  frame.RPCStartManualCompact,
		"bulk_load cancel temp --forced": frame.RPCControlBulkLoad,
		"bulk_load clear temp":           frame.RPCClearBulkLoad,
		"shard remove temp.0 " + node1:   frame.RPCProposeBalancer,
	} {
		scenario(t, line, func(t *testing.T, s *testShell) {
			s.ok("drop other")
			s.says("shard.list", twoShards)
			sent := s.refuse(rpc, "ERR_ACL_DENY")
			s.Interactive = true

			require.Contains(t, s.ends(ExitRefused, line), "READ_ONLY")
			s.ok(line + " --yes --dry-run")
			require.Zero(t, sent.Hits())
			require.Contains(t, s.ends(ExitRefused, line+" --yes"), "ERR_ACL_DENY")
			require.Equal(t, 1, sent.Hits())
		})
	}
}

// This is how a restored table takes the place of a damaged one. The session must not go on using
// the routing that it knew under the name.
func TestSwappingTablesByRenaming(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("set k s damaged")
		s.ok("set k s restored --table other")
		s.ok("rename temp old")
		s.ok("rename other temp")
		require.Equal(t, `"restored"`, s.ok("get k s"))
		require.Equal(t, `"damaged"`, s.ok("get k s --table old"))
	})
}

// Whoever has dropped the wrong table pastes the hint, whatever characters the name has.
func TestHintOfADropBringsTheTableBack(t *testing.T) {
	for _, name := range []string{"plain", "a;b", "2024"} {
		scenario(t, name, func(t *testing.T, s *testShell) {
			s.Printer.Quiet = false
			s.kv.CreateTable(name, 2)
			s.ok("drop " + cli.Quoted(name))
			hint, _, _ := strings.Cut(s.errs.String(), " brings it back")
			s.ok(hint)
			s.ok("table show " + cli.Quoted(name))
		})
	}
}

// The columns of ls -d are those of Pegasus, by which scripts decide whether to restart the next node.
func TestHealthOfPartitionsInEveryState(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("drop other")
		node, err := base.ParseRPCAddress(node0)
		require.NoError(t, err)
		routing := &wire.QueryCfgResponse{Err: codeOK, AppID: 1, PartitionCount: 4}
		for i, followers := range []int{2, 1, 0, 2} {
			routing.Partitions = append(routing.Partitions, &wire.PartitionConfiguration{
				Pid: &base.Gpid{AppID: 1, PartitionIndex: int32(i)}, MaxReplicaCount: 3,
				Primary: &node, Secondaries: slices.Repeat([]*base.RPCAddress{&node}, followers),
			})
		}
		routing.Partitions[3].Primary = new(base.RPCAddress)
		s.adminReplies("QUERY_PARTITION_CONFIG_BY_INDEX", routing)

		require.Equal(t, "1,3,2,1", s.cells("fully_healthy,unhealthy,write_unhealthy,read_unhealthy", "ls -d"))
		require.EqualValues(t, 1, s.object("ls -d")["unhealthy_tables"])
		require.Equal(t, "3 2 1 2", s.cells("replicas", "app temp -d"))

		s.refuse("QUERY_PARTITION_CONFIG_BY_INDEX", "ERR_ACL_DENY")
		s.ends(ExitRefused, "ls -d")
	})
}
