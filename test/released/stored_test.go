package released

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/embedded"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

var errDifferent = errors.New("the records differ")

const oldestFixture, newestFixture = "testdata/0b606ae2/killed.tar.gz", "testdata/56f3b96f/killed.tar.gz"

func TestStoredDataOpens(t *testing.T) {
	checkFixtures(t, newestFixture)
	if !testing.Short() {
		checkFixtures(t, oldestFixture)
	}
}

// TestEveryFixtureRestores gives this build every format that released builds have stored. Its oneboxes have
// the default timeouts and starve beside other packages' long tests, so make test-full runs this package alone.
func TestEveryFixtureRestores(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	checkFixtures(t, fixtures(t)...)
}

// fixtures lists the archives of all formats. A format has one archive of killed servers, and one of stopped servers.
func fixtures(t *testing.T) []string {
	archives, err := filepath.Glob("testdata/*/*.tar.gz")
	require.NoError(t, err)
	require.NotEmpty(t, archives)
	return archives
}

func TestEveryFormatHasBothFixtures(t *testing.T) {
	archives := fixtures(t)
	require.Subset(t, archives, []string{
		oldestFixture, "testdata/8b1512bd/killed.tar.gz", "testdata/b1cd5b32/killed.tar.gz",
	})
	for _, archive := range archives {
		pair := []string{filepath.Dir(archive) + "/killed.tar.gz", filepath.Dir(archive) + "/stopped.tar.gz"}
		require.Contains(t, pair, archive)
		require.Subset(t, archives, pair)
	}
}

func TestOldestAndNewestFixturesAreNamed(t *testing.T) {
	archives, err := filepath.Glob("testdata/*/killed.tar.gz")
	require.NoError(t, err)
	byTime := func(a, b string) int { return writtenAt(t, a).Compare(writtenAt(t, b)) }
	require.Equal(t, oldestFixture, slices.MinFunc(archives, byTime))
	require.Equal(t, newestFixture, slices.MaxFunc(archives, byTime), "set newestFixture to the new fixture")
}

// writtenAt returns the time of an archive's first entry.
func writtenAt(t *testing.T, archive string) time.Time {
	file, err := os.Open(archive)
	require.NoError(t, err)
	defer file.Close()
	unzipped, err := gzip.NewReader(file)
	require.NoError(t, err)
	first, err := tar.NewReader(unzipped).Next()
	require.NoError(t, err)
	return first.ModTime
}

// checkFixtures compares every record, restores the backups, imports the files, and goes on working with the old data.
func checkFixtures(t *testing.T, archives ...string) {
	for _, archive := range archives {
		t.Run(fixtureName(archive), func(t *testing.T) {
			inOwnNetwork(t, func() {
				s, want := unpackFixture(t, archive)
				s.checkFixture(want)
			})
		})
	}
}

func fixtureName(archive string) string {
	return strings.TrimSuffix(strings.TrimPrefix(archive, "testdata/"), ".tar.gz")
}

// fixturesExpire is shortly before the first certificate or TTL in any fixture ends.
var fixturesExpire = time.Date(2036, time.December, 1, 0, 0, 0, 0, time.UTC)

func unpackFixture(t *testing.T, archive string) (s *site, want expected) {
	now, written := time.Now(), writtenAt(t, archive)
	if now.Before(written) || now.After(fixturesExpire) {
		skip.Missing(t, fmt.Sprintf("a clock between %s and %s, when this fixture's certificates and TTLs are valid",
			written.Format(time.DateTime), fixturesExpire.Format(time.DateOnly)))
	}
	s = newSite(t, t.TempDir(), cluster.Binary(t))
	unpack(t, archive, s.dir)
	require.NoError(t, json.Unmarshal([]byte(readFile(t, s.path("expected.json"))), &want))
	return s, want
}

// openFixture verifies the files, starts the onebox, and compares its contents.
func (s *site) openFixture(want expected) (*client.Client, func(syscall.Signal)) {
	for _, node := range []string{"meta1", "replica1", "replica2", "replica3"} {
		require.Contains(s.t, s.run("offline", "verify", "onebox/"+node), " 0 problems")
	}
	s.run("backup", "verify", "file://"+s.path("backups/nightly"))
	copied, err := embedded.OpenReadOnly(s.path("embedded"))
	require.NoError(s.t, err)
	s.requireCopy(copied, want.AtBackup["users"])

	// Without this mark, the onebox would add a Redis database to the settings of the oldest fixtures.
	require.NoError(s.t, os.WriteFile(s.path("onebox/redis-database"), nil, 0o600))
	end := s.start("onebox", "--dir", "onebox") // as make run does
	require.Equal(s.t, max(want.Level, release.Minimum), s.level())
	c := s.connect()
	s.hasCache = want.AtEnd[cachePart] != nil
	got := s.contents(c)
	for part, lines := range want.AtEnd {
		require.Equal(s.t, lines, got[part], part)
	}
	return c, end
}

func (s *site) checkFixture(want expected) {
	c, end := s.openFixture(want)
	s.checkDisks()
	if want.HasLarge {
		s.checkLargeRecord(c)
	}
	s.checkClientFiles(c, want)
	s.checkRestores(c, want)
	s.checkCacheRestores(want)
	if want.HasPatterns {
		s.checkPatterns(c)
	}
	if want.HasLazy {
		s.checkLargeHashes()
	}
	if want.HasRenewed {
		s.checkRenewedHash()
	}
	if want.HasRecordIndex {
		s.checkIndex(c)
	}
	if want.HasArrays {
		s.checkArrays(c)
	}
	if want.HasElements {
		s.checkElements(c)
	}
	if want.HasGroup {
		s.checkGroup(c)
	}
	if want.HasSwap {
		s.checkSwappedTables()
	}
	if want.Readings != nil {
		s.checkReadings(c, want)
		s.checkGenerations(c)
	}
	if want.HasLedger {
		s.checkLedger(c, want)
	}
	s.shell("recall gone")
	require.Equal(s.t, want.Dropped, s.records(c, "gone"))
	s.checkOldRecordsAreKeys()
	s.checkWorkGoesOn(c)
	users := s.records(c, "users")
	end(syscall.SIGTERM)

	s.checkSecured(want.Token, users)
}

var keysOfLine = regexp.MustCompile(`^("(?:[^"\\]|\\.)*") ("(?:[^"\\]|\\.)*") ("(?:[^"\\]|\\.)*")`)

// requireCopy looks up each record in an embedded copy, and closes it.
func (s *site) requireCopy(r *embedded.Reader, records []string) {
	counts := map[string]int{}
	for _, line := range records {
		var parts [3]string
		for i, quoted := range keysOfLine.FindStringSubmatch(line)[1:] {
			parts[i], _ = strconv.Unquote(quoted) // recordLine has quoted it
		}
		value, found := r.Get([]byte(parts[0]), []byte(parts[1]))
		require.True(s.t, found, line)
		require.Equal(s.t, parts[2], string(value), line)
		counts[parts[0]]++
	}
	for hashKey, count := range counts {
		require.Len(s.t, r.Scan([]byte(hashKey), nil), count, hashKey)
	}
	require.NoError(s.t, r.Close())
}

func (s *site) checkClientFiles(c *client.Client, want expected) {
	require.Equal(s.t, `"user 0.07"`, strings.TrimSpace(s.run("--ctx", "kept", "-q", "get", "user 0.07", "name")))

	copied, err := embedded.Open(s.t.Context(), []string{metaAddr}, "users", s.path("embedded"), embedded.Options{})
	require.NoError(s.t, err)
	s.requireCopy(copied, want.AtEnd["users"])

	for _, format := range []string{"jsonl", "csv", "bin"} {
		s.shell(fmt.Sprintf("create from_%[1]s -p 2 -r 1; use from_%[1]s; import users.%[1]s", format))
		require.Equal(s.t, want.AtBackup["users"], s.records(c, "from_"+format), format)
	}
	s.shell("create from_bins --model bins -r 1; use from_bins; bins import shop.jsonl")
	require.Equal(s.t, unordered(want.AtBackup["shop"]), unordered(s.binRecords(c, "from_bins")))

	// Each of the 30 hash keys of the last round had three records written, and five had one more change.
	before := readFile(s.t, s.path("users.changes"))
	s.shell(fmt.Sprintf("changes users --copy --to users.changes -n %d", 3*len(want.Changed)+5))
	added, kept := strings.CutPrefix(readFile(s.t, s.path("users.changes")), before)
	require.True(s.t, kept, "the feed began anew")
	var changed []string
	for line := range strings.Lines(added) {
		var change struct {
			HashKey struct{ UTF8 string } `json:"hash_key"`
		}
		require.NoError(s.t, json.Unmarshal([]byte(line), &change))
		changed = append(changed, change.HashKey.UTF8)
	}
	require.Equal(s.t, want.Changed, slices.Compact(slices.Sorted(slices.Values(changed))))
}

// unordered leaves out of the lines of bins what a file of JSON objects does not keep: the generation, and the order of the bins.
func unordered(lines []string) (all [][]string) {
	for _, line := range lines {
		line = regexp.MustCompile(`generation \d+`).ReplaceAllString(line, "")
		all = append(all, slices.Sorted(strings.FieldsSeq(line)))
	}
	return all
}

func (s *site) checkRestores(c *client.Client, want expected) {
	restore := func(suffix, flags string) {
		for _, table := range []string{"users", "shop", "jobs"} {
			s.shell(fmt.Sprintf("backup restore file:nightly %[1]s --as %[1]s%s -r 1 --wait %s", table, suffix, flags))
		}
	}
	restore("_then", "--backup "+want.Backup)
	require.Equal(s.t, want.AtBackup["users"], s.records(c, "users_then"))
	require.Equal(s.t, want.AtBackup["shop"], s.binRecords(c, "shop_then"))
	require.Equal(s.t, want.AtBackup["jobs"], s.orderedRecords(c, "jobs_then"))

	restore("_last", "--backup "+want.Backup+" --until "+want.Archived)
	require.Equal(s.t, want.AtEnd["users"], s.records(c, "users_last"))
	require.Equal(s.t, want.AtEnd["shop"], s.binRecords(c, "shop_last"))
	require.Equal(s.t, want.AtEnd["jobs"], s.orderedRecords(c, "jobs_last"))
}

// checkWorkGoesOn writes on top of the old data: the duplication sends it, and the open transaction gives way.
func (s *site) checkWorkGoesOn(c *client.Client) {
	_, err := c.Table("users").Incr(s.t.Context(), []byte("user 0.02"), []byte("visits"), 1)
	require.NoError(s.t, err)
	require.Contains(s.t, s.settled(c)["mirror"], `"user 0.02" "visits" "8" expires 0`)

	shop := s.bins(c, "shop")
	for _, name := range []string{lockedFrom, lockedTo} {
		record := client.BinName("people", name)
		s.eventually("the open transaction to be undone", func() error {
			_, err := shop.Operate(s.t.Context(), record, []bins.Op{client.BinAdd("balance", 1)}, client.BinWrite{})
			return err
		})
		got, err := shop.Get(s.t.Context(), record.Set, record.Digest)
		require.NoError(s.t, err)
		balance, _ := got.Int("balance")
		require.EqualValues(s.t, 101, balance, name)
	}
}

// checkSecured starts the same directories as separate servers with the old certificates, and logs in as the old user.
func (s *site) checkSecured(token string, users []string) {
	require.NoError(s.t, os.Rename(s.path("certs"), s.path("onebox/certs")))
	s.startServers()

	require.Equal(s.t, users, s.records(s.connect(client.WithCertificate(s.path("onebox/certs/clients/root"))), "users"))
	for _, proof := range []client.Option{client.WithPassword("ada", password), client.WithToken(func(context.Context) (string, error) { return token, nil })} {
		table := s.connect(client.WithAuthority(s.path("onebox/certs/ca.crt")), proof).Table("users")
		_, err := table.Get(s.t.Context(), []byte("user 0.07"), []byte("name"))
		require.NoError(s.t, err)
		require.ErrorIs(s.t, table.Del(s.t.Context(), []byte("user 0.07"), []byte("name")), client.ErrDenied)
	}
}

// startServers starts the directories of the onebox as separate servers.
func (s *site) startServers(flags ...string) (stop func()) {
	stop = func() { s.script("stop") }
	s.t.Cleanup(stop)
	s.script(append(flags, "start", "--metas", "1",
		"--meta-port", strconv.Itoa(metaPort), "--replica-port", strconv.Itoa(replicaPort))...)
	return stop
}

// script runs scripts/cluster.sh on the directories of the onebox.
func (s *site) script(args ...string) {
	script, err := filepath.Abs(filepath.Join(checkout, "scripts/cluster.sh"))
	require.NoError(s.t, err)
	cmd := exec.Command(script, append(args, "--dir", s.path("onebox"))...)
	cmd.Dir, cmd.Env = s.dir, append(slices.Concat(os.Environ(), s.env), "ARION="+s.program)
	out, err := cmd.CombinedOutput()
	require.NoError(s.t, err, "%s", out)
}
