package command

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

// hasBackup puts a backup b1 of the tables a and b into every store.
func (s *testShell) hasBackup(previews ...string) {
	s.says("backup.list", `[{"ID":"b1","Ended":"1970-01-01T00:00:01Z","Tables":[{"Name":"a"},{"Name":"b"}]}]`)
	s.says("backup.place", `{"Owner":{"Cluster":"arion"}}`)
	s.says("backup.check", previews...)
	s.says("backup.restore", "7")
	s.says("backup.abandon", "")
}

func TestRestoreOfAllTables(t *testing.T) {
	scenario(t, "latest is each table's own", func(t *testing.T, s *testShell) {
		s.hasBackup(`{"UntilMS":9000}`, `{"UntilMS":5000}`)
		s.ok("backup restore file:x all --until latest -r 1")
		require.Equal(t, []string{"file:x b1 a a until=9000 replicas=1", "file:x b1 b b until=5000 replicas=1"}, s.asked("backup.restore"))
	})
	for second, shows := range map[string]string{
		`{"UntilMS":5000,"NameTaken":true}`: `"b" already`,
		`{"UntilMS":5000,"Gap":"a hole"}`:   "a hole",
		`{}`:                                "no changes",
		"error: too few nodes":              "too few nodes",
	} {
		scenario(t, "none is made: "+shows, func(t *testing.T, s *testShell) {
			s.hasBackup(`{"UntilMS":9000}`, second)
			require.Contains(t, s.ends(ExitFailed, "backup restore file:x all --until latest"), shows)
			require.Empty(t, s.asked("backup.restore"))
		})
	}
	scenario(t, "users come only after all tables", func(t *testing.T, s *testShell) {
		s.hasBackup("{}")
		s.says("backup.users", "{}")
		s.says("backup.restore", "7", "error: frozen")
		s.ends(ExitFailed, "backup restore file:x all --users")
		require.Equal(t, []string{"file:x b1 look"}, s.asked("backup.users"))
	})
}

func TestAdvisedMomentIsJustBeforeTheLoss(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.hasBackup(`{"UntilMS":9000,"Losses":[{"UnixMS":7250,"What":"clear_data"}]}`)
		advice := regexp.MustCompile(`--until \S+`).FindString(s.ok("backup restore file:x a --dry-run"))
		s.ok("backup restore file:x a --as c " + advice)
		require.Equal(t, []string{"file:x b1 a c until=7249 replicas=-"}, s.asked("backup.restore"))
	})
}

func TestWaitingForARestore(t *testing.T) {
	const line, running = "backup restore file:x a --as c --wait", `[{"Table":"c","Replicas":3}]`
	scenario(t, "a damaged one is taken away", func(t *testing.T, s *testShell) {
		s.hasBackup("{}")
		s.says("backup.restores", running, `[{"Table":"c","Damage":"wrong checksum"}]`)
		require.Contains(t, s.ends(ExitFailed, line), "wrong checksum")
		require.Equal(t, []string{"c"}, s.asked("backup.abandon"))
	})
	scenario(t, "an interrupt lets it go on", func(t *testing.T, s *testShell) {
		s.hasBackup("{}")
		s.says("backup.restores", running)
		s.ctrlCAfter(time.Second)
		s.ends(ExitInterrupted, line)
		require.Empty(t, s.asked("backup.abandon"))
	})
	scenario(t, "it is restored only if the table is there", func(t *testing.T, s *testShell) {
		s.hasBackup("{}")
		s.says("backup.restores", running, "[]")
		s.ends(ExitNotFound, line)
		s.kv.CreateTable("c", 2)
		require.Equal(t, "restored", s.ok(line))
	})
}

func TestMistakesAboutBackups(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.hasBackup("{}")
		s.rejects(map[string]string{
			"backup restore file:x all --as c":          "--as",
			"backup restore file:x a --users":           "--users",
			"backup restore file:x a --until yesterday": "yesterday",
			"backup restore file:x z":                   `table "z"`,
			"backup create file:x --every 59s":          "at least one minute",
			"backup verify file:x":                      "file:///DIR/x",
		})
		require.Empty(t, s.asked("backup.restore"))
	})
}

func TestRestoreAnnouncesDroppedDuplications(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.Printer.Quiet = false
		for _, line := range []string{"backup restore file:x all --dry-run", "backup restore file:x all"} {
			s.hasBackup("{}", `{"Duplicated":true}`)
			require.Contains(t, s.ok(line), "duplications of b are not restored")
			s.hasBackup("{}")
			require.NotContains(t, s.ok(line), "duplications")
		}
	})
}

func TestRestoreOfUsers(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.hasBackup("{}")
		s.says("backup.users", `{"Free":["ada"],"Taken":["root"]}`)
		s.ok("backup restore file:x all")
		require.Empty(t, s.asked("backup.users"), "old passwords come back only on request")
		require.Regexp(t, `and ada.*left unchanged: root`, s.ok("backup restore file:x all --users --dry-run"))
		s.ok("backup restore file:x all --users")
		require.Equal(t, []string{"file:x b1 look", "file:x b1 look", "file:x b1 add"}, s.asked("backup.users"))
	})
}

// After a mistaken clear_data the table still exists, and the dry run is how one finds the moment.
func TestDryRunShowsTheArchiveOfATakenName(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.hasBackup(`{"NameTaken":true,"UntilMS":9000,"Gap":"a hole"}`)
		require.Regexp(t, `(?s)would be refused.*up to 1970-01-01T00:00:09Z; a hole`, s.ok("backup restore file:x a --dry-run"))
	})
}

func TestBackupMustHaveEndedByTheMoment(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.hasBackup("{}")
		s.ok("backup restore file:x a --until 1970-01-01T00:00:01Z")
		s.rejects(map[string]string{"backup restore file:x a --until 1970-01-01T00:00:00.999Z": "no backup from before"})
	})
}

// The size in the plan is what an operator compares with the free disk space.
func TestPlanOfARestoreCountsTheChosenTables(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.hasBackup("{}")
		s.says("backup.list", `[{"ID":"b1","Tables":[{"Name":"a","Bytes":100},{"Name":"b","Bytes":20}]}]`)
		require.Contains(t, s.ok("backup restore file:x all --dry-run"), "a, b from backup b1: 120 bytes")
		require.Contains(t, s.ok("backup restore file:x b --as c --dry-run"), `b from backup b1 as "c": 20 bytes`)
	})
}

// An age is turned into a moment once, so that all tables and their checks agree on it however long
// each takes.
func TestRestoreSendsWhatItHasChecked(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.hasBackup("{}")
		s.kv.Script(fakekv.Match{RPC: frame.RPCCLICall}, 0, fakekv.Action{Delay: time.Second, Answer: s.texts.answer})
		options := fmt.Sprintf(" until=%d replicas=2", time.Now().Add(-time.Hour).UnixMilli())

		s.ok("backup restore file:x all --until 1h -r 2")
		want := []string{"file:x b1 a a" + options, "file:x b1 b b" + options}
		require.Equal(t, want, s.asked("backup.check"))
		require.Equal(t, want, s.asked("backup.restore"))
	})
}

// Abandoning deletes a table. Only damage of that very table is a reason for it.
func TestWhatAFailedRestoreLeaves(t *testing.T) {
	for name, tc := range map[string]struct {
		status    string
		started   int
		abandoned []string
	}{
		"the first is damaged":  {`[{"Table":"a","Damage":"bad"}]`, 1, []string{"a"}},
		"the second is damaged": {`[{"Table":"b","Damage":"bad"}]`, 2, []string{"b"}},
		"the poll is refused":   {"error: no leader", 1, nil},
	} {
		scenario(t, name, func(t *testing.T, s *testShell) {
			s.hasBackup("{}")
			s.kv.CreateTable("a", 2)
			s.says("backup.restores", tc.status)
			s.ends(ExitFailed, "backup restore file:x all --wait")
			require.Len(t, s.asked("backup.restore"), tc.started)
			require.Equal(t, tc.abandoned, s.asked("backup.abandon"))
		})
	}
}
