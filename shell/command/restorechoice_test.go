package command

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	backups "github.com/arionkv/arion/backup/plan"
)

const archivedTo9 = `{"UntilMS":9000}`

// knownAs is a table that archives to the place, and gets its names at the seconds 1, 2 and so on.
func knownAs(number int64, names ...string) backups.Known {
	k := backups.Known{Number: number, ArchivedHere: true}
	for i, name := range names {
		k.Names = append(k.Names, backups.Naming{UnixMS: int64(1000 * (i + 1)), Name: name})
	}
	return k
}

func ownerOf(tables ...backups.Known) backups.Place {
	return backups.Place{Owner: backups.Catalog{Cluster: "old", Tables: tables}}
}

// hasPlace gives every store these backups and this catalog.
func (s *testShell) hasPlace(list string, place backups.Place, previews ...string) {
	text, err := json.Marshal(place)
	require.NoError(s.t, err)
	s.hasBackup(previews...)
	s.says("backup.list", list)
	s.says("backup.place", string(text))
}

const (
	nightly = `{"ID":"b1","Plan":"nightly","All":true,"Tables":[{"Name":"a","Number":1},{"Name":"b","Number":2}]}`
	ofThen  = `{"ID":"b2","Plan":"once","Tables":[{"Name":"then","Number":3}]}`
)

func TestRestoreOfANameThatChangedHands(t *testing.T) {
	swapped := ownerOf(knownAs(1, "a", "broken"), knownAs(2, "b"), knownAs(3, "then", "a"))
	scenario(t, "it follows the name", func(t *testing.T, s *testShell) {
		s.hasPlace("["+nightly+","+ofThen+"]", swapped, archivedTo9)
		out := s.ok("backup restore file:x a --as c --until latest")
		require.Equal(t, []string{"file:x b2 then c until=9000 replicas=-"}, s.asked("backup.restore"))
		require.Contains(t, out, "c: as of 1970-01-01T00:00:09Z, from table then in backup b2")
		require.Contains(t, out, "--backup b1 to restore that table")
	})
	scenario(t, "an earlier moment has the former table", func(t *testing.T, s *testShell) {
		s.hasPlace("["+nightly+","+ofThen+"]", swapped, archivedTo9)
		s.ok("backup restore file:x a --as c --until 1970-01-01T00:00:01.5Z")
		require.Equal(t, []string{"file:x b1 a c until=1500 replicas=-"}, s.asked("backup.restore"))
	})
	moved := knownAs(1, "a")
	moved.ArchivedHere, moved.Envs = false, map[string]string{"changes.archive": "file:y"}
	succeeded, successor := ownerOf(knownAs(1, "a")), knownAs(9, "a")
	successor.Names[0].UnixMS = 20_000
	succeeded.Guests = []backups.Catalog{{Cluster: "new", Tables: []backups.Known{successor}}}
	unset, zero := knownAs(1, "a"), knownAs(1, "a")
	unset.Envs, zero.Envs = map[string]string{"changes.archive": "file:x"}, map[string]string{"changes.archive": "file:x", "changes.keep": "0"}
	for shows, place := range map[string]backups.Place{
		"given to another table": swapped, "is now file:y": ownerOf(moved), `cluster "new"`: succeeded,
		"changes.keep is unset": ownerOf(unset), "unset or 0": ownerOf(zero),
	} {
		scenario(t, "refused unless the backup is named: "+shows, func(t *testing.T, s *testShell) {
			s.hasPlace("["+nightly+"]", place, archivedTo9)
			require.Contains(t, s.ends(ExitFailed, "backup restore file:x a --as c --until latest"), shows)
			require.Empty(t, s.asked("backup.restore"))
			require.Contains(t, s.ok("backup restore file:x a --as c --until latest --backup b1"), shows)
		})
	}
	scenario(t, "without a catalog it warns", func(t *testing.T, s *testShell) {
		s.hasPlace("["+nightly+"]", backups.Place{Foreign: true}, archivedTo9)
		require.Contains(t, s.ok("backup restore file:x a --as c --until latest"), "by their names in the backups")
	})
	scenario(t, "without a catalog and an owner it warns", func(t *testing.T, s *testShell) {
		s.hasPlace("["+nightly+"]", backups.Place{}, archivedTo9)
		require.Contains(t, s.ok("backup restore file:x a --as c --until latest"), "by their names in the backups")
	})
	scenario(t, "a copy in another cluster is no successor", func(t *testing.T, s *testShell) {
		s.hasPlace("["+nightly+"]", succeeded, `{"UntilMS":99000}`)
		s.ok("backup restore file:x a --as c --until latest")
	})
}

func TestAllIsEachTablesNewestBackup(t *testing.T) {
	const older, ofA = `{"ID":"b0","Plan":"other","Tables":[{"Name":"gone","Number":8}]}`, `{"ID":"b2","Plan":"once","Tables":[{"Name":"a","Number":1}]}`
	simulate(t, func(t *testing.T, s *testShell) {
		s.hasPlace("["+older+","+nightly+","+ofA+"]", backups.Place{}, "{}")
		s.ok("backup restore file:x all")
		require.Equal(t, []string{"file:x b2 a a until=- replicas=-", "file:x b1 b b until=- replicas=-"}, s.asked("backup.restore"))
	})
}

func TestRestoreOfAllNamesWhatItLeavesOut(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		renamed, unsaved := knownAs(1, "a", "people"), knownAs(5, "cache")
		renamed.Envs = map[string]string{"default_ttl": "60", "storage.model": "bins", "bins.indexes": `[{"name":"by_age","bin":"age","type":"numeric","of":"default"}]`}
		unsaved.ArchivedHere = false
		place := ownerOf(renamed, knownAs(2, "b", ""), knownAs(4, "fresh"), unsaved)
		place.Foreign, place.Owner.Plans = true, []backups.Plan{{Name: "nightly", Every: 86400, Keep: 14}}
		s.hasPlace("["+nightly+"]", place, `{"UntilMS":9000,"Envs":{"changes.archive":"file:x"}}`, `{"UntilMS":3000,"DroppedMS":2000}`)

		out := s.ends(ExitFailed, "backup restore file:x all --until latest")
		require.Equal(t, []string{"file:x b1 a people until=9000 replicas=-"}, s.asked("backup.restore"), "the dropped table limits nobody")
		for _, want := range []string{"people: as of 1970-01-01T00:00:09Z", "renamed to people", "index by_age", "setting default_ttl", "table b is not restored",
			"table fresh is not restored", "table cache is not restored", "--name nightly --every 24h0m0s --keep 14", "belongs to another cluster"} {
			require.Contains(t, out, want)
		}
	})
}

func TestLatestThatLiesWithinTheNewestBackup(t *testing.T) {
	const first, second = `{"ID":"19700101-000001-p","Tables":[{"Name":"a","Number":1}]}`, `{"ID":"19700101-000005-p","Tables":[{"Name":"a","Number":1}]}`
	for previews, want := range map[[2]string]string{
		{`{"UntilMS":6000,"SavedMS":7000}`, `{"UntilMS":6000,"SavedMS":2000}`}: "file:x 19700101-000001-p a a until=6000 replicas=-",
		{`{"UntilMS":4000,"SavedMS":7000}`, `{"UntilMS":4000,"SavedMS":2000}`}: "file:x 19700101-000005-p a a until=- replicas=-",
	} {
		simulate(t, func(t *testing.T, s *testShell) {
			s.hasPlace("["+first+","+second+"]", backups.Place{}, previews[:]...)
			s.ok("backup restore file:x a --until latest")
			require.Equal(t, []string{want}, s.asked("backup.restore"))
		})
	}
}

func TestEmptyArgumentsOfBackupsMeanNothing(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.hasBackup("{}")
		s.rejects(map[string]string{
			`backup create file:x ""`:             "list of tables is empty",
			`backup create , --to file:x`:         "list of tables is empty",
			`backup create file:x --keep=-1`:      "from 0",
			`backup create file:x --name ""`:      "--name is empty",
			`backup create file:x --every ""`:     "--every is empty",
			`backup restore file:x a --until ""`:  "--until is empty",
			`backup restore file:x a --backup ""`: "--backup is empty",
		})
		require.Empty(t, s.asked("backup.create"))
		require.Contains(t, s.ok("backup create file:x --keep 2 --dry-run"), "newest 2 backups of each table")
	})
}

func TestRestoreSaysThatTheBackupIsOlderThanTheArchive(t *testing.T) {
	const warning = "the changes of c are not archived"
	archived := knownAs(1, "a")
	archived.Envs = map[string]string{"changes.archive": "file:x", "changes.keep": "900"}
	for envs, want := range map[string][]string{
		`{}`: {warning,
			"changes.archive of c is restored to its value in the backup (unset); it was later changed to file:x"},
		`{"changes.archive":"file:x"}`: {warning},
		`{"changes.archive":"file:x","changes.keep":"600"}`: {"changes.keep of c is restored to its value in the backup " +
			"(600); it was later changed to 900"},
	} {
		scenario(t, envs, func(t *testing.T, s *testShell) {
			s.hasPlace("["+nightly+"]", ownerOf(archived), `{"Envs":`+envs+`}`)
			out := s.ok("backup restore file:x a --as c")
			require.Equal(t, want[0] == warning, strings.Contains(out, warning), out)
			require.Contains(t, out, want[len(want)-1])
		})
	}
}

func TestArchiveThatBeginsAfterTheBackupOffersNoMoment(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.hasBackup(`{"Gap":"a hole"}`)
		require.Regexp(t, "(?s)a hole; only the backup itself can be restored.*backup list", s.ends(ExitFailed, "backup restore file:x a --as c --until latest"))
	})
}
