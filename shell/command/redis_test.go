package command

import (
	"fmt"
	"net"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/transfer/live"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/launch"
	"github.com/arionkv/arion/test/ports"
	"github.com/arionkv/arion/test/skip"
)

// startRedis runs the redis-server or valkey-server on PATH, whose password is "secret". It returns its address and a
// function that runs a command.
func startRedis(t *testing.T) (address string, do func(command string, args ...any)) {
	program, err := exec.LookPath("redis-server")
	if err != nil {
		if program, err = exec.LookPath("valkey-server"); err != nil {
			skip.Missing(t, "redis-server or valkey-server")
		}
	}
	address = ports.Address(t)
	_, port, err := net.SplitHostPort(address)
	require.NoError(t, err)
	launch.Start(t, exec.Command(program, "--bind", "127.0.0.1", "--port", port, "--save", "", "--dir", t.TempDir(), "--requirepass", "secret"))
	var conn redis.Conn
	require.Eventually(t, func() bool {
		conn, err = redis.Dial("tcp", address, redis.DialPassword("secret"))
		return err == nil
	}, time.Minute, 5*time.Millisecond)
	t.Cleanup(func() { _ = conn.Close() })
	return address, func(command string, args ...any) {
		_, err := conn.Do(command, args...)
		require.NoError(t, err)
	}
}

func TestCopyOfRedis(t *testing.T) {
	address, do := startRedis(t)
	s := newShell(t)
	s.write("password", "secret\n")
	run := "copy_redis " + address + " --source_password_file password"
	do("SET", "text", "\xff\x00", "EX", 3600)
	do("SET", "empty", "")
	do("HSET", "small", "a", 1, "b", "")
	do("EXPIRE", "small", 7200)
	large := redis.Args{"large"}
	for i := range 1500 {
		large = large.Add(i, i)
	}
	do("HSET", large...)

	require.Contains(t, s.ends(ExitFailed, "copy_redis "+address), "--source_password_file")
	require.Contains(t, s.ok(run+" --dry-run"), "1 server with 4 keys")
	require.Contains(t, s.ends(ExitFailed, run+" --compare_only"), "0 keys verified, but verification failed for 4")
	require.Zero(t, s.kv.Len("temp"))

	result := s.object(run + " --cursor_file cursor")
	require.Equal(t, []any{1504.0, 4.0}, []any{result["copied"], result["verified"]})
	require.Contains(t, fmt.Sprint(result["warnings"]), "the expiry of a hash became the TTL of each of its records")
	require.Contains(t, s.ok(run+" --compare_only"), `4 keys verified in "temp"`)
	require.Equal(t, `"\xFF\x00"`, s.ok("get text ''"))
	require.InDelta(t, 3600, s.object("ttl text ''")["ttl_seconds"], 600)
	require.InDelta(t, 7200, s.object("ttl small b")["ttl_seconds"], 600)

	do("SET", "empty", "full")
	do("PERSIST", "text")
	do("HDEL", "small", "a")
	do("HSET", "large", "new", 1)
	out := s.ends(ExitFailed, run+" --cursor_file cursor") // after a verified copy it only compares
	for _, want := range []string{`with a different value: 1 ("empty")`, `with a different expiry: 1 ("text")`,
		"with different fields: 2"} {
		require.Contains(t, out, want)
	}
	require.Equal(t, `""`, s.ok("get empty ''"))

	do("DEL", "text")
	do("RPUSH", "queue", 1)
	do("SELECT", 2)
	do("SET", "elsewhere", 1)
	require.Contains(t, s.ok(run+" --dry-run"), `list: 1 ("queue")`)
	out = s.ends(ExitFailed, run+" --remove_surplus")
	for _, want := range []string{"3 keys verified, but 1 of the source's keys cannot be copied",
		`list: 1 ("queue")`, "the table is not empty", `only in the table: 1 ("text")`, "database 2 has 1 key"} {
		require.Contains(t, out, want)
	}
	require.Equal(t, "b", s.cells("sort_key", "scan small"))

	s.ok(run + " --source_database 2 --match 'else*' --table other")
	require.Equal(t, 1, s.kv.Len("other"))
	s.ok("envs set default_ttl 60")
	s.ok(run + " --source_database 2 --yes")
	require.Contains(t, s.ok("ttl elsewhere ''"), "Infinite", "a key without an expiry stays permanent")
}

func TestCopyOfRedisTakesNoKeyInPart(t *testing.T) {
	address, do := startRedis(t)
	s := newShell(t)
	s.write("password", "secret")
	do("HSET", "small", "a", 1, "", 2)
	large := redis.Args{"large", "", 1}
	for i := range 1500 {
		large = large.Add(i, i)
	}
	do("HSET", large...)
	do("SET", strings.Repeat("k", 1<<16), 1)
	run := "copy_redis " + address + " --source_password_file password"
	require.Contains(t, s.ends(ExitFailed, run), "0 keys verified, but 3 of the source's keys cannot be copied")
	require.Zero(t, s.kv.Len("temp"))

	do("HSET", "heavy", "a", 1, "b", strings.Repeat("x", 2<<20))
	out := s.ends(ExitFailed, run)
	for _, want := range []string{`larger than replica.max_value_size: 1 ("heavy")`, `missing: 1 ("heavy")`, "left in the source: it has a field with an empty name"} {
		require.Contains(t, out, want)
	}
	require.Zero(t, s.kv.Len("temp"))
}

func TestCopyOfRedisResumes(t *testing.T) {
	address, do := startRedis(t)
	s := newShell(t)
	s.write("password", "secret")
	run := "copy_redis " + address + " --source_password_file password --cursor_file cursor"
	const keys = 2000
	var pairs redis.Args
	for i := range keys {
		pairs = pairs.Add(i, strings.Repeat("v", i%7))
	}
	do("MSET", pairs...)

	full := s.refuse("PUT", "ERR_DISK_INSUFFICIENT")
	s.kv.Script(fakekv.Match{RPC: "PUT"}, keys*3/4, fakekv.Action{})
	s.ends(ExitBusy, run)
	full.Remove()
	require.Contains(t, s.ends(ExitUsage, run+" --table other"), "the cursor file of another copy")

	result := s.object(run)
	require.EqualValues(t, keys, result["verified"])
	require.Less(t, result["copied"], 0.6*keys)
	require.Nil(t, result["warnings"])
}

func TestRepeatedCopyOfRedisFindsDeletedKeys(t *testing.T) {
	address, do := startRedis(t)
	s := newShell(t)
	s.write("password", "secret")
	run := "copy_redis " + address + " --source_password_file password"
	require.Contains(t, s.ok(run+" --compare_only"), "nothing was compared")
	do("MSET", "session:1", "a", "session:2", "b", "user:1", "c", "", "d")
	do("HSET", "session:3", "a", 1, "b", 2)
	s.ok(run + " --cursor_file finished")
	do("DEL", "session:1", "user:1", "")
	do("RENAME", "session:3", "session:4")

	sessions := run + " --match 'session:*'"
	copied := s.ok(sessions + " --cursor_file cursor")
	for _, out := range []string{copied, s.ends(ExitFailed, sessions+" --compare_only")} {
		for _, want := range []string{"only in the table: 2", `"session:1"`, `"session:3"`} {
			require.Contains(t, out, want)
		}
		require.NotContains(t, out, "verified")
	}
	require.EqualValues(t, 2, s.object(sessions + " --keep_surplus")["kept"])
	s.ok(run + " --remove_surplus --dry-run --surplus_file list")
	require.ElementsMatch(t, []string{`""`, `"session:1"`, `"session:3"`, `"user:1"`}, strings.Fields(s.read("list")))
	s.rejects(map[string]string{
		run + " --remove_surplus --compare_only":         "cannot be combined with",
		run + " --remove_surplus --cursor_file finished": "clients have written",
	})
	require.Contains(t, s.ends(ExitRefused, run+" --remove_surplus --source_database 5"), "currently 6 of 6")
	require.Equal(t, 8, s.kv.Len("temp"))

	require.EqualValues(t, 2, s.object(sessions + " --cursor_file another --remove_surplus")["removed"])
	require.Equal(t, `"c"`, s.ok("get user:1 ''"))
	do("RPUSH", "user:1", "now a list")
	require.Contains(t, s.ends(ExitFailed, run+" --remove_surplus"),
		"2 keys verified, but 1 of the source's keys cannot be copied")
	require.Equal(t, 3, s.kv.Len("temp"))
}

func openRedis(t *testing.T, address string, ahead time.Duration) *live.RedisServer {
	source := &live.RedisSource{Password: "secret", Timeout: time.Minute, ClockAhead: ahead}
	server, err := source.Open(t.Context(), address)
	require.NoError(t, err)
	t.Cleanup(server.Close)
	return server
}

func TestTTLsOfRedisCountFromTheTargetsClock(t *testing.T) {
	address, do := startRedis(t)
	do("SET", "k", "v", "EX", 3600)
	var expires time.Time
	_, err := openRedis(t, address, 24*time.Hour).Page(live.RedisStart, func(keys []live.RedisKey) error {
		expires = keys[0].Records[0].Expires
		return nil
	})
	require.NoError(t, err)
	require.WithinDuration(t, time.Now().Add(25*time.Hour), expires, time.Hour/2)
}

func TestDoubtfulRedisRemovesNoKeys(t *testing.T) {
	address, do := startRedis(t)
	s := newShell(t)
	s.write("password", "secret")
	s.fill("session:", 3, "v")
	do("SET", "unrelated", 1)
	run := "copy_redis " + address + " --source_password_file password --remove_surplus"
	for _, flags := range []string{"", " --match 'session:*'"} {
		require.Contains(t, s.ends(ExitRefused, run+flags), "currently 3 of 3")
	}
	require.ErrorContains(t, openRedis(t, address, 0).CheckIntact("an earlier run"), "restarted")

	primary, _ := startRedis(t)
	host, port, err := net.SplitHostPort(primary)
	require.NoError(t, err)
	do("REPLICAOF", host, port) // without the password, so the link stays down
	require.Contains(t, s.ends(ExitFailed, run+" --yes"), "cut off")
	require.Equal(t, 3, s.kv.Len("temp"))

	do("REPLICAOF", "NO", "ONE")
	require.EqualValues(t, 3, s.object(run + " --yes")["removed"])
}
