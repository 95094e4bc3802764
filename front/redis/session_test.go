package redis

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

func TestWhatClientsSendOnConnecting(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{})
	c := s.dial()
	c.script(`
		HELLO 4 -> -NOPROTO unsupported protocol version
		HELLO 3 SETNAME app -> %[$server $redis $version $8.0.0 $proto :3 $id :1 $mode $standalone $role $master $modules *[]]
		CLIENT GETNAME -> $app
		CLIENT SETINFO LIB-NAME lib -> +OK
		CLIENT SETNAME -> -ERR wrong number of arguments for 'client|setname' command
		CLIENT TRACKING ON -> -ERR unknown subcommand 'TRACKING' of 'client': not supported by Arion
		CLIENT INFO -> =txt:id=1 ...
		AUTH secret -> -ERR AUTH <password> called without any password configured...
		AUTH default secret -> +OK
		CONFIG GET save app* -> %[$appendonly $yes $save $]
		INFO persistence -> =txt:# Persistence...
		COMMAND GETKEYS MSET a 1 b 2 -> *[$a $b]
		SELECT 1 -> -ERR DB index is out of range: no table has the setting redis.database=1
		SELECT 0 -> +OK
		LPUSH list x -> -ERR unknown command 'LPUSH': not supported by Arion
		GET k -> _
		RESET -> +RESET
		GET k -> nil`)
	s.Set(setting.RedisDatabase, "7")
	c.script(`
		SET k v -> -ERR no table has the setting redis.database=0
		SELECT 7 -> +OK
		SET k v -> +OK
		QUIT -> +OK`)
	require.Empty(t, c.rest())
}

func secured(t *testing.T) (o gatetest.Options, token string) {
	password, err := secrets.HashPassword("a long password")
	require.NoError(t, err)
	token, hash, err := secrets.NewToken()
	require.NoError(t, err)
	return gatetest.Options{Envs: map[string]string{setting.AuditName: "writes"}, Rules: fmt.Sprintf(`{"users": {
		"ada": {"password": %q, "grants": [{"role": "writer", "tables": "t"}]},
		"bob": {"tokens": [%q], "grants": [{"role": "reader", "tables": "t"}]},
		"cy": {"grants": [{"role": "writer", "tables": "t", "part": "cy:*"}]}}}`, password, hash)}, token
}

func TestChangedPasswordClosesItsConnections(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	o, _ := secured(t)
	s := start(t, o)
	stale, renewed := s.dialTLS(), s.dialTLS()
	certified := s.dialAs("ada")
	for _, c := range []*conn{stale, renewed} {
		require.Equal(t, "+OK", c.do("AUTH", "ada", "a long password").String())
	}
	hash, err := secrets.HashPassword("new")
	require.NoError(t, err)
	rules, err := s.Rules.Load().With(acl.Change{Do: acl.DoPassword, User: "ada", Hash: hash})
	require.NoError(t, err)
	s.Rules.Store(rules)

	stale.script(`SET k v -> -NOAUTH ...`)
	require.Empty(t, stale.rest())
	renewed.script(`
		AUTH ada new -> +OK
		SET k v -> +OK`)
	certified.script(`GET k -> $v`)
}

func TestLoginsAndRights(t *testing.T) {
	t.Parallel()
	o, token := secured(t)
	for name, s := range map[string]*server{"local": start(t, o), "forwarded": startRemote(t, o)} {
		s.dial().script(`
			AUTH ` + token + ` -> -ERR passwords and tokens are accepted only over TLS
			HELLO 3 AUTH default ` + token + ` -> -ERR passwords and tokens are accepted only over TLS
			GET k -> -NOAUTH ...`)
		c := s.dialTLS()
		c.script(`
			GET k -> -NOAUTH Authentication required.
			PING -> -NOAUTH Authentication required.
			HELLO 3 -> -NOAUTH ...
			AUTH ada wrong -> -WRONGPASS ...
			HELLO 3 AUTH default wrong -> -WRONGPASS ...`)
		require.Equal(t, "+OK", c.do("AUTH", "ada", "a long password").String(), name)
		c.script(`
			SET k v -> +OK
			AUTH ` + token + ` -> +OK
			GET k -> $v
			DEL k -> -NOPERM ...
			FLUSHDB -> -NOPERM ...
			MULTI -> +OK
			GET k -> +QUEUED
			GETDEL k -> +QUEUED
			EXEC -> -NOPERM ...
			RESET -> +RESET
			GET k -> -NOAUTH ...`)
		s.dialAs("cy").script(`
			HSET cy:1 f v -> :1
			GET k -> -NOPERM ...
			SET k v -> -NOPERM ...
			SET "" v -> -NOPERM ...
			GET "" -> -NOPERM ...
			MGET cy:2 k -> -NOPERM ...
			FLUSHDB -> -NOPERM ...
			KEYS * -> *[$cy:1]`)
		if name == "local" {
			require.Subset(t, s.AuditLines(), []string{"ada put k: done", "bob remove k: not allowed", "cy multi_put cy:1: done"})
		}
	}
}

func TestAStrangerMaySendLittle(t *testing.T) {
	t.Parallel()
	o, _ := secured(t)
	c := start(t, o).dial()
	c.send("*2\r\n$4\r\nAUTH\r\n$1000000\r\n")
	require.Contains(t, c.rest(), "-ERR Protocol error: invalid bulk length")
}

func TestInlineCommands(t *testing.T) {
	t.Parallel()
	c := start(t, gatetest.Options{}).dial()
	c.send("ping\r\n\r\nset k \"a b\\x21\"\nGET k\r\nget 'k\r\nPING\r\n")
	require.Equal(t, "+PONG\r\n+OK\r\n$4\r\na b!\r\n-ERR Protocol error: unbalanced quotes in request\r\n", c.rest())
}

func TestAnHTTPRequestRunsNoCommand(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{})
	for _, method := range []string{"GET", "POST", "SET", "set", "PING", "FLUSHDB", "APPEND", "*", "*1"} {
		c := s.dial()
		c.send(method + " /k HTTP/1.1\r\nHost: localhost\r\n\r\nSET k v\r\n" + encode("SET", "k", "v"))
		require.NotContains(t, c.rest(), "+", method)
	}
	require.Empty(t, s.records())
}

func TestAPipelineIsAppliedInOrder(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{Shards: 4})
	writer, reader := s.dial(), s.dial()
	const rounds = 200
	writer.send(strings.Repeat(encode("INCR", "first")+encode("INCR", "second"), rounds))
	for second := 0; second < rounds; {
		reader.send(encode("GET", "second") + encode("GET", "first"))
		second, _ = strconv.Atoi(reader.read().text)
		first, _ := strconv.Atoi(reader.read().text)
		require.GreaterOrEqual(t, first, second)
	}
	for i := range 2 * rounds {
		require.Equal(t, strconv.Itoa(i/2+1), writer.read().text)
	}
}

// Both directions are far larger than the buffers of a socket.
func TestAClientMayWriteAllBeforeItReads(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{})
	c, text := s.dial(), strings.Repeat("x", 40<<10)
	const commands = 600
	c.send(strings.Repeat(encode("ECHO", text), commands))
	for range commands {
		require.Len(t, c.read().text, len(text))
	}
	require.NoError(t, c.Close())
	require.Eventually(t, func() bool { return s.front.connected.Load() == 0 }, gatetest.Patience, time.Millisecond)
	require.Zero(t, s.front.budget.Used())
}

func TestTheLargestValue(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	c := startRemote(t, gatetest.Options{Envs: map[string]string{setting.MaxValueSize: "16MB"}}).dial()
	value := strings.Repeat("x", setting.LargestValue)
	require.Equal(t, "+OK", c.do("SET", "k", value).String())
	require.Len(t, c.do("GET", "k").text, len(value))
	require.Len(t, c.do("GETDEL", "k").text, len(value))
}

func FuzzCommands(f *testing.F) {
	f.Add("SET k v EX 10 NX GET")
	f.Add("HSETEX h FNX PX 5 FIELDS 2 a 1 b 2")
	f.Add("HRANDFIELD h -3 WITHVALUES")
	f.Add("SCAN 0 MATCH [a-* COUNT 5")
	c := start(f, gatetest.Options{}).dial()
	f.Fuzz(func(t *testing.T, line string) {
		args := strings.Split(line, " ")
		if c.t = t; !strings.EqualFold(args[0], "quit") {
			require.NoError(t, c.SetDeadline(time.Now().Add(gatetest.Patience)))
			c.do(args...)
			c.script("RESET -> +RESET")
		}
	})
}

func BenchmarkGet(b *testing.B) { benchmark(b, "$5\r\nvalue\r\n", "GET", "key") }
func BenchmarkSet(b *testing.B) { benchmark(b, "+OK\r\n", "SET", "key", "value") }

// benchmark sends pipelines, so that the calls of the system do not hide the front's own costs.
func benchmark(b *testing.B, reply string, args ...string) {
	const depth = 100
	c := start(b, gatetest.Options{}).dial()
	c.do("SET", "key", "value")
	raw := strings.Repeat(encode(args...), depth)
	b.ReportAllocs()
	b.ResetTimer()
	for i := 0; i < b.N; i += depth {
		c.send(raw)
		_, err := c.r.Discard(depth * len(reply))
		require.NoError(b, err)
	}
}

func TestRepliesAreBoundedByTheMemory(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{})
	s.front.budget = admission.NewBudget(2 << 20)
	c := s.dial()
	for _, size := range []struct{ keys, bytes int }{{600, 8 << 10}, {20, 200 << 10}} {
		mget := []string{"MGET"}
		for i := range size.keys {
			mget = append(mget, strconv.Itoa(i))
			// One at a time, since a pipeline of them may itself exceed this budget.
			require.Equal(t, ":"+strconv.Itoa(size.bytes+1), c.do("SETRANGE", strconv.Itoa(i), strconv.Itoa(size.bytes), "x").String())
		}
		require.Equal(t, "-"+errReplyMemory, c.do(mget...).String())
		require.Len(t, c.do(mget[:3]...).items, 2)
	}
	c.send("*2\r\n$4\r\nECHO\r\n$4000000\r\n" + strings.Repeat("x", 2<<20+1))
	require.Contains(t, c.rest(), "-OOM ")
}
