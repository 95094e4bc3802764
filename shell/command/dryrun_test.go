package command

import (
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/dryname"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/shell/cli"
)

// hasDisks gives every node two disks, with shard 1.1 on the first and 1.0 on the second.
func (s *testShell) hasDisks() {
	s.says("shard.list", twoShards)
	s.adminReplies(frame.RPCQueryDiskInfo, &wire.QueryDiskInfoResponse{Err: codeOK, DiskInfos: []*wire.DiskInfo{
		{Tag: "ssd1", HoldingPrimaryReplicas: map[int32][]*base.Gpid{1: {{AppID: 1, PartitionIndex: key.PartitionAt(0x8000, 4)}}}},
		{Tag: "ssd2", HoldingSecondaryReplicas: map[int32][]*base.Gpid{1: {{AppID: 1}}}},
	}})
}

// The fake servers have no dry runs, like those of Apache Pegasus. Package test/console tests those of real servers.
func TestDryRunSaysThatTheServersHaveNotCheckedIt(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.hasDisks()
		assert.Contains(t, s.ends(ExitUsage, "create new -p 3 --dry-run"), "power of two")
		s.ends(ExitNotFound, "backup create file:x misspelt --dry-run")
		for _, line := range []string{
			"node replace " + node1, "node add_disk " + node0 + " /missing", "node remove_disk " + node0 + " ssd1",
			"node move_to_disk " + node0 + " temp.0 ssd1", "backup cancel nightly", "user drop ada", "drop temp",
			"rename temp new", "table replicas temp 2",
		} {
			assert.Contains(t, s.ok(line+" --dry-run"), "; not checked: whether the servers would accept it", line)
		}
		require.Equal(t, "3", s.cells("replicas", "table list --like temp"))
		s.says("upgrade.status", "address role alive version knows_level cluster_level\na:1 meta true 0.2.0 2 2")
		require.Contains(t, s.ok("cluster finalize --dry-run"), "would change nothing")
	})
}

func TestDryRunThatIsDeniedFails(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.refuse(frame.RPCDropApp+dryname.CallSuffix, "ERR_ACL_DENY")
		require.Contains(t, s.ends(ExitRefused, "drop temp --dry-run"), "ERR_ACL_DENY")
	})
}

func TestDiskOfEachReplica(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.hasDisks()
		require.Equal(t, "1.0,ssd2 1.1,ssd1", s.cells("shard,disk", "node disk --shards "+node1))
		s.rejects(map[string]string{"node disk replica1": "by its address"})
	})
}

func TestSecondChangeOfTheReplicaCountMustWait(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.refuse(frame.RPCSetMaxReplicaCount, "ERR_OPERATION_DISABLED")
		require.Regexp(t, `(?s)ERR_OPERATION_DISABLED.*still in progress.*cluster status`,
			s.ends(ExitBusy, "table replicas temp 2"))
	})
}

func TestNoFlagTakesDryRunAsItsValue(t *testing.T) {
	eachForm(func(v *cli.Verb, flags *pflag.FlagSet) {
		flags.VisitAll(func(f *pflag.Flag) {
			if f.NoOptDefVal == "" && flags.Lookup("dry_run") != nil {
				_, err := parsed(v, "--"+f.Name, "--dry-run")
				assert.ErrorContains(t, err, "--"+f.Name+" requires a value, but is followed by the flag --dry-run", v.Use)
			}
		})
	})
	simulate(t, func(t *testing.T, s *testShell) {
		const remove = "delete --where '$sort_key != ?' --yes "
		s.ok("set h s v")
		s.rejects(map[string]string{
			remove + "--arg --dry_run":                      "write --arg=--dry_run",
			remove + "--arg --dry-run=true":                 "--arg requires a value",
			remove + "--arg --limit=1":                      "--arg requires a value, but is followed by the flag --limit",
			remove + "--arg -h":                             "--arg requires a value, but is followed by the flag -h",
			remove + "--arg --rate=1":                       "--arg requires a value, but is followed by the flag --rate",
			remove + "-qo --dry-run -o table --arg x":       "--output requires a value",
			"copy_redis 127.0.0.1:1 --match --compare_only": "--match requires a value",
		})
		for _, value := range []string{"--arg=--dry-run", "--arg '--dry-run'", "--arg --other", "--arg -hi"} {
			assert.Contains(t, s.ok(remove+value+" --dry-run"), "dry run: would delete", value)
		}
		for _, value := range []string{"--arg=--dry-run", "--arg '--dry-run'"} {
			assert.Contains(t, s.ok(remove+value), "1 record deleted", value)
			s.ok("set h s v")
		}
	})
}
