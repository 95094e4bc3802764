package command

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/test/fakekv"
)

func TestWhichServersAreAsked(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const replicas = node0 + " " + node1 + " " + node2
		s.says("flush-log", "done")
		for line, want := range map[string]string{
			"remote help":                                   meta0 + " " + replicas,
			"remote help -t meta-server":                    meta0,
			"remote-command meta help":                      meta0,
			"remote-command replica help":                   replicas,
			"flush_log":                                     replicas,
			"remote help -l '" + node2 + ", " + meta0 + "'": node2 + " " + meta0,
			"remote help -l " + node2 + " -n " + node0:      node2 + " " + node0,
		} {
			assert.Equal(t, want, s.cells("node", line), line)
		}
		s.rejects(map[string]string{"remote help -t metas": "metas", "remote help -l ''": "empty"})
	})
}

func TestOneServerFailsACommandForAll(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("server-stat", "fine\n\x1b[2Jreally")
		s.says("server-stat@"+node0, "error: not now")
		s.kv.Node(1).Pause()
		shown := s.ends(ExitFailed, "server_stat")
		require.Contains(t, shown, "4 servers, 2 failed")
		require.Equal(t, 2, strings.Count(shown, "fine\n\\x1B[2Jreally"))
	})
}

func TestTextsOfOlderMetaServersBecomeRows(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("meta.list", "address replica node state role\na 1 01 voting two words\nb 2 02 joining -\n")
		require.Equal(t, "a,1,two words b,2,", s.cells("address,replica,role", "cluster metas"))
		s.says("balance.plan", "2 would move\nleader  1.0  a  ->  b\nreplica 1.1")
		require.Equal(t, "1.0,a,b 1.1,,", s.cells("shard,from,to", "cluster plan"))
	})
}

func TestAdviceOfServersNamesVerbs(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("node.forget", "error: node.drain it, then see node.drain-status")
		require.Contains(t, s.ends(ExitFailed, "node forget n:1"), "node drain it, then see node drain_status")
	})
}

// Each of these verbs is one text command. All follow the same rules for when it is sent, and for
// what its failure means to a script.
func TestChangesByTextCommand(t *testing.T) {
	for line, sent := range map[string]string{
		"node drain n:1":              "node.drain n:1",
		"node resume n:1":             "node.resume n:1",
		"node replace n:1":            "node.replace n:1",
		"node forget n:1":             "node.forget n:1",
		"cluster add_meta m:1":        "meta.add m:1",
		"cluster remove_meta m:1":     "meta.remove m:1",
		"cluster finalize":            "upgrade.finalize",
		"shard split temp.1":          "shard.split temp.1",
		"job cancel restore:c":        "backup.abandon c",
		"backup cancel n":             "backup.cancel n",
		"backup create file:x":        "backup.create once",
		"backup restore file:x a":     "backup.restore file:x b1 a",
		"bulk_load start temp file:x": "bulk_load.start temp",
		"role drop r":                 "access.change {",
		"token create u":              "access.change {",
	} {
		scenario(t, line, func(t *testing.T, s *testShell) {
			name, args, _ := strings.Cut(sent, " ")
			s.hasBackup("{}")
			s.says("shard.list", twoShards)
			s.says(name, "7", "error: not now", "error: "+ops.OutcomeUnknown)
			s.Interactive = true
			s.ends(ExitRefused, line)
			s.Yes = true
			s.ok(line + " --dry-run")
			require.Empty(t, s.asked(name))

			s.ok(line)
			require.Contains(t, s.ends(ExitFailed, line), "not now")
			s.ends(ExitInDoubt, line)
			require.Len(t, s.asked(name), 3, "the shell repeats nothing that was answered")
			require.True(t, strings.HasPrefix(s.asked(name)[0], args), s.asked(name)[0])
		})
	}
}

func TestRewrittenAdviceNamesRealVerbs(t *testing.T) {
	for name := range strings.FieldsSeq(`meta.list node.list node.drain node.drain-status node.resume node.forget node.replace
repair.status shard.recover shard.list shard.split balance.plan`) {
		verb := cli.InShell.Replace(name)
		assert.Equal(t, verb, cli.Name(strings.Fields(verb)), name)
	}
}

// One line per row is what programs that read JSON Lines rely on.
func TestJSONOfAServerIsNestedOnOneLine(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("config-dump", "{\n \"a\": 1\n}\n")
		require.Regexp(t, `^\{.*"message":\{"a":1\}\}$`, s.ok("server_config -t meta-server -o jsonl"))
	})
}

func TestUnreadableReportIsNotAnEmptyOne(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for line, name := range map[string]string{
			"backup plans": "backup.plans", "backup list file:x": "backup.list", "bulk_load status": "bulk_load.list",
			"job show restore:c": "backup.restores", "job wait backup:n": "backup.plans", "dup ls": "replica.duplications",
			"user list": "access.show", "whoami": "whoami", "table rates": "replica.rates",
		} {
			s.says(name, `[{"cut":`)
			assert.Equal(t, ExitFailed, s.run(line), line)
		}
	})
}

// A command for all servers that skipped a dead one would claim to have reached them all.
func TestCommandForAllCountsADeadNode(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("flush-log", "done")
		s.declaresNode1Dead()
		s.kv.Node(1).Stop()
		require.Contains(t, s.ends(ExitFailed, "flush_log -o json"), `"succeed_count":2,"failed_count":1`)
	})
}

// Servers share one timeout, so they are asked in parallel. The rows keep the order of the list.
func TestSlowServersAreAskedTogether(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for i, answer := range []string{"slowest", "slower", "slow"} {
			delay := s.Timeout - time.Duration(i+1)*time.Second
			s.kv.Script(fakekv.Match{RPC: frame.RPCCLICall, Node: s.kv.Node(i)}, 0, fakekv.Action{Delay: delay, Reply: &base.String{V: answer}})
		}
		require.Equal(t, "slowest slower slow", s.cells("message", "remote help -t replica-server"))
	})
}

// The shell does not know what a text command means, so it must not interpret its arguments.
func TestArgumentsOfATextCommandArePassedOn(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		sent := capture(s, frame.RPCCLICall, wire.NewCommand, &base.String{V: "OK"})
		s.refuse(frame.RPCListNodes, "ERR_ACL_DENY") // a named server needs no list
		s.ok("remote -l " + node0 + " echo 'two words' '' '--yes' file:x hex:61")
		require.Equal(t, []string{"two words", "", "--yes", "file:x", "hex:61"}, (<-sent).Arguments)
	})
}
