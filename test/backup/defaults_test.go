package backup_test

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
)

// withBuckets runs a test in virtual time, on a cluster with the tables users and orders. Every s3:// URL refers to
// memory: s3://a to the bucket that the test receives, and s3://b to another.
func withBuckets(t *testing.T, change func(string, *config.Config), test func(f *fixture, a bucket)) {
	a := newBucket()
	serveBuckets(t, map[string]store.Store{"a": a, "b": newBucket()})
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		f := fixtureOf(t, w.Start(cluster.Options{Metas: 1, Replicas: 1, Change: change, Log: io.Discard}))
		for _, name := range []string{"users", "orders"} {
			f.must("create " + name + " -r 1 -e storage.shards=1")
			f.must("set key sort secret-of-" + name + " --table " + name)
		}
		test(f, a)
	})
}

func (f *fixture) refuses(line, why string) {
	f.Helper()
	out, ok := f.try(line)
	require.False(f, ok, "%s: %s", line, out)
	require.Contains(f, out, why, line)
}

// intervals returns the interval of each plan, in hours.
func (f *fixture) intervals() map[string]int64 {
	plans, err := f.admin.BackupPlans(f.ctx)
	require.NoError(f, err)
	all := map[string]int64{}
	for _, p := range plans {
		all[p.Name] = p.Every / 3600
	}
	return all
}

// contents returns the tables of each backup in s3://a, once old backups have been deleted.
func (f *fixture) contents() (all []string) {
	time.Sleep(5 * time.Second)
	backups, err := f.admin.Backups(f.ctx, "s3://a")
	require.NoError(f, err)
	for _, b := range backups {
		var names []string
		for _, t := range b.Tables {
			names = append(names, t.Name)
		}
		all = append(all, strings.Join(names, ","))
	}
	return all
}

// protection returns the tables that are reported as protected, and the codes of doctor's findings on backups.
func (f *fixture) protection() (tables, codes []string) {
	findings, now, err := f.admin.Doctor(f.ctx, 0)
	require.NoError(f, err)
	for _, t := range now.Tables {
		state := now.Coverage.Of(t.ID).State
		require.NotEqual(f, plan.ProtectionUnknown, state, t.Name)
		if state == plan.Protected {
			tables = append(tables, t.Name)
		}
	}
	for _, found := range findings {
		if strings.HasPrefix(found.Subject, "backups ") {
			codes = append(codes, found.Code)
		}
	}
	return tables, codes
}

func (f *fixture) protects(want ...string) {
	f.Helper()
	tables, codes := f.protection()
	require.ElementsMatch(f, want, tables)
	require.Empty(f, codes)
}

func TestUnnamedBackupReplacesNoRecurringPlan(t *testing.T) {
	withBuckets(t, nil, func(f *fixture, _ bucket) {
		const daily = "backup create s3://a users --every 24h --keep 14 --wait"
		f.must(daily)
		f.must(daily)
		for range 2 {
			f.must("backup create s3://b orders --wait")
			require.Equal(f, map[string]int64{"once": 24, "once-2": 0}, f.intervals())
		}
		id, err := f.admin.StartBackup(f.ctx, admin.BackupOptions{To: "s3://a", Tables: []string{"users"}, Keep: 1})
		require.NoError(f, err)
		made, err := f.admin.WaitBackup(f.ctx, admin.DefaultPlan, id)
		require.NoError(f, err)
		require.Equal(f, "once-2", plan.NameIn(made.ID))
		require.Len(f, f.contents(), 3, "it deletes none of the daily backups")

		f.must("backup create s3://a orders --every 2h --wait")
		require.Equal(f, map[string]int64{"once": 24, "once-2": 2}, f.intervals())
		f.refuses("backup create s3://a users --every 12h", "--name once")
		f.refuses("backup create s3://a users --every 12h --dry-run", "--name once")
		f.must("backup create s3://a users --every 12h --name once --wait")
		require.Equal(f, map[string]int64{"once": 12, "once-2": 2}, f.intervals())
	})
}

func TestKeepDeletesOnlyWhatNewerBackupsReplace(t *testing.T) {
	withBuckets(t, nil, func(f *fixture, _ bucket) {
		for _, step := range []struct{ before, tables, want string }{
			{"", "users", "users"},
			{"", "orders", "users orders"},
			{"", "orders", "users orders"},
			{"table rename users people", "people", "orders people"},
			{"table swap people orders", "people", "people people"},
			{"", "all", "orders,people"},
			{"drop orders -r 1", "people", "orders,people people"},
			{"", "all", "people"},
			{"create old -r 1", "old", "people old"},
			{"drop old -r 1", "all", "old people"},
			{"create old -r 1", "old", "people old"},
			{"", "all", "people,old"},
			{"drop old", "all", "people,old people"}, // it can still be recalled
		} {
			if step.before != "" {
				f.must(step.before)
				time.Sleep(time.Minute) // until a dropped table has been purged
			}
			f.must("backup create " + step.tables + " --to s3://a --keep 1 --wait")
			require.Equal(f, step.want, strings.Join(f.contents(), " "), step)
		}
	})
}

func writeKey(t *testing.T, digit string) string {
	path := filepath.Join(t.TempDir(), "key")
	require.NoError(t, os.WriteFile(path, []byte(strings.Repeat(digit, 64)), 0o600))
	return path
}

func (b bucket) changeFiles(change func([]byte) []byte) {
	for _, o := range b.below("files/") {
		content, _ := b.objects.Load(o.Name)
		b.objects.Store(o.Name, change(bytes.Clone(content.([]byte))))
	}
}

func TestDamagedFileIsUploadedAgain(t *testing.T) {
	truncate := func(content []byte) []byte { return content[:len(content)/2] }
	flip := func(content []byte) []byte {
		if len(content) > 0 {
			content[len(content)-1] ^= 1
		}
		return content
	}
	for name, key := range map[string]string{"plain": "", "encrypted": writeKey(t, "1")} {
		t.Run(name, func(t *testing.T) {
			withBuckets(t, func(_ string, c *config.Config) { c.Backup.KeyFile = key }, func(f *fixture, a bucket) {
				const create = "backup create s3://a users --wait"
				verify := "backup verify s3://a --key_file=" + key
				repairs := func() {
					f.Helper()
					tables, codes := f.protection()
					require.Empty(f, tables)
					require.Equal(f, []string{"backup-lost"}, codes)
					f.must(create)
					f.protects("users")
					f.must(verify)
				}
				f.must(create)
				require.Contains(f, f.must(create), " 0 of them sent")

				a.changeFiles(truncate)
				f.refuses("backup restore s3://a users --as copy", "bytes instead of")
				repairs()

				a.changeFiles(flip)
				f.refuses(verify, "files/")
				repairs()

				a.changeFiles(flip)
				f.refuses("backup restore s3://a users --as copy --wait", "files/")
				_, _ = f.command("backup.abandon", "copy") // unless the shell has done so
				repairs()

				a.changeFiles(flip)
				f.refuses(verify, "files/")
				a.changeFiles(flip) // the operator repairs the files
				f.must(verify)
				f.must("backup restore s3://a users --as copy --wait")
				require.Contains(f, f.must("get key sort --table copy"), "secret-of-users")
			})
		})
	}
}

func TestArchiveWorksAsSoonAsItIsSet(t *testing.T) {
	withBuckets(t, nil, func(f *fixture, _ bucket) {
		keeps := func(table, want string) {
			f.Helper()
			t, err := f.admin.GetTable(f.ctx, table)
			require.NoError(f, err)
			require.Equal(f, want, t.Envs[setting.KeepChanges])
		}
		f.must("envs set changes.archive s3://a --table users")
		keeps("users", "86400")
		f.must("backup create s3://a users --wait")
		f.must("set key sort later --table users")
		time.Sleep(15 * time.Second)
		f.must("backup restore s3://a users --as copy --until latest --wait")
		require.Contains(f, f.must("get key sort --table copy"), "later")

		const why = "would store nothing"
		f.refuses("envs del changes.keep --table users", why)
		f.refuses("envs set changes.keep 0 --table users", why)
		f.refuses("envs set changes.archive s3://a changes.keep 0 --table orders", why)
		f.refuses("create idle -r 1 -e changes.archive=s3://a,changes.keep=0", why)
		f.must("envs set changes.keep 600 --table users")
		keeps("users", "600")
		f.must("envs del changes.keep changes.archive --table users")
		keeps("users", "")

		f.must("envs set changes.keep 600 --table orders")
		f.must("envs set changes.archive s3://a --table orders")
		keeps("orders", "600")
		f.must("create notes -r 1 -e changes.archive=s3://a")
		keeps("notes", "86400")
	})
}

func TestServersAgreeOnTheKeyBeforeAnyUpload(t *testing.T) {
	one, other := writeKey(t, "1"), writeKey(t, "2")
	for name, keys := range map[string]struct{ meta, replica string }{
		"meta server only": {one, ""}, "replica server only": {"", one}, "different keys": {one, other},
	} {
		t.Run(name, func(t *testing.T) {
			change := func(server string, c *config.Config) {
				c.Backup.KeyFile = keys.replica
				if strings.HasPrefix(server, "meta") {
					c.Backup.KeyFile = keys.meta
				}
			}
			withBuckets(t, change, func(f *fixture, a bucket) {
				f.refuses("backup create s3://a users --wait", "disagree on the encryption key")
				require.Empty(f, a.below(""))

				f.must("envs set changes.archive s3://a --table users")
				f.must("set key sort early --table users")
				time.Sleep(15 * time.Second)
				require.Empty(f, a.below("changes/"), "before the first backup")

				// The location has been claimed while the replica server was down.
				stores, err := store.Configured("", keys.meta)
				require.NoError(f, err)
				at, err := stores.Open("s3://a")
				require.NoError(f, err)
				require.NoError(f, at.Put(f.ctx, store.Mark, 4, strings.NewReader("test")))
				f.must("set key sort later --table users")
				time.Sleep(15 * time.Second)
				require.Empty(f, a.below("changes/"))
			})
		})
	}
}

// No request can reach Amazon: withBuckets replaces the S3 client.
func TestNewLocationNeedsAnEndpointWithoutAPath(t *testing.T) {
	withBuckets(t, nil, func(f *fixture, a bucket) {
		for url, why := range map[string]string{
			"s3://a?endpoint=": "endpoint is empty", "s3://a?region=north&endpoint": "endpoint is empty",
			"s3://a?endpoint=http://127.0.0.1:9/storage/s3": "would be ignored",
		} {
			f.refuses("backup create "+url+" users", why)
			f.refuses("backup create "+url+" users --every 1h", why)
			f.refuses("envs set changes.archive "+url+" --table users", why)
		}
		require.Empty(f, a.below(""))
		f.must("backup create s3://a?endpoint=http://127.0.0.1:9/ users --wait")
	})
}

func TestRestoreWaitsForTheFirstFileOfAShard(t *testing.T) {
	withBuckets(t, nil, func(f *fixture, _ bucket) {
		now := func() string { return time.Now().UTC().Format(time.RFC3339Nano) }
		for i, until := range []func() string{now, func() string { return "latest" }} {
			name := fmt.Sprint("notes", i)
			f.must("create " + name + " -r 1 -e changes.archive=s3://a,storage.shards=1")
			f.must("set key sort first --table " + name)
			f.must("backup create s3://a " + name + " --wait --name " + name)
			f.must(fmt.Sprintf("backup restore s3://a %s --as %[1]s_new --until %s --wait", name, until()))
			require.Contains(f, f.must("get key sort --table "+name+"_new"), "first")
		}
		for i := range 5 { // the split meets each phase of the archive's rounds
			time.Sleep(1100 * time.Millisecond)
			f.must("shard split notes0.0")
			f.must(fmt.Sprint("set key sort split", i, " --table notes0"))
			time.Sleep(time.Millisecond)
			f.must(fmt.Sprintf("backup restore s3://a notes0 --as split%d --until %s --wait", i, now()))
			require.Contains(f, f.must(fmt.Sprint("get key sort --table split", i)), fmt.Sprint("split", i))
		}
	})
}

func TestNewLocationNeedsAnEndpointWhileTheEnvironmentSetsOne(t *testing.T) {
	for _, variable := range []string{"AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3"} {
		t.Run(variable, func(t *testing.T) {
			t.Setenv("AWS_ENDPOINT_URL", "")
			t.Setenv("AWS_ENDPOINT_URL_S3", "")
			withBuckets(t, nil, func(f *fixture, a bucket) {
				f.must("backup create s3://b users --wait")
				f.must("backup cancel once")
				f.Setenv(variable, "http://127.0.0.1:9")
				for _, line := range []string{
					"backup create s3://a users", "envs set changes.archive s3://a --table users",
					"create notes -r 1 -e changes.archive=s3://a",
				} {
					f.refuses(line, variable+" is set")
				}
				require.Empty(f, a.below(""))

				f.must("backup create s3://b users --wait")
				f.must("envs set changes.archive s3://b --table users")
				f.must("backup restore s3://b users --as copy --wait")
				f.must("backup create s3://a?endpoint=http://127.0.0.1:9 users --wait")
			})
		})
	}
}

func TestProtectedMeansThatARestoreWouldWork(t *testing.T) {
	withBuckets(t, nil, func(f *fixture, a bucket) {
		f.protects()
		orders, err := f.admin.GetTable(f.ctx, "orders")
		require.NoError(f, err)
		f.must("drop orders")
		f.must("backup create s3://a --wait")
		f.must(fmt.Sprint("table recall ", orders.ID))
		f.protects("users")

		f.must("table swap users orders")
		f.protects("orders")
		f.must("backup create s3://b users --wait")
		f.protects("orders", "users")
		f.must("backup cancel once")
		f.must("table rename orders people")
		f.protects("people", "users")

		f.must("backup create s3://a people --name nightly --every 24h --wait")
		for _, gone := range []string{"files/", "backups/"} {
			for _, o := range a.below(gone) {
				a.objects.Delete(o.Name)
			}
			tables, codes := f.protection()
			require.Equal(f, []string{"users"}, tables, gone)
			require.Equal(f, []string{"backup-lost"}, codes, gone)
		}
		f.must("backup cancel nightly")
		f.protects("users")
	})
}
