package command

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/fakekv"
)

const (
	drainMoving = node2 + "  draining  leaders=1  replicas=4  copies=0  stuck=0  moving"
	drainStuck  = node2 + "  draining  leaders=0  replicas=4  copies=0  stuck=4  stuck"
	drainDone   = node2 + "  draining  leaders=0  replicas=0  copies=0  stuck=0  drained"
)

// After a wait that ends with 0, a script switches the node off or deletes an older backup.
func TestJobWait(t *testing.T) {
	const backingUp = `[{"Name":"n","Run":"b2"}]`
	toSplit := strings.Replace(twoShards, "serves", "is to split", 1)
	for name, tc := range map[string]struct {
		job, command string
		answers      []string
		exit         int
	}{
		"drained":            {"drain:" + node2, "node.drain-status", []string{drainMoving, drainDone}, ExitOK},
		"drained before":     {"drain:" + node2, "node.drain-status", []string{drainDone}, ExitOK},
		"stuck for a moment": {"drain:" + node2, "node.drain-status", []string{drainStuck, drainMoving, drainDone}, ExitOK},
		"stuck drain":        {"drain:" + node2, "node.drain-status", []string{drainMoving, drainStuck}, ExitFailed},
		"drain called off":   {"drain:" + node2, "node.drain-status", []string{drainMoving, "no node is being drained"}, ExitFailed},
		"drain of another":   {"drain:" + node1, "node.drain-status", []string{drainDone}, ExitNotFound},
		"split":              {"split:temp.0", "shard.list", []string{strings.Replace(twoShards, "serves", "splits", 1), twoShards}, ExitOK},
		"split that waited":  {"split:temp.0", "shard.list", []string{toSplit, toSplit, strings.Replace(twoShards, "7fff", "3fff", 1)}, ExitOK},
		"cancelled split":    {"split:temp.0", "shard.list", []string{toSplit, toSplit, twoShards}, ExitFailed},
		"loaded before":      {"bulk_load:temp", "bulk_load.list", []string{`[{"table":"temp","load":{"id":1,"state":"succeeded"}}]`}, ExitOK},
		"failed load":        {"bulk_load:temp", "bulk_load.list", []string{`[{"table":"temp","load":{"id":1,"state":"failed"}}]`}, ExitFailed},
		"backup":             {"backup:n", "backup.plans", []string{backingUp, `[{"Name":"n","Last":{"ID":"b2"}}]`}, ExitOK},
		"failed backup":      {"backup:n", "backup.plans", []string{backingUp, `[{"Name":"n","Last":{"ID":"b2","Error":"full"}}]`}, ExitFailed},
		"cancelled backup":   {"backup:n", "backup.plans", []string{backingUp, `[]`}, ExitFailed},
		"restore":            {"restore:temp", "backup.restores", []string{`[{"Table":"temp"}]`, "[]"}, ExitOK},
		"damaged restore":    {"restore:c", "backup.restores", []string{`[{"Table":"c","Damage":"bad"}]`}, ExitFailed},
		"cancelled restore":  {"restore:c", "backup.restores", []string{`[{"Table":"c"}]`, "[]"}, ExitNotFound},
	} {
		scenario(t, name, func(t *testing.T, s *testShell) {
			s.says(tc.command, tc.answers...)
			s.ctrlCAfter(time.Minute)
			s.ends(tc.exit, "job wait "+tc.job)
			require.GreaterOrEqual(t, len(s.asked(tc.command)), len(tc.answers))
		})
	}
}

func TestProgressOfAJobIsSaidOnce(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.Printer.Quiet = false
		s.says("node.drain-status", drainMoving, drainMoving, drainMoving, drainDone)
		require.Equal(t, 1, strings.Count(s.ok("job wait drain:"+node2), "4 replicas"))
	})
}

func TestJobCancel(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for job, sent := range map[string]string{
			"drain:" + node2: "node.resume " + node2,
			"backup:n":       "backup.cancel n",
			"restore:c":      "backup.abandon c",
			"split:temp.0":   "shard.split temp.0 cancel",
		} {
			command, args, _ := strings.Cut(sent, " ")
			s.says(command, "OK")
			s.ok("job cancel " + job)
			require.Equal(t, []string{args}, s.asked(command))
		}
		s.rejects(map[string]string{
			"job cancel compact:temp":   "cannot be cancelled",
			"job cancel bulk_load:temp": "bulk_load cancel temp",
			"job cancel drain:":         "is not a job name",
			"job show " + node2:         "is not a job name",
		})
	})
}

// Whether a script goes on must not depend on whether the backup ends before or during the wait.
func TestWaitForABackupThatHasEnded(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for plans, exit := range map[string]int{
			`[{"Name":"n","Last":{"ID":"b1"}}]`:                ExitOK,
			`[{"Name":"n","Last":{"ID":"b1","Error":"full"}}]`: ExitFailed,
			`[{"Name":"n"}]`:                        ExitNotFound,
			`[{"Name":"other","Last":{"ID":"b1"}}]`: ExitNotFound,
		} {
			s.says("backup.plans", plans)
			assert.Equal(t, exit, s.run("job wait backup:n"), plans)
		}
	})
}

func TestCancellingABackupWarnsOfItsSchedule(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		require.Contains(t, s.ok("job cancel backup:nightly --dry-run"), "no further backups")
	})
}

func TestEveryListedJobCanBeShownAndAwaited(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.kv.Script(fakekv.Match{RPC: frame.RPCQueryManualCompactStatus}, 0, fakekv.Action{Reply: &wire.QueryAppManualCompactResponse{Err: codeOK, Progress: new(int32(0))}})
		s.says("shard.list", strings.Replace(twoShards, "serves", "splits", 1))
		s.says("backup.plans", `[{"Name":"n","Run":"b2"}]`)
		s.says("backup.restores", `[{"Table":"a:b"}]`)
		s.says("bulk_load.list", bulkLoadsWith(setting.LoadStaging, ""))
		s.says("node.drain-status", drainMoving)
		rows := strings.Fields(s.cells("job,percent", "job list"))
		require.ElementsMatch(t, []string{"split:1.0,", "compact:temp,0", "compact:other,0", "backup:n,", "restore:a:b,", "bulk_load:temp,", "drain:" + node2 + ","}, rows)
		for _, row := range rows {
			name, _, _ := strings.Cut(row, ",")
			require.Equal(t, row, s.cells("job,percent", "job show "+name))
			s.ctrlCAfter(s.Timeout + poll/2)
			s.ends(ExitInterrupted, "job wait "+name)
		}
		for _, cancel := range []string{"shard.split", "node.resume", "backup.cancel", "backup.abandon"} {
			require.Empty(t, s.asked(cancel), "an interrupt ends only the wait")
		}
	})
}

func TestNoWaitHangsOnASilentServer(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("ls")
		s.kv.Script(fakekv.Match{}, 0, fakekv.Action{Silence: true})
		for _, job := range []string{"split:temp.0", "compact:temp", "backup:n", "restore:c", "bulk_load:temp", "drain:n:1"} {
			s.ctrlCAfter(s.Timeout + time.Second)
			s.ends(ExitUnreachable, "job wait "+job)
		}
	})
}

// A script repeats a command after status 3, which promises that nothing was applied. Once a job
// has started, a failed poll must therefore end with status 7, and say how to go on waiting.
func TestLosingContactWhileWaitingForAJob(t *testing.T) {
	faults := map[string]func(*fakekv.Node){"hangs": (*fakekv.Node).Pause, "dies": (*fakekv.Node).Stop}
	for job, line := range map[string]string{
		"compact:temp":   "compact start temp",
		"backup:once":    "backup create file:x",
		"restore:c":      "backup restore file:x a --as c",
		"bulk_load:temp": "bulk_load start temp file:x",
		"drain:" + node2: "node drain " + node2,
	} {
		for name, fault := range faults {
			scenario(t, job+", the meta server "+name, func(t *testing.T, s *testShell) {
				s.jobsNeverEnd()
				time.AfterFunc(poll/2, func() { fault(s.kv.Meta(0)) })
				shown := s.ends(ExitInDoubt, line+" --wait")
				require.Contains(t, shown, "has started")
				require.Contains(t, shown, "job wait "+job)
			})
		}
	}
}

// jobsNeverEnd has the servers accept a job of each kind, and report it as running from then on.
func (s *testShell) jobsNeverEnd() {
	s.adminReplies(frame.RPCStartManualCompact, &wire.StartAppManualCompactResponse{Err: codeOK})
	s.adminReplies(frame.RPCQueryManualCompactStatus, &wire.QueryAppManualCompactResponse{Err: codeOK, Progress: new(int32(1))})
	s.says("backup.create", "b2")
	s.says("backup.plans", `[{"Name":"once","Run":"b2"}]`)
	s.hasBackup("{}")
	s.says("backup.restores", `[{"Table":"c"}]`)
	s.says("bulk_load.start", "OK")
	s.says("bulk_load.list", bulkLoadsWith(setting.LoadStaging, ""))
	s.says("node.drain", "OK")
	s.says("node.drain-status", drainMoving)
}

// adminReplies gives a call the same reply from now on.
func (s *testShell) adminReplies(rpc string, reply frame.Message) *fakekv.Rule {
	return s.kv.Script(fakekv.Match{RPC: rpc}, 0, fakekv.Action{Reply: reply})
}

// textCommandsFailAfter lets n more text commands through, and applies fault to all later ones.
func (s *testShell) textCommandsFailAfter(n int, fault fakekv.Action) *fakekv.Rule {
	rule := s.kv.Script(fakekv.Match{RPC: frame.RPCCLICall}, 0, fault)
	if n > 0 {
		s.kv.Script(fakekv.Match{RPC: frame.RPCCLICall}, n, fakekv.Action{Answer: s.texts.answer})
	}
	return rule
}

// The servers turn busy at each text command of a verb in turn. The verb may call itself safe to
// repeat exactly as long as it has started nothing.
func TestBusyServerAtEveryStepOfAJob(t *testing.T) {
	for _, tc := range []struct {
		line, start string
		steps       int
	}{
		{"backup create file:x --wait", "backup.create", 3},
		{"backup restore file:x all --users", "backup.restore", 7},
		{"bulk_load start temp file:x --wait", "bulk_load.start", 2},
		{"node drain --wait " + node2, "node.drain", 2},
	} {
		for step := range tc.steps {
			scenario(t, fmt.Sprint(tc.start, " step ", step), func(t *testing.T, s *testShell) {
				s.jobsNeverEnd()
				s.says("backup.plans", `[{"Name":"once","Last":{"ID":"b2"}}]`)
				s.says("backup.users", "{}")
				s.textCommandsFailAfter(step, fakekv.Action{Error: "ERR_BUSY"})

				status := s.run(tc.line)
				if len(s.asked(tc.start)) > 0 {
					require.Equal(t, ExitInDoubt, status, s.errs.String())
				} else {
					require.Equal(t, ExitBusy, status, s.errs.String())
				}
			})
		}
	}
}

// A job on a small table ends before a script gets to wait for it. That must not be an error.
func TestWaitForAJobThatHasEnded(t *testing.T) {
	scenario(t, "a restored table names its backup", func(t *testing.T, s *testShell) {
		s.says("backup.restores", "[]")
		s.ends(ExitNotFound, "job wait restore:temp")
		restored := map[string]string{setting.RestoredFrom: "file:x b1 skip-bad temp"}
		require.NoError(t, admin.New(s.Client).SetEnvs(t.Context(), "temp", restored))
		require.Equal(t, "restore:temp is done", s.ok("job wait restore:temp"))
	})
	scenario(t, "an abandoned restore stops a script", func(t *testing.T, s *testShell) {
		s.says("backup.restores", "[]")
		require.True(t, s.Stops(s.run("job wait restore:gone")))
	})
	scenario(t, "a compaction stays at 100 percent", func(t *testing.T, s *testShell) {
		s.adminReplies(frame.RPCQueryManualCompactStatus, &wire.QueryAppManualCompactResponse{Err: base.ErrorCodeOf(code.InvalidState)})
		s.ends(ExitNotFound, "job wait compact:temp")
		s.adminReplies(frame.RPCQueryManualCompactStatus, &wire.QueryAppManualCompactResponse{Err: codeOK, Progress: new(int32(100))})
		s.ok("job wait compact:temp")
	})
	scenario(t, "a split leaves no record, so none is claimed", func(t *testing.T, s *testShell) {
		s.says("shard.list", twoShards)
		require.NotContains(t, s.ok("job wait split:temp.0"), "is done")
		require.Equal(t, "0000-7fff", s.object("job wait split:temp.0")["slots"])
		s.ends(ExitUsage, "job wait split:temp.2")
	})
}

func TestWaitDoesNotReportTheSuccessOfAnotherJob(t *testing.T) {
	load := func(id uint64, state setting.LoadState) string {
		return `[{"Table":"temp","Load":` + setting.BulkLoad{ID: id, State: state}.String() + `}]`
	}
	scenario(t, "bulk load", func(t *testing.T, s *testShell) {
		s.says("bulk_load.start", "OK")
		s.says("bulk_load.list", load(1, setting.LoadStaging), load(2, setting.LoadSucceeded))
		require.Contains(t, s.ends(ExitFailed, "bulk_load start temp s3://b --wait"), "another load has replaced it")
	})
	const first, second = `[{"Table":"temp","From":"file:x 1 0 a"}]`, `[{"Table":"temp","From":"file:x 2 0 a"}]`
	for name, next := range map[string]string{"second restore": second, "new empty table": "[]"} {
		scenario(t, name, func(t *testing.T, s *testShell) {
			s.says("backup.restores", first, next, "[]")
			require.Contains(t, s.ends(ExitFailed, "job wait restore:temp"), "its name now belongs to another table")
		})
	}
}
