package docs

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// operator runs the program, and Redis's commands, against a cluster.
type operator struct {
	t   *testing.T
	c   *cluster.Cluster
	dir string
}

func (o operator) arion(format string, args ...any) string {
	o.t.Helper()
	return o.exits(0, format, args...)
}

// exits runs the program, and requires the given exit status.
func (o operator) exits(status int, format string, args ...any) string {
	o.t.Helper()
	line := fmt.Sprintf(format, args...)
	cmd := exec.CommandContext(o.t.Context(), "sh", "-c", `"$0" `+line, cluster.Binary(o.t))
	cmd.Dir = o.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + o.dir, "ARION_META=" + o.c.MetaList(), "ARION_TIMEOUT=1m"}
	out, err := cmd.CombinedOutput()
	require.Equal(o.t, status, cmd.ProcessState.ExitCode(), "%s: %v: %s", line, err, out)
	return string(out)
}

// redis returns a function that sends a command to a database.
func (o operator) redis(database int) func(format string, args ...any) string {
	var conn redis.Conn
	o.c.Eventually("the database exists", func() (err error) {
		conn, err = redis.Dial("tcp", o.c.Addr("replica1"), redis.DialDatabase(database))
		return err
	})
	o.t.Cleanup(func() { _ = conn.Close() })
	return func(format string, args ...any) string {
		o.t.Helper()
		words := strings.Fields(fmt.Sprintf(format, args...))
		reply, err := conn.Do(words[0], redis.Args{}.AddFlat(words[1:])...)
		require.NoError(o.t, err, words[0])
		return fmt.Sprint(reply)
	}
}

// newTable creates a table, and returns a function that sends it Redis's commands. The table gets its database number
// only at the first command.
func (o operator) newTable(name string, database int, flags string) func(format string, args ...any) string {
	o.arion("table create %s -p 4 --shards 2 %s", name, flags)
	var do func(string, ...any) string
	return func(format string, args ...any) string {
		o.t.Helper()
		if do == nil {
			o.arion("--table %s envs set redis.database %d", name, database)
			do = o.redis(database)
		}
		return do(format, args...)
	}
}

const (
	withDefaultTTL = "--envs default_ttl=2592000"
	// deadlineMS is the expiry of the tests' hashes, in the year 2039.
	deadlineMS = 1<<41 + 1
	earlierMS  = deadlineMS/1000*1000 - 3_600_000
	laterMS    = deadlineMS/1000*1000 + 3_600_000
)

func TestExportsAndCopiesKeepEveryExpiry(t *testing.T) {
	skip.IfShort(t)
	o := operator{t, cluster.Start(t, cluster.Options{Replicas: 3}), t.TempDir()}
	source := o.newTable("source", 1, withDefaultTTL)
	o.arion("--table source set s:7 profile '{}' never")
	source("SET text 1")
	source("PERSIST text")
	source("HSET h a {} b {} c {}")
	source("HPEXPIREAT h %d FIELDS 1 b", earlierMS)
	source("HPEXPIREAT h %d FIELDS 1 c", laterMS)
	source("PEXPIREAT h %d", deadlineMS)
	source("HSET fields a {} b {}")
	source("PERSIST fields")
	source("HPEXPIREAT fields %d FIELDS 1 b", earlierMS-1)
	const largeFields = 5000 // more than a page, a batch and a lookup
	var large strings.Builder
	for i := range largeFields {
		fmt.Fprintf(&large, " %d {}", i)
	}
	source("HSET large %s", &large)
	source("PEXPIREAT large %d", deadlineMS)

	database := 1
	check := func(flags string, copyTo func(table string)) {
		t.Helper()
		database++
		table := fmt.Sprint("copy", database)
		do := o.newTable(table, database, flags)
		do("PING")
		copyTo(table)
		ownMS := func(key, fields string) (seconds []int64) { // fields are stored to the second
			for field := range strings.FieldsSeq(fields) {
				var ms int64
				_, err := fmt.Sscanf(do("HPEXPIRETIME %s FIELDS 1 %s", key, field), "[%d]", &ms)
				require.NoError(t, err)
				seconds = append(seconds, (ms+999)/1000*1000)
			}
			return seconds
		}
		require.Equal(t, "-1 -1 -1", do("TTL s:7")+" "+do("TTL text")+" "+do("TTL fields"), table)
		require.Equal(t, []int64{0}, ownMS("s:7", "profile"), table)
		require.Equal(t, []int64{0, earlierMS}, ownMS("fields", "a b"), table)
		require.Equal(t, []int64{0, earlierMS, laterMS}, ownMS("h", "a b c"), table)
		require.Equal(t, []int64{0, 0}, ownMS("large", "0 999"), table)
		require.Equal(t, fmt.Sprint(largeFields), do("HLEN large"), table)
		for _, key := range []string{"h", "large"} {
			require.Equal(t, fmt.Sprint(deadlineMS), do("PEXPIRETIME %s", key), table)
		}
		require.Contains(t, o.arion("--table %s export - --hash_key large --from 999", table), "hash_expires", table)
	}
	for _, ending := range []string{"jsonl", "csv", "tsv", "xlsx", "parquet", "bin"} {
		o.arion("--table source export all.%s", ending)
		check(withDefaultTTL, func(table string) {
			require.NotContains(t, o.arion("--table %s import all.%s --strict", table, ending), "default_ttl")
		})
	}
	check("", func(table string) { o.arion("--table %s import all.jsonl --strict", table) })
	check(withDefaultTTL, func(table string) { o.arion("--table %s import all.jsonl --no_overwrite", table) })
	check(withDefaultTTL, func(table string) {
		o.arion("--table source export documents.jsonl --where '$hash_key != \"text\"'")
		o.arion("--table %s set text '' 1 never", table)
		o.arion("--table %s import documents.jsonl --merge", table)
		o.arion("--table %s import documents.jsonl --merge", table)
	})
	check(withDefaultTTL, func(table string) { o.arion("--table source copy_data -a %s --no_overwrite", table) })
	check(withDefaultTTL, func(table string) { // through a table that has never had a database number
		o.arion("table create between -p 4 " + withDefaultTTL)
		o.arion("--table source copy_data -a between")
		o.arion("--table between copy_data -a %s", table)
	})
	require.Contains(t, o.arion("--table source export - --format csv --fields '*'"),
		"hash_key,sort_key,value,expires,permanent,hash_expires,field_expires\n")

	kept := o.newTable("kept", 100, "")
	kept("HSET h z 1")
	o.arion("--table source copy_data -a kept --no_overwrite")
	require.Equal(t, "-1", kept("TTL h"), "--no_overwrite does not make a stored hash expire")
	require.NotEqual(t, "[-1]", kept("HTTL h FIELDS 1 a"))

	o.arion("table create plain -p 4")
	o.arion("--table plain set a b c")
	o.arion("--table plain set d e f 1h")
	require.Contains(t, o.arion("--table plain export - --format csv"), "value,expires,base64_columns\n")
	o.arion("--table plain export plain.jsonl")
	require.Contains(t, o.arion("--table between import plain.jsonl"), "makes 1 record without an expiry expire")
}

// snapshotOf returns an RDB file with a permanent string, and a hash that has the given fields and expires at atMS.
func snapshotOf(atMS uint64, fields string) []byte {
	file := []byte("REDIS0009\xfe\x00" + "\x00\x01s\x01v")
	if atMS != 0 {
		file = binary.LittleEndian.AppendUint64(append(file, 0xfc), atMS)
	}
	file = append(file, 4, 1, 'h', byte(len(fields)))
	for _, name := range []byte(fields) {
		file = append(file, 1, name, 1, 'v')
	}
	return append(file, "\xff\x00\x00\x00\x00\x00\x00\x00\x00"...)
}

func TestSnapshotsReplaceKeysAndKeepTheirExpiries(t *testing.T) {
	skip.IfShort(t)
	o := operator{t, cluster.Start(t, cluster.Options{Replicas: 3}), t.TempDir()}
	do := o.newTable("sessions", 1, withDefaultTTL)
	do("PING")
	load := func(atMS uint64, fields, flags string) {
		require.NoError(t, os.WriteFile(filepath.Join(o.dir, "dump.rdb"), snapshotOf(atMS, fields), 0o600))
		o.arion("--table sessions import dump.rdb -b 2 %s", flags)
	}
	load(deadlineMS, "abc", "--strict")
	require.Equal(t, "-1", do("TTL s"))
	require.Equal(t, fmt.Sprint(deadlineMS), do("PEXPIRETIME h"))
	require.Equal(t, "[-1 -1 -1]", do("HTTL h FIELDS 3 a b c"))

	do("SET other 1")
	load(0, "acde", "")
	require.Equal(t, "[-1 -2 -1 -1 -1]", do("HTTL h FIELDS 5 a b c d e"))
	require.Equal(t, "-1", do("TTL h"))
	load(deadlineMS, "a", "--dry-run")
	require.Equal(t, "4", do("HLEN h"))
	load(uint64(time.Now().Add(-time.Hour).UnixMilli()), "a", "")
	require.Equal(t, "4 1", do("HLEN h")+" "+do("EXISTS other"), "a key that has expired in the file deletes nothing")

	for _, atMS := range []uint64{laterMS, deadlineMS} {
		load(atMS, "ab", "")
		require.Equal(t, fmt.Sprint(atMS, " [-1 -1 -2]"), do("PEXPIRETIME h")+" "+do("HTTL h FIELDS 3 a b c"))
	}
	do("DEL h s")
	do("SET h text")
	do("HSET s f 1")
	do("PEXPIREAT s %d", deadlineMS)
	load(deadlineMS, "ab", "")
	require.Equal(t, fmt.Sprint("hash ", deadlineMS), do("TYPE h")+" "+do("PEXPIRETIME h"))
	require.Equal(t, "string -1", do("TYPE s")+" "+do("TTL s"))

	// The last field has a value of 2,000 bytes, which the table rejects.
	do = o.newTable("limited", 2, "--envs replica.max_value_size=1024")
	do("HSET h a 1 b 2")
	file := bytes.Replace(snapshotOf(0, "xyz"), []byte("z\x01v"), []byte("z\x47\xd0"+strings.Repeat("v", 2000)), 1)
	require.NoError(t, os.WriteFile(filepath.Join(o.dir, "dump.rdb"), file, 0o600))
	o.exits(1, "--table limited import dump.rdb -b 2")
	require.Equal(t, "1 1", do("HEXISTS h a")+" "+do("HEXISTS h b"), "a rejected key deletes nothing")
}

func TestHashesGetAnExpiryOnlyWhereItHarmsNothing(t *testing.T) {
	skip.IfShort(t)
	const refused, perRecord = 5, "became the TTL of each of its records"
	o := operator{t, cluster.Start(t, cluster.Options{Replicas: 3}), t.TempDir()}
	source, target := o.newTable("source", 1, ""), o.newTable("target", 2, "")
	source("HSET h a 1 b 2 c 3")
	o.arion("--table source export permanent.jsonl")
	source("PEXPIREAT h %d", deadlineMS)
	o.arion("--table source export expiring.jsonl")
	require.NoError(t, os.WriteFile(filepath.Join(o.dir, "dump.rdb"), snapshotOf(deadlineMS, "abc"), 0o600))

	for _, load := range []string{"--table source copy_data -a target", "--table target import expiring.jsonl"} {
		target("DEL h")
		target("HSET h other 1")
		require.Contains(t, o.exits(refused, "%s --strict", load), "expiry-changed")
		require.Equal(t, "1", target("HLEN h"))
		require.Contains(t, o.arion("%s -b 2", load), perRecord)
		require.Equal(t, "-1 [-1]", target("TTL h")+" "+target("HTTL h FIELDS 1 other"))
		require.NotEqual(t, "[-1]", target("HTTL h FIELDS 1 c"))

		// An interrupted run has written its first batch, but not the expiry.
		target("DEL h")
		target("HSET h a 1 b 2")
		require.NotContains(t, o.arion("%s -b 2 --strict", load), "expiry-changed")
		require.Equal(t, fmt.Sprint(deadlineMS, " [-1 -1]"), target("PEXPIRETIME h")+" "+target("HTTL h FIELDS 2 a c"))
	}
	require.Contains(t, o.exits(refused, "--table target import permanent.jsonl --strict"), "expire with it")
	require.Contains(t, o.arion("--table target import permanent.jsonl"), "expire with it")

	for i, file := range []string{"dump.rdb", "expiring.jsonl"} {
		table := fmt.Sprint("plain", i)
		o.arion("table create %s -p 4", table)
		require.Contains(t, o.exits(refused, "--table %s import %s --strict", table, file), "nothing was changed")
		require.Contains(t, o.arion("--table %s import %s", table, file), perRecord)
		o.arion("--table %s set h later 1", table)
		require.Contains(t, o.arion("--table %s ttl h later", table), "Infinite")

		table = fmt.Sprint("unreadable", i)
		o.arion("table create %s -p 4 --envs 'redis.database=%d,replica.deny_client_request=standby*read'", table, 3+i)
		require.Contains(t, o.arion("--table %s import %s", table, file), perRecord)
	}
}
