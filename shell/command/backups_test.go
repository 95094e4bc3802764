package command

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	backups "github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
)

func TestBackupArguments(t *testing.T) {
	for line, want := range map[string]string{
		"file:x":                               "once file:x every=- keep=-",
		"file:x a,b c":                         "once file:x every=- keep=- a b c",
		"all --to file:x":                      "once file:x every=- keep=-",
		"a b --to file:x":                      "once file:x every=- keep=- a b",
		"file:x --name n --every 24h --keep 7": "n file:x every=86400 keep=7",
	} {
		scenario(t, line, func(t *testing.T, s *testShell) {
			s.says("backup.create", "b2")
			s.ok("backup create " + line)
			require.Equal(t, []string{want}, s.asked("backup.create"))
		})
	}
}

// Exit status 0 of --wait is what a script deletes its older backups by.
func TestWaitingForABackup(t *testing.T) {
	const running = `[{"Name":"once","Run":"b2","Last":{"ID":"b1"}}]`
	for name, tc := range map[string]struct {
		plans, shows string
		exit         int
	}{
		"repeated":          {`[{"Name":"once","Last":{"ID":"b2","Bytes":9,"Sent":12}}]`, "sent more than once", ExitOK},
		"whole":             {`[{"Name":"once","Last":{"ID":"b2","Bytes":9,"Sent":4}}]`, "9 bytes, 4 of them sent", ExitOK},
		"failed":            {`[{"Name":"once","Last":{"ID":"b2","Error":"store is full"}}]`, "store is full", ExitFailed},
		"plan is gone":      {`[]`, "cancelled", ExitFailed},
		"only an older one": {`[{"Name":"once","Last":{"ID":"b1"}}]`, "cancelled", ExitFailed},
		"of another plan":   {`[{"Name":"other","Last":{"ID":"b2"}}]`, "cancelled", ExitFailed},
		"no leader":         {"error: no leader", "no leader", ExitFailed},
		"interrupted":       {running, "interrupted", ExitInterrupted},
	} {
		scenario(t, name, func(t *testing.T, s *testShell) {
			s.says("backup.create", "b2")
			s.says("backup.plans", running)
			time.AfterFunc(2*s.Timeout, func() { s.says("backup.plans", tc.plans) })
			s.ctrlCAfter(3 * s.Timeout)
			require.Contains(t, s.ends(tc.exit, "backup create file:x --wait"), tc.shows)
		})
	}
}

func TestStatesOfPlans(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("backup.plans", `[{"Every":3600,"Run":"b2","Last":{"Error":"full"}}, {"Every":5400,"Last":{"Error":"full"}}, {"Every":86400}, {}]`)
		require.Equal(t, "1h,makes b2 1h30m0s,failed: full 24h,waits ,done", s.cells("every,state", "backup plans"))
	})
}

func TestVerifyReadsEveryByte(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		url := "file://" + t.TempDir()
		at, err := store.Options{Dir: "/"}.Open(url)
		require.NoError(t, err)
		s.ends(ExitFailed, "backup verify "+url)

		file := backup.File{Name: "7.sst", Size: 4, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte("good")))}
		m := backup.Manifest{ID: "20261217-030000", Tables: []backup.Table{{Name: "temp", Shards: []backup.Shard{{Files: []backup.File{file}}}}}}
		require.NoError(t, m.Write(t.Context(), at))
		s.ends(ExitFailed, "backup verify "+url)
		for content, exit := range map[string]int{"good": ExitOK, "gold": ExitFailed} {
			require.NoError(t, at.Put(t.Context(), backup.ObjectOf(file.SHA256, nil), 4, strings.NewReader(content)))
			s.ends(exit, "backup verify "+url)
		}
	})
}

func TestDamagedBackupIsListedAmongTheOthers(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("backup.list", `[{"ID":"b1","Trouble":"cut"},{"ID":"b2","Tables":[{"Name":"a"},{"Name":"b"}]}]`)
		require.Equal(t, `b1,,cut b2,"a,b",`, s.cells("backup,tables,trouble", "backup list file:x"))
	})
}

// backup verify is for the day when the cluster is gone. A sound older backup must not vouch for a
// damaged newer one, nor for one that does not exist.
func TestWhichBackupIsVerified(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.Metas = nil
		url := "file://" + t.TempDir()
		at, err := store.Options{Dir: "/"}.Open(url)
		require.NoError(t, err)
		lost := backup.File{Name: "7.sst", Size: 4, SHA256: strings.Repeat("0", 64)}
		for id, files := range map[string][]backup.File{"20261216-030000": nil, "20261217-030000": {lost}} {
			m := backup.Manifest{ID: id, Tables: []backup.Table{{Name: "temp", Shards: []backup.Shard{{Files: files}}}}}
			require.NoError(t, m.Write(t.Context(), at))
		}

		verify := "backup verify " + url
		s.ends(ExitFailed, verify)
		s.ok(verify + " --backup 20261216-030000")
		s.ends(ExitFailed, verify+" --backup 20261215-030000")
		require.Contains(t, s.ends(ExitFailed, verify+" --backup 20261216-030000 --key_file no.key"), "no.key")
	})
}

// Without --wait the verb returns at once, with what a script needs to wait later.
func TestBackupInTheBackground(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("backup.create", "b2")
		result := s.object("backup create file:x --name n --every 1m")
		require.Equal(t, "b2", result["backup"])
		require.Equal(t, "n", result["plan"])
		require.Empty(t, s.asked("backup.plans"))
	})
}

// Monitoring reads the age of the last backup here. A plan that has made none has no time, not 1970.
func TestLastBackupOfEachPlan(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		text, err := json.Marshal([]backups.Plan{
			{Name: "new"},
			{Name: "old", Tables: []string{"a"}, Last: backups.Result{ID: "b1", UnixSec: 86400, Bytes: 9}},
		})
		require.NoError(t, err)
		s.says("backup.plans", string(text))
		require.Equal(t, "new,all,,,0 old,a,b1,1970-01-02T00:00:00Z,9", s.cells("plan,tables,last,ended,bytes", "backup plans"))
	})
}
