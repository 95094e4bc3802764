package redis

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/launch"
	"github.com/arionkv/arion/test/skip"
)

var (
	firstSeed = flag.Uint64("seed", 1, "first seed of the comparison with Redis")
	seeds     = flag.Uint64("seeds", 4, "number of its random sequences")
)

// startRedis runs the redis-server or valkey-server on PATH, and returns its socket and its version
// as 100 × major + minor.
func startRedis(t *testing.T) (socket string, version int) {
	program, err := exec.LookPath("redis-server")
	if err != nil {
		program, err = exec.LookPath("valkey-server")
	}
	if err != nil {
		skip.Missing(t, "redis-server or valkey-server")
	}
	dir, err := os.MkdirTemp("", "redis") // the path of a socket must be short
	require.NoError(t, err)
	socket = filepath.Join(dir, "socket")
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) })
	launch.Start(t, exec.Command(program, "--port", "0", "--unixsocket", socket, "--save", "", "--dir", dir, "--databases", "1"))
	require.Eventually(t, func() bool {
		nc, err := net.Dial("unix", socket)
		return err == nil && nc.Close() == nil
	}, gatetest.Patience, 5*time.Millisecond)
	found := regexp.MustCompile(`redis_version:(\d+)\.(\d+)`).FindStringSubmatch(dial(t, "unix", socket).do("INFO", "server").text)
	major, _ := strconv.Atoi(found[1])
	minor, _ := strconv.Atoi(found[2])
	return socket, 100*major + minor
}

// form is the pattern of a command. A word in lower case is replaced by generator.word, and one that ends
// with a question mark may be left out.
type form struct {
	pattern string
	// since is the first version that has the command, and strict the first whose errors Arion gives.
	since, strict int
}

func forms(since, strict int, patterns string) (all []form) {
	for p := range strings.SplitSeq(patterns, ",") {
		all = append(all, form{strings.TrimSpace(p), since, strict})
	}
	return all
}

var allForms = slices.Concat(
	forms(700, 700, `GET key, STRLEN key, GETRANGE key offset offset, SUBSTR key offset offset, MGET key key? key?,
		SET key value, SET key number, SET key value setopt? setopt? expiry? setopt?, SETNX key value, SETEX key seconds value,
		PSETEX key millis value, MSET key value, MSET key value key value, GETSET key value, GETDEL key, GETEX key expiry?,
		GETEX key PERSIST, APPEND key value, SETRANGE key offset value, INCR key, DECR key, INCRBY key number, DECRBY key number,
		INCRBYFLOAT key float, HSET key field value, HSET key field number field value, HSET key field value field value,
		HMSET key field value, HSETNX key field value, HGET key field, HMGET key field field? field?, HEXISTS key field,
		HSTRLEN key field, HGETALL key, HKEYS key, HVALS key, HLEN key, HDEL key field field? field?, HINCRBY key field number,
		HINCRBYFLOAT key field float, HRANDFIELD key, HRANDFIELD key offset WITHVALUES?,
		DEL key key?, UNLINK key, EXISTS key key? key?, TOUCH key key?, TYPE key, EXPIRE key seconds cond? cond?,
		PEXPIRE key millis cond?, EXPIREAT key at cond?, PEXPIREAT key atms cond?, PERSIST key, TTL key, PTTL key,
		EXPIRETIME key, PEXPIRETIME key, PING value?, ECHO value, MSETNX key value, MSETNX key value key value, RENAME key key,
		RENAMENX key key, COPY key key REPLACE?, COPY key key DB 0 REPLACE?`),
	forms(700, 9999, `HSCAN key 0 match?, KEYS glob, DBSIZE, SCAN 0 COUNT 1000 match? type?`),
	forms(704, 808, `HEXPIRE key seconds cond? fields, HPEXPIRE key millis cond? fields, HEXPIREAT key at cond? fields,
		HPEXPIREAT key atms cond? fields, HPERSIST key fields, HTTL key fields, HPTTL key fields, HEXPIRETIME key fields,
		HPEXPIRETIME key fields`),
	forms(704, 9999, `HSCAN key 0 match? NOVALUES`),
	forms(800, 808, `HGETDEL key fields, HGETEX key expiry? fields, HGETEX key PERSIST fields, HSETEX key fcond? expiry? pairs,
		HSETEX key fcond? KEEPTTL pairs`),
	forms(804, 9999, `SET key value IFEQ value GET?, SET key value IFNE value expiry?, DELEX key, DELEX key IFEQ value, DELEX key IFNE value`),
)

// generator makes random commands on a few keys.
type generator struct {
	*rand.Rand
	version int
	keys    []string // if set, the only ones
	times   int
}

func (g *generator) pick(words ...string) string { return words[g.IntN(len(words))] }

// apart is the least distance between two times that the generator makes, in seconds, unless they are
// equal and absolute. So no reply depends on how long the test takes, except by less than half of it.
const apart = 4000

// time returns a number of units that is far ahead, or now and then one that is over or wrong.
func (g *generator) time(perSecond int, absolute bool) string {
	if g.IntN(8) == 0 {
		return g.pick("0", "-1", "x", "9223372036854775807")
	}
	if absolute {
		const year2100 = 4102444800
		return strconv.Itoa((year2100+apart*g.IntN(4))*perSecond + g.IntN(2)*perSecond/2)
	}
	g.times++
	return strconv.Itoa((1 + g.times*7919%100_003) * apart * perSecond)
}

func (g *generator) word(kind string) []string {
	one := func(words ...string) []string { return []string{g.pick(words...)} }
	switch kind {
	case "key":
		if g.keys != nil {
			return one(g.keys...)
		}
		return one("a", "b", "c", "ab", "k\x00\xff")
	case "field":
		return one("f", "g", "h", "\x00", "\xff\xff")
	case "value":
		return one("", "v", "w", "hello world", "\r\n\x00", "7", "010", " 1", "1.5", "-0", "1e3")
	case "number":
		return one("0", "1", "-1", "12", "-500", "9223372036854775807", "-9223372036854775808", "9223372036854775808", "+1", "1.0")
	case "float":
		return one("0.5", "-1.25", "3", "1e2", "x", "", "inf", "nan", " 1", ".5", "0x10", "-0.0")
	case "offset":
		return one("0", "1", "2", "5", "20", "-1", "-2", "-30", "x")
	case "seconds", "at":
		return one(g.time(1, kind == "at"))
	case "millis", "atms":
		return one(g.time(1000, kind == "atms"))
	case "expiry":
		i := g.IntN(4)
		return append([]string{[]string{"EX", "px", "EXAT", "PXAT"}[i]}, g.word([]string{"seconds", "millis", "at", "atms"}[i])...)
	case "setopt":
		return one("NX", "xx", "GET", "KEEPTTL")
	case "cond":
		return one("NX", "XX", "gt", "LT")
	case "fcond":
		return one("FNX", "fxx")
	case "glob":
		return one("*", "a*", "?", "[a-c]", "[^a]*", "*b", `\a`, "[fg", "k*\xff", "**?")
	case "match":
		return append(one("MATCH"), g.word("glob")...)
	case "type":
		return []string{"TYPE", g.pick("string", "HASH", "list")}
	case "fields", "pairs":
		n := 1 + g.IntN(3)
		words := []string{"FIELDS", strconv.Itoa(n)}
		for range n {
			if words = append(words, g.word("field")...); kind == "pairs" {
				words = append(words, g.word("value")...)
			}
		}
		return words
	}
	return one(kind)
}

// command returns a command, of which one in ten has an argument too many or too few.
func (g *generator) command() (args []string) {
	f := allForms[g.IntN(len(allForms))]
	if f.since > g.version || g.keys != nil && !strings.Contains(f.pattern, " key") {
		return g.command()
	}
	for _, w := range strings.Fields(f.pattern) {
		if kind, optional := strings.CutSuffix(w, "?"); !optional || g.IntN(2) == 0 {
			args = append(args, g.word(kind)...)
		}
	}
	switch damage := g.IntN(20); {
	case g.version < f.strict || g.keys != nil:
	case damage == 0 && len(args) > 1:
		args = args[:len(args)-1]
	case damage == 1:
		args = append(args, "extra")
	}
	return args
}

// writes returns consecutive commands that are likely to share a transaction.
func (g *generator) writes() (all [][]string) {
	for n := 2 + g.IntN(20); len(all) < n; {
		args := g.command()
		if c := findCommand([]byte(args[0])); c.op.Write() && c.compose == nil || g.IntN(8) == 0 {
			all = append(all, args)
		}
	}
	return all
}

// someKeys returns up to four keys, of which some may be the same.
func (g *generator) someKeys() (keys []string) {
	g.keys = nil
	for range 1 + g.IntN(4) {
		keys = append(keys, g.word("key")...)
	}
	return keys
}

// sequence returns a command, several writes, or a transaction.
func (g *generator) sequence() [][]string {
	if g.IntN(25) == 0 {
		return g.writes()
	}
	if g.IntN(12) > 0 {
		return [][]string{g.command()}
	}
	g.keys = g.someKeys()
	defer func() { g.keys = nil }()
	var all [][]string
	if g.IntN(2) == 0 {
		all = append(all, append([]string{"WATCH"}, g.keys...), []string{g.pick("APPEND", "GET", "HGET"), g.pick("a", "b", "c"), "x"})
	}
	all = append(all, []string{"MULTI"})
	for range g.IntN(6) {
		all = append(all, g.command())
	}
	if g.IntN(10) == 0 {
		all = append(all, []string{"EVAL", "return {redis.pcall('append', KEYS[1], 's'), redis.pcall('get', KEYS[2])}", "2", g.pick(g.keys...), g.pick(g.keys...)})
	}
	if g.IntN(10) == 0 {
		all = append(all, []string{g.pick("MULTI", "GET")})
	}
	return append(all, []string{g.pick("EXEC", "EXEC", "EXEC", "EXEC", "DISCARD")})
}

// normalise removes from a reply what may differ: the order of unordered elements and random choices.
func normalise(name string, r *reply) {
	sorted := func(r *reply, group int) {
		var groups []string
		for items := range slices.Chunk(r.items, group) {
			groups = append(groups, fmt.Sprint(items))
		}
		slices.Sort(groups)
		r.text, r.items = fmt.Sprint(r.text, groups), nil
	}
	switch {
	case r.kind == '-':
	case name == "HGETALL":
		sorted(r, 2)
	case name == "HKEYS" || name == "HVALS" || name == "KEYS":
		sorted(r, 1)
	case (name == "HSCAN" || name == "SCAN") && len(r.items) == 2:
		sorted(&r.items[1], 1)
	case name == "HRANDFIELD":
		if r.kind == '$' {
			r.text = ""
		}
		for i := range r.items {
			normalise(name, &r.items[i])
		}
	}
}

// alike compares the replies to a command. Times may differ by what has passed between the servers.
func alike(name string, want, got reply) bool {
	normalise(name, &want)
	normalise(name, &got)
	if !strings.HasSuffix(name, "TTL") && !strings.HasSuffix(name, "EXPIRETIME") {
		return want.String() == got.String()
	}
	if want.items != nil {
		return want.kind == got.kind && slices.EqualFunc(want.items, got.items, func(a, b reply) bool { return alike(name, a, b) })
	}
	a, _ := strconv.ParseInt(want.text, 10, 64)
	b, _ := strconv.ParseInt(got.text, 10, 64)
	margin := int64(apart / 2)
	if strings.HasPrefix(strings.TrimPrefix(name, "H"), "P") {
		margin *= 1000
	}
	return want.String() == got.String() || a > 0 && b > 0 && max(a-b, b-a) < margin
}

// compare sends the same pipelines to both servers.
func compare(t *testing.T, g *generator, redis, arion *conn) {
	const pipelines = 400
	var history, queued []string
	for range pipelines {
		var commands [][]string
		var raw string
		for range 1 + g.IntN(8) {
			commands = append(commands, g.sequence()...)
		}
		for _, args := range commands {
			raw += encode(args...)
		}
		redis.send(raw)
		arion.send(raw)
		for _, args := range commands {
			want, got := redis.read(), arion.read()
			history = append(history, fmt.Sprintf("%q: %q", args, want))
			shown, same := got.String(), false
			if args[0] == "EXEC" && want.items != nil && len(want.items) == len(got.items) {
				same = true
				for i, name := range queued {
					same = same && alike(name, want.items[i], got.items[i])
				}
			} else {
				same = alike(args[0], want, got)
			}
			require.True(t, same, "Arion answers %q to the last of\n%s", shown, strings.Join(history[max(0, len(history)-25):], "\n"))
			if want.String() == "+QUEUED" {
				queued = append(queued, args[0])
			} else if args[0] == "EXEC" || args[0] == "DISCARD" {
				queued = nil
			}
		}
	}
}

func TestRepliesAreThoseOfRedis(t *testing.T) {
	t.Parallel()
	socket, version := startRedis(t)
	t.Logf("comparing with version %d.%d", version/100, version%100)
	servers := []*server{
		start(t, gatetest.Options{Shards: 4}),
		startRemote(t, gatetest.Options{Envs: map[string]string{setting.RedisPipelines: "key_by_key"}}),
		startRemote(t, gatetest.Options{Shards: 2}),
	}
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			s := servers[seed/2%uint64(len(servers))]
			redis, arion := dial(t, "unix", socket), dial(t, "tcp", s.Listen(s.port, ""))
			for _, c := range []*conn{redis, arion} {
				c.script("FLUSHDB -> +OK")
				require.NotEmpty(t, c.do("HELLO", strconv.Itoa(2+int(seed%2))).items)
			}
			compare(t, &generator{Rand: rand.New(rand.NewPCG(seed, 0)), version: version}, redis, arion)
		})
	}
}

func TestArityAndKeysAreThoseOfRedis(t *testing.T) {
	t.Parallel()
	socket, _ := startRedis(t)
	redis, arion := dial(t, "unix", socket), start(t, gatetest.Options{}).dial()
	for _, got := range arion.do("COMMAND").items {
		name := got.items[0].text
		if want := redis.do("COMMAND", "INFO", name).items[0].items; want != nil { // else it is newer than that server
			require.Len(t, got.items, len(want), name)
			require.Equal(t, want[1], got.items[1], name)
			require.Equal(t, want[3:6], got.items[3:6], name)
			for _, flag := range []string{"write", "readonly"} {
				has := func(r reply) bool { return r.text == flag }
				require.Equal(t, slices.ContainsFunc(want[2].items, has), slices.ContainsFunc(got.items[2].items, has), "%s of %s", flag, name)
			}
		}
	}
}
