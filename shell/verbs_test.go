package shell_test

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/profile"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/repl"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/memnet"
	"github.com/arionkv/arion/test/skip"
)

// a stage is a session on a fake cluster with what the examples work on.
type stage struct {
	cluster *fakekv.Cluster
	session *command.Session
	out     bytes.Buffer
}

func newStage(t *testing.T) *stage { return newStageOn(t, startTemp(t, fakekv.Options{})) }

func startTemp(t *testing.T, o fakekv.Options) *fakekv.Cluster {
	cluster := fakekv.Start(t, o)
	cluster.CreateTable("temp", 8)
	showShards(cluster)
	return cluster
}

// simulated is a test on a stage whose network is in memory, and whose time-outs take no real time.
func simulated(test func(*testing.T, *stage)) func(*testing.T) {
	return func(t *testing.T) {
		memnet.Run(t, func(t *testing.T, network *memnet.Network) {
			test(t, stageIn(t, network))
		})
	}
}

func stageIn(t *testing.T, network *memnet.Network) *stage {
	st := newStageOn(t, startTemp(t, fakekv.Options{Listen: network.Listen}))
	st.session.ClientOptions = []client.Option{client.WithDialer(network.Dial)}
	return st
}

func newStageOn(t *testing.T, cluster *fakekv.Cluster) *stage {
	t.Chdir(t.TempDir())
	t.Setenv("TMPDIR", t.TempDir())
	st := &stage{cluster: cluster}
	st.session = &command.Session{
		Metas: st.cluster.Metas(), Table: "temp", Timeout: 5 * time.Second, Version: "arion test",
		Printer:  &render.Printer{Out: &st.out, Err: &st.out, Format: render.Table},
		Profiles: profile.Store{Path: filepath.Join(t.TempDir(), "profiles.json")},
	}
	t.Cleanup(st.session.Close)
	return st
}

func (st *stage) run(t *testing.T, script string) int {
	st.out.Reset()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	return repl.Script(ctx, st.session, repl.Options{Name: "example", KeepGoing: true}, strings.NewReader(script))
}

// here puts the addresses of the fake cluster for those of the examples.
// It makes one pass, since the system may have given a fake the port of another example.
func (st *stage) here(example string) string {
	c, meta := st.cluster, st.cluster.Metas()[0]
	return strings.NewReplacer(
		"127.0.0.1:34801", c.Node(0).Addr(), "127.0.0.1:34802", c.Node(1).Addr(), "127.0.0.1:34803", c.Node(2).Addr(),
		"127.0.0.1:34601", meta, "10.0.0.5:34601", meta,
		// What the shell itself would dial must not leave this machine.
		"/tmp/", "", "verify s3://", "verify file:///", "10.0.0.5:3000", "127.0.0.1:1",
	).Replace(example)
}

// scenery is what examples need to be there before.
var scenery = map[string]string{
	"copy_data":    "create copy -p 4",
	"import":       "set a b c; export temp.jsonl; export temp.bin",
	"bins import":  "bins operate users ada write name=Ada; bins export users.jsonl",
	"ctx use":      "ctx add local 127.0.0.1:34601; ctx add prod 127.0.0.1:34601",
	"ctx remove":   "ctx add local 127.0.0.1:34601; ctx add prod 127.0.0.1:34601",
	"cc":           "ctx add local 127.0.0.1:34601",
	"table recall": "create users; create users2; drop users2",
	"table rename": "create users",
	"table drop":   "create users",
	"shard lead":   "create other",
	"incr":         "set user1 visits 1",
	"dup pause":    duplicated,
	"dup resume":   duplicated,
	"dup rm":       duplicated,
	"dup move":     duplicated,
	"dup switch":   duplicated,
}

const duplicated = `envs set duplicate.to '[{"id":7,"metas":["10.0.1.1:34601"],"table":"temp"}]'`

// Every verb has two or three examples, and all of them run: none is a mistake,
// whatever the fake server makes of it.
func TestExamplesRun(t *testing.T) {
	stageExamples(t, func(t *testing.T, st *stage, line string) {
		require.NotEqual(t, command.ExitUsage, st.run(t, line), "%s\n%s", line, st.out.String())
		require.NotContains(t, st.out.String(), "panic", line)
	})
}

// The status of a usage error promises that nothing was sent. A wrong column is the mistake that is found last.
func TestNoCommandWritesBeforeItsUsageError(t *testing.T) {
	writes := slices.Concat(changing, []string{
		"RPC_RRDB_RRDB_PUT", "RPC_RRDB_RRDB_MULTI_PUT", "RPC_RRDB_RRDB_INCR", "RPC_RRDB_RRDB_CHECK_AND_SET",
		"RPC_RRDB_RRDB_CHECK_AND_MUTATE", "RPC_ARION_TXN", "RPC_ARION_TRANSACT", "RPC_ARION_WIPE", "RPC_ARION_UPDATE",
	})
	stageExamples(t, func(t *testing.T, st *stage, line string) {
		counted := writes
		if words := strings.Fields(line); cli.Name(words) == "remote_command" {
			counted = []string{"RPC_CLI_CLI_CALL"} // which other commands send in order to read
		}
		st.cluster.Put("temp", []byte("k"), nil, []byte(`{"status":"spam","total":1,"assignee":"bob"}`))
		st.session.Yes = true
		st.session.Printer.View.Sort = "no_such_column"
		sent := func() (calls int) {
			for _, rpc := range counted {
				calls += st.cluster.Count(rpc)
			}
			return calls
		}
		before := sent()
		if !strings.Contains(line, ":") { // which may be the address of another system
			line = strings.ReplaceAll(line, "--dry-run", "")
		}
		status := st.run(t, line)
		if status == command.ExitUsage {
			assert.Equal(t, before, sent(), line)
		}
	})
}

// stageExamples hands the examples of all verbs to run, each with a stage of its own.
func stageExamples(t *testing.T, run func(t *testing.T, st *stage, line string)) {
	redis := startEmptyRedis(t)
	memnet.Run(t, func(t *testing.T, network *memnet.Network) {
		command.Each(func(_, name, _, short, example string) {
			lines := strings.Split(example, "\n")
			require.GreaterOrEqual(t, len(lines), 2, "examples of %s", name)
			require.NotEmpty(t, short)
			for _, line := range lines {
				if name == "top" && !strings.Contains(line, "-n") {
					continue // it ends with Ctrl-C
				}
				if name == "check_and_mutate" && strings.Contains(line, "#") {
					line += "\nset a b\nok"
				}
				st := stageIn(t, network)
				require.NoError(t, os.WriteFile("people.csv", []byte("id,name\nu1,Ada\n"), 0o600))
				require.NoError(t, os.WriteFile("ada.jpg", []byte{0xff, 0xd8}, 0o600))
				if before := scenery[name]; before != "" {
					require.Zero(t, st.run(t, st.here(before)), st.out.String())
				}
				run(t, st, st.here(strings.Replace(line, "10.0.0.5:6379", redis, 1)))
				st.session.Close()
				st.cluster.Close()
			}
		})
	})
}

// What a fake server answers to changes; a dry run must send none of it.
var changing = []string{
	"RPC_CM_CREATE_APP", "RPC_CM_DROP_APP", "RPC_CM_RECALL_APP", "RPC_CM_RENAME_APP", "RPC_CM_UPDATE_APP_ENV", "RPC_CM_SET_MAX_REPLICA_COUNT",
	"RPC_CM_PROPOSE_BALANCER", "RPC_CM_START_PARTITION_SPLIT", "RPC_CM_CONTROL_PARTITION_SPLIT", "RPC_CM_START_MANUAL_COMPACT",
	"RPC_CM_SET_ATOMIC_IDEMPOTENT", "RPC_RRDB_RRDB_REMOVE", "RPC_RRDB_RRDB_MULTI_REMOVE",
}

func TestDryRunSendsNothing(t *testing.T) {
	skip.IfShort(t)
	command.Each(func(group, name, use, short, example string) {
		for _, line := range strings.Split(example, "\n") {
			if !strings.Contains(line, "--dry-run") || name == "cluster settings" { // the fake meta server has none
				continue
			}
			st := newStage(t)
			if before := scenery[name]; before != "" {
				st.run(t, st.here(before))
			}
			if name == "copy_cluster" {
				line = strings.Replace(line, "127.0.0.1:35601", fakekv.Start(t, fakekv.Options{}).Metas()[0], 1)
			}
			if name == "table swap" { // which the meta servers plan
				newWorld(st.cluster)
			}
			before := map[string]int{}
			for _, rpc := range changing {
				before[rpc] = st.cluster.Count(rpc)
			}
			st.run(t, st.here(line))
			require.Regexp(t, `dry run: would|"dry_run":true`, st.out.String(), line)
			for _, rpc := range changing {
				require.Equal(t, before[rpc], st.cluster.Count(rpc), "%s sent %s", line, rpc)
			}
		}
	})
}

// At the prompt administration is read-only until enable, and what destroys asks
// for the name.
func TestPromptIsReadOnly(t *testing.T) {
	st := newStage(t)
	var answers []string
	st.session.Interactive = true
	run := func(line string) int { return st.runInteractive(t, line, answers) }
	require.Equal(t, command.ExitRefused, run("create users"))
	require.Contains(t, st.out.String(), "READ_ONLY")
	require.Zero(t, run("create users --yes"))
	require.Equal(t, command.ExitRefused, run("drop users"))
	require.Zero(t, run("enable"))
	answers = []string{"user"}
	require.Equal(t, command.ExitRefused, run("drop users"))
	require.Contains(t, st.out.String(), "NOT_CONFIRMED")
	require.Zero(t, st.cluster.Count("RPC_CM_DROP_APP"))
	answers = []string{"users"}
	require.Zero(t, run("drop users"), st.out.String())
	require.Zero(t, run("disable"))
	require.Equal(t, command.ExitRefused, run("set_app_envs default_ttl 5"))
	require.Zero(t, run("set a b c"), "records are no administration")
}

func (st *stage) runInteractive(t *testing.T, line string, answers []string) int {
	st.out.Reset()
	words := wordsOf(t, line)
	st.session.More = func(string) (string, error) {
		next := answers[0]
		answers = answers[1:]
		return next, nil
	}
	return st.session.Run(context.Background(), words)
}

// A cursor holds whole keys: a long one is left out of what people read, and said to be.
func TestLongCursorIsLeftOut(t *testing.T) {
	st := newStage(t)
	long := strings.Repeat("x", 60000)
	require.Zero(t, st.run(t, "set h "+long+" v; set h y v"), st.out.String())
	require.Zero(t, st.run(t, "full_scan --no_value -n 1"), st.out.String())
	require.Contains(t, st.out.String(), "use -o json to see it")
	require.Less(t, st.out.Len(), 2*len(long), "the record alone")
}
