package released

import (
	"encoding/base64"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/test/launch"
)

var (
	writeWith = flag.String("released.program", "", "the build of arion that writes fixtures; see make-fixture.sh")
	writeTo   = flag.String("released.dir", "", "the empty directory that fixtures are written to")
)

// Whatever a fixture must still hold when it is opened is kept for forty years. Certificates and
// the TTLs of bins cannot last longer than ten; write the fixtures again before then.
const (
	tenYears = 3650 * 24 * time.Hour
	forever  = 40 * 365 * 24 * time.Hour
	password = "a fixture's password"
)

// expected is the file expected.json of a fixture: what the build that wrote it answered.
type expected struct {
	AtBackup       contents // when the backup, the exports, the cursor and the embedded copy were made
	AtEnd          contents
	Dropped        []string // the records of the dropped table
	Changed        []string // the hash keys that were written or deleted after the cursor, in the order of their names
	Backup         string   // its id
	Archived       string   // a moment after the last write that the archive had reached
	Token          string   // of the user ada
	HasLarge       bool     // a record of model bins above 1 MB
	HasPatterns    bool     // indexes and writes whose patterns follow the rules of different levels
	HasLazy        bool     // large hashes that rules have changed
	HasRenewed     bool     // a large hash whose expiry a transaction has extended
	HasSwap        bool
	HasArrays      bool
	HasElements    bool
	HasGroup       bool
	HasRecordIndex bool
	HasRestored    bool // a table that was restored to a moment among transactions
	HasLedger      bool // transactions across hash keys
	Level          int  // the release level, or 0 in fixtures below level 15
	Readings       *readings
}

// TestWriteFixtures is the tool behind test/released/make-fixture.sh.
func TestWriteFixtures(t *testing.T) {
	if *writeWith == "" {
		t.Skip("writes fixtures; test/released/make-fixture.sh runs it")
	}
	for name, signal := range map[string]syscall.Signal{"stopped": syscall.SIGTERM, "killed": syscall.SIGKILL} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(*writeTo, name)
			require.NoError(t, os.MkdirAll(filepath.Join(dir, "backups"), 0o700))
			newSite(t, dir, *writeWith).writeFixture(signal)
		})
	}
}

// writeFixture writes in three rounds. A restart after the first puts it into RocksDB's files, the backup
// holds the first two, and the third is in the archive and, after a kill, in the raft log alone.
func (s *site) writeFixture(ending syscall.Signal) {
	onebox := launch.OneboxArgs("onebox", metaPort)
	s.createDisks()
	end := s.start(onebox...)
	var want expected
	s.createTables()
	want.Level = s.level()
	want.Token = s.createUsers()
	c := s.connect()
	s.createIndexAndModule(c)
	s.writeRound(c, 0)
	want.Dropped = s.records(c, "gone")
	s.shell(fmt.Sprintf("drop gone -r %.0f; shard split users.0; job wait split:users.0; table double users", forever.Seconds()))
	end(syscall.SIGTERM)

	end = s.start(onebox...)
	c = s.connect()
	s.writeRound(c, 1)
	want.HasSwap = s.swapTables()
	want.HasRecordIndex = s.writeIndex(c)
	want.HasArrays = s.writeArrays()
	want.HasElements = s.writeElements(c)
	want.HasGroup = s.writeGroup()
	want.Readings = s.createReadings()
	if want.HasLedger = s.createLedger(c); want.HasLedger {
		s.writeLedger(c)
	}
	s.shell("shard split users.1; job wait split:users.1; backup create file:nightly --name nightly --every 350400h --keep 2 --wait")
	want.Backup = strings.TrimPrefix(strings.TrimSpace(s.rows("backup list file:nightly", "backup")[0]), "backup=")
	want.AtBackup = s.settled(c)
	s.writeClientFiles(len(want.AtBackup["users"]))

	want.Changed = s.writeRound(c, 2)
	want.HasLarge = s.writeLargeRecord(c)
	want.HasPatterns = s.writePatterns(c)
	want.HasLazy = s.writeLargeHashes()
	want.HasRenewed = want.HasLazy
	if want.Readings != nil {
		s.changeReadings(c, want.Readings)
		s.writeGenerations(c)
	}
	if want.HasLedger {
		s.writeLedger(c)
	}
	s.shell("remote_command -t replica-server replica.compare") // leaves a marker in each log
	s.leaveWorkOpen(c)
	want.AtEnd = s.settled(c)
	want.Archived = time.Now().Add(time.Second).UTC().Format(time.RFC3339)
	archived := []string{"users", "shop", "jobs"}
	if s.hasCache {
		archived = append(archived, "cache")
	}
	if want.HasLedger {
		archived = append(archived, "ledger")
	}
	for _, table := range archived {
		s.eventually("the archive to catch up", func() error {
			_, err := s.try("--meta", metaAddr, "backup", "restore", "file:nightly", table, "--as", "probe", "--until", want.Archived, "--dry-run")
			return err
		})
	}
	if want.HasLedger {
		want.HasRestored = true
		s.shell("backup restore file:nightly ledger --as ledger_restored --wait --until " + want.Archived)
		want.AtEnd["tables"] = s.tables(c)
		defer s.keepMoving(c)()
	}
	end(ending)

	for part, lines := range want.AtEnd {
		require.NotEmpty(s.t, lines, part)
	}
	require.Len(s.t, want.AtEnd["users"], 3*usersLeftInRound+1)
	text, err := json.MarshalIndent(want, "", " ")
	require.NoError(s.t, err)
	require.NoError(s.t, os.WriteFile(s.path("expected.json"), text, 0o600))
}

func (s *site) createTables() {
	envs := fmt.Sprintf("changes.keep=%.0f,changes.archive=file:nightly", forever.Seconds())
	archived := "-e " + envs
	s.shell("create users -p 4 " + archived + ",storage.shards=1,business.info=fixture; create shop --model bins " + archived +
		"; create jobs --model ordered " + archived + "; create gone -p 2 -r 1; dup add users --to " + metaAddr + " --as mirror")
	s.hasCache = s.createCache(envs)
}

// createUsers also makes the certificates with which the servers can be secured, and a profile. It returns a token.
func (s *site) createUsers() string {
	s.env = append(s.env, "ARION_NEW_PASSWORD="+password)
	s.shell("role set auditor read,list; grant ada auditor users; grant bob writer 'sh*'; user passwd ada")
	s.run("cert", "init", "--dir", "certs")
	for _, name := range []string{"meta1", "replica1", "replica2", "replica3"} {
		s.run("cert", "node", name, "127.0.0.1", "--days", "3650", "--dir", "certs")
	}
	s.run("cert", "client", "root", "--days", "3650", "--dir", "certs")
	require.NoError(s.t, os.Remove(s.path("certs/ca.key")))
	s.run("ctx", "add", "kept", metaAddr, "--default_table", "users", "--default_timeout", "1m")
	token := regexp.MustCompile(`"token":"([^"]+)"`).FindStringSubmatch(s.shell("token create ada -o json"))
	require.NotNil(s.t, token)
	return token[1]
}

func (s *site) createIndexAndModule(c *client.Client) {
	require.Equal(s.t, "ok", s.info(c, "sindex-create:ns=shop;set=people;indexname=by_age;bin=age;type=numeric"))
	source := base64.StdEncoding.EncodeToString([]byte("function balance(rec) return rec.balance end"))
	require.Equal(s.t, "ok", s.info(c, "udf-put:filename=bank.lua;udf-type=LUA;content="+source))
}

// usersLeftInRound is what a round adds to the table users.
const usersLeftInRound = 30*3 - 2 + 3

// writeRound uses each kind of write on each model, and returns the hash keys that it has changed in the table users.
func (s *site) writeRound(c *client.Client, round int) (changed []string) {
	ctx, users, shop, jobs := s.t.Context(), c.Table("users"), s.bins(c, "shop"), c.Table("jobs").Ordered()
	done := func(_ any, err error) { s.t.Helper(); require.NoError(s.t, err) }
	key := func(i int) []byte { return fmt.Appendf(nil, "user %d.%02d", round, i) }
	for i := range 30 {
		changed = append(changed, string(key(i)))
		done(nil, users.MultiSet(ctx, key(i), []client.Record{{SortKey: []byte("name"), Value: key(i)}, {Value: []byte{0, 0xff, byte(i), '\\', '\n'}}}))
		done(nil, users.SetTTL(ctx, key(i), []byte("token\x00"), []byte("=1+1"), forever+time.Duration(i)*time.Hour))
		ttl := time.Duration(i%2) * tenYears
		done(shop.Operate(ctx, client.BinName("people", string(key(i))), []bins.Op{
			client.BinAdd("age", int64(i)), client.BinAdd("balance", 100), {Code: bins.OpWrite, Particle: bins.ParticleString, Name: "name", Value: key(i)},
		}, client.BinWrite{TTL: ttl}))
		done(jobs.Put(ctx, "/jobs/"+string(key(i)), []byte("waits"), client.Under("state", "waits")))
	}
	done(nil, users.Del(ctx, key(0), []byte("name")))
	done(nil, users.SetTTL(ctx, key(1), []byte("name"), []byte("expires at once"), time.Second))
	done(users.Incr(ctx, key(2), []byte("visits"), 7))
	done(users.CheckAndSet(ctx, key(3), client.Check{SortKey: []byte("name"), Type: client.ValueExist}, client.Put{SortKey: []byte("checked")}))
	done(users.Txn(key(4)).Then(client.PutMutation([]byte("atomic"), []byte("step"), 0)).Commit(ctx))

	done(shop.Operate(ctx, client.BinName("people", string(key(0))), nil, client.BinWrite{Remove: true}))
	done(nil, shop.Transact(ctx, func(tx *client.BinTxn) error { return transfer(s, tx, key(1), key(2)) }))

	done(jobs.Put(ctx, "/jobs/"+string(key(1)), []byte("runs"), client.Under("state", "runs")))
	done(nil, jobs.Delete(ctx, "/jobs/"+string(key(0))))
	done(nil, jobs.DeleteRange(ctx, "/jobs/"+string(key(20)), "/jobs/"+string(key(25))))
	done(jobs.Append(ctx, "/jobs/event", []byte("began"), nil))
	if s.hasCache {
		s.writeCache(round)
	}
	if round == 0 {
		done(nil, users.Set(ctx, nil, []byte("no hash key"), nil))
		done(nil, c.Table("gone").SetTTL(ctx, key(0), nil, []byte("recalled"), forever))
		done(nil, users.Set(ctx, key(5), []byte("wiped"), nil))
		done(nil, users.Wipe(ctx, client.Wipe{SortKey: []byte("wiped")}))
	}
	s.eventually("the short TTL to pass", func() error {
		if exists, err := users.Exist(ctx, key(1), []byte("name")); exists || err != nil {
			return fmt.Errorf("exists: %t, error: %w", exists, err)
		}
		return nil
	})
	return changed
}

func transfer(s *site, tx *client.BinTxn, from, to []byte) error {
	_, err := tx.Operate(s.t.Context(), client.BinName("people", string(from)), []bins.Op{client.BinAdd("balance", -10)}, client.BinWrite{})
	if err == nil {
		_, err = tx.Operate(s.t.Context(), client.BinName("people", string(to)), []bins.Op{client.BinAdd("balance", 10)}, client.BinWrite{})
	}
	return err
}

// The records that the open transaction has locked.
const lockedFrom, lockedTo = "user 0.08", "user 2.08"

func (s *site) leaveWorkOpen(c *client.Client) {
	jobs := c.Table("jobs").Ordered()
	session, err := jobs.Session("host-1", 5*time.Minute)
	require.NoError(s.t, err)
	_, err = jobs.Put(s.t.Context(), "/jobs/owned", []byte("up"), client.OwnedBy(session))
	require.NoError(s.t, err)
	session.Abandon()
	require.NoError(s.t, transfer(s, s.bins(c, "shop").Begin(30*time.Second), []byte(lockedFrom), []byte(lockedTo)))
}

// settled returns the contents once the duplicate has caught up.
func (s *site) settled(c *client.Client) contents {
	s.eventually("the duplicate to catch up", func() error {
		if !slices.Equal(s.records(c, "users"), s.records(c, "mirror")) {
			return errDifferent
		}
		return nil
	})
	return s.contents(c)
}

// writeClientFiles makes what clients keep: exports, a feed's file with its cursor, and an embedded copy.
func (s *site) writeClientFiles(records int) {
	s.shell("use users; export users.jsonl; export users.csv; export users.bin; use shop; bins export shop.jsonl")
	s.shell(fmt.Sprintf("changes users --copy --to users.changes -n %d", records))
	s.start("follow", "--meta", metaAddr, "--table", "users", "--dir", "embedded")(syscall.SIGTERM)
}
