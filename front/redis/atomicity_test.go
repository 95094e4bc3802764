package redis

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

// pipeline sends the commands together, and returns their replies.
func (c *conn) pipeline(commands ...[]string) (replies []reply) {
	c.t.Helper()
	var raw strings.Builder
	for _, args := range commands {
		raw.WriteString(encode(args...))
	}
	c.send(raw.String())
	for range commands {
		replies = append(replies, c.read())
	}
	return replies
}

// exec sends the commands as a transaction, and returns the reply to EXEC.
func (c *conn) exec(commands ...[]string) reply {
	c.t.Helper()
	return c.pipeline(slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})...)[len(commands)+1]
}

// renewingCounts returns commands that increment the given number of new fields of h, each followed by EXPIRE.
func renewingCounts(pairs int) (commands [][]string) {
	for i := range pairs {
		commands = append(commands, []string{"HINCRBY", "h", fmt.Sprint("c", i), "1"}, []string{"EXPIRE", "h", "3600"})
	}
	return commands
}

func TestAHundredExpiriesOfALargeHashSucceed(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	const pairs = 100
	const source = `for i = 1, 100 do
		redis.call('hincrby', KEYS[1], 'c' .. i, 1) redis.call('expire', KEYS[1], 3600 + i * ARGV[1]) end return 1`
	ones := slices.Repeat([]reply{{kind: ':', text: "1"}}, 2*pairs)
	for _, mode := range []string{"strict", "key_by_key"} {
		c := start(t, gatetest.Options{Shards: 2, Envs: map[string]string{setting.RedisTransactions: mode}}).dial()
		try := func(fields int, run func()) {
			c.pipeline([]string{"DEL", "h", "other"}, fillCommand("h", fields))
			run()
			c.script(fmt.Sprintf("HLEN h -> :%d\nHGET h c99 -> $1\nPERSIST h -> :1", fields+pairs))
		}
		for _, fields := range []int{300, 5000} {
			try(fields, func() { require.Equal(t, ones, c.exec(renewingCounts(pairs)...).items) })
			try(fields, func() {
				require.Equal(t, ones, c.exec(append(renewingCounts(pairs), []string{"INCR", "other"})...).items[1:])
			})
			try(fields, func() { require.Equal(t, ":1", c.do("EVAL", source, "1", "h", "0").String()) })
		}
		try(300, func() { require.Equal(t, ":1", c.do("EVAL", source, "1", "h", "1").String()) })
	}
}

func TestAPipelineRenewsALargeHashOnce(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{})
	c := s.dial()
	c.do(fillCommand("h", 300)...)
	var pipeline strings.Builder
	for _, args := range renewingCounts(1000) {
		pipeline.WriteString(encode(args...))
	}
	before := s.entries()
	runAhead(s, pipeline.String())
	require.Less(t, s.entries()-before, uint64(200))
	c.script("HLEN h -> :1300\nPERSIST h -> :1")
}

func TestAPipelineThatRenewsAHashDoesNotVisitAllItsFields(t *testing.T) {
	t.Parallel()
	const fields = 4000
	counter := &applyRows{Opener: mem.Opener{}}
	s := start(t, gatetest.Options{Engines: counter})
	c := s.dial()
	c.do(fillCommand("h", fields)...)
	var pipeline strings.Builder
	for _, args := range renewingCounts(500) {
		pipeline.WriteString(encode(args...))
	}
	before := counter.rows.Load()
	runAhead(s, pipeline.String())
	require.Less(t, counter.rows.Load()-before, int64(2*fields))
	c.script("HLEN h -> :4500\nHGET h c499 -> $1")
	s.pass(3601 * time.Second)
	c.script("EXISTS h -> :0")
}

func TestAnExpiryThatACommandNoticesIsApplied(t *testing.T) {
	t.Parallel()
	c := start(t, gatetest.Options{}).dial()
	for commands, want := range map[string]string{
		"EXPIRE h 100, TTL h, EXPIRE h 200, TTL h":                    "*[:1 :100 :1 :200]",
		"EXPIRE h 100, EXPIRE h 50 NX, EXPIRE h 200":                  "*[:1 :0 :1]",
		"EXPIRE h 100, PERSIST h, EXPIRE h 200":                       "*[:1 :1 :1]",
		"EXPIRE h 0, EXISTS h, EXPIRE h 200":                          "*[:1 :0 :0]",
		"EXPIREAT h 1, EXISTS h, EXPIRE h 200":                        "*[:1 :0 :0]",
		"EXPIRE h 100, EXPIRE g 200, TTL h":                           "*[:1 :0 :100]",
		"EXPIRE g 100, SET g v, EXPIRE g 200, DEL g":                  "*[:0 +OK :1 :1]",
		"EXPIRE h 100, EXPIRE h x, EXPIRE h 200 LT, TTL h":            "*[:1 -" + errInteger + " :0 :100]",
		"EXPIRE h 100, PERSIST h, EXPIRE h 100, TTL h, EVAL return 0": "*[:1 :1 :1 :100 nil]",
	} {
		c.pipeline([]string{"DEL", "h"}, fillCommand("h", 2))
		c.transaction(commands, want)
	}
}

func TestNoLimitAppliesATransactionInPart(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	s := start(t, gatetest.Options{})
	c, long := s.dial(), strings.Repeat("v", 1<<20+1)
	appends := func(n int) [][]string { return slices.Repeat([][]string{{"APPEND", "s", "x"}}, n) }
	c.do("SET", "s", long[:500_000])
	require.Equal(t, "-"+errAborted+errTooMuch.Error(), c.exec(appends(200)...).String())
	require.Equal(t, "-"+errAborted+errTooMuch.Error(),
		c.exec(append(appends(1), slices.Repeat([][]string{{"GET", "s"}}, 40)...)...).String())
	tooLong := map[limitError][]string{errLongValue: {"HSET", "h", "f", long}, errKeyLimit: {"GET", long}}
	for limit, command := range tooLong {
		require.Equal(t, "-"+errAborted+limit.Error(), c.exec(appends(1)[0], command).String())
	}
	const source = `redis.call('append', KEYS[1], 'x') redis.call(unpack(ARGV))`
	require.Equal(t, "-"+errorReply(errLongValue), c.do("EVAL", source, "1", "s", "SET", "s", long).String())
	c.do("HSET", "h", "f", long[1:])
	tooManyValues := append([]string{"EVAL", source, "2", "s", "h", "HMGET", "h"}, slices.Repeat([]string{"f"}, 17)...)
	require.Equal(t, "-"+errorReply(errTooMuch), c.do(tooManyValues...).String())
	c.script("STRLEN s -> :500000")

	require.Len(t, c.exec(appends(20)...).items, 20)
	c.transaction("APPEND s x, INCR s, APPEND s x", "*[:500021 -"+errInteger+" :500022]")
	c.script("STRLEN s -> :500022")

	s.Set(setting.RedisTransactions, "key_by_key")
	replies := s.dial().exec(append(appends(200), []string{"INCR", "n"})...).items
	require.Equal(t, []string{"-" + errorReply(errTooMuch), ":1"}, []string{replies[0].String(), replies[200].String()})
	c.script("STRLEN s -> :500022")
}

func TestAThrottleCountsAKeyByKeyTransactionOnce(t *testing.T) {
	t.Parallel()
	c := start(t, gatetest.Options{Shards: 2, Envs: map[string]string{
		setting.RedisTransactions: "key_by_key", "replica.write_throttling": "1*reject*0",
	}}).dial()
	c.transaction(numbered(10, "SET k%[1]d v, GET k%[1]d, ")+"PING", "*["+strings.Repeat("+OK $v ", 10)+"+PONG]")
}

// A writer sets the keys in order to a rising number, so at any moment they are sorted and differ by at most one.
func TestMGetSeesOneMoment(t *testing.T) {
	t.Parallel()
	const keys, rounds = 8, 25
	s := startRemote(t, gatetest.Options{Shards: 4})
	writer := s.dial()
	writer.script("MSET" + numbered(keys, " k%d 0") + " -> +OK")
	var reading sync.WaitGroup
	var over atomic.Bool
	for _, absent := range []int{0, 1000} {
		c := s.dial()
		mget := strings.Fields("MGET" + numbered(keys/2, " k%d") + numbered(absent, " absent%d") + " k4 k5 k6 k7")
		reading.Go(func() {
			for !over.Load() {
				r := c.do(mget...)
				var seen []int
				for _, item := range r.items {
					if n, err := strconv.Atoi(item.text); err == nil {
						seen = append(seen, -n)
					}
				}
				oneMoment := len(seen) == keys && slices.IsSorted(seen) && seen[keys-1]-seen[0] <= 1
				if !assert.True(t, oneMoment, "%s: %v", r.text, seen) {
					return
				}
			}
		})
	}
	defer reading.Wait()
	defer over.Store(true)
	for i := range keys * rounds {
		writer.script(fmt.Sprintf("SET k%d %d -> +OK", i%keys, i/keys+1))
	}
}

func TestAnMSetAboveTheLimitIsRefused(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{Shards: 2})
	c, tooMany := s.dial(), "MSET"+numbered(kv.MaxBatchKeys+1, " k%d v")
	c.script(tooMany + " -> -" + errorReply(errManyKeys) + keyByKeyHint + "\nDBSIZE -> :0")
	require.EqualValues(t, 1, s.incidents(rejectedTransaction))
	c.script("MSET" + strings.Repeat(" a 1 b 2", kv.MaxBatchKeys) + " -> +OK\nDBSIZE -> :2")
	s.Set(setting.RedisTransactions, "key_by_key")
	s.dial().script(tooMany + " -> +OK\nDBSIZE -> :10003")
}

func TestLargeCommandsFinishInLittleMemory(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	const keys = 30_000 // their units would need more than the whole budget
	s := start(t, gatetest.Options{Shards: 2})
	f := New(Options{Gate: s.Gate, Router: s.Router, MaxBytes: 16 << 20, Now: s.Clock.Now, Log: obs.Discard()})
	c, all := dial(t, "tcp", s.Listen(s.Port(s.Mux(), f), "")), numbered(keys, " k%d")
	c.script("MSET k0 first k29999 last -> +OK")
	c.script("MGET" + all + " -> *[$first " + strings.Repeat("nil ", keys-2) + "$last]")
	c.script("EXISTS k0" + all + " -> :3\nDEL k0" + all + " -> :2\nDBSIZE -> :0")
}

// A key is written during both rounds of plain reads, so MGET has to use a transaction.
func TestMGetBesideWritersNeedsNothingButTheRightToRead(t *testing.T) {
	t.Parallel()
	for name, o := range map[string]gatetest.Options{
		"a full disk": {DiskFull: true},
		"a throttle":  {Envs: map[string]string{"replica.read_throttling": "1*reject*0"}},
		"a reader":    {},
	} {
		o.Shards, o.Rules = 2, `{"users": {"reader": {"grants": [{"role": "reader", "tables": "*"}]}}}`
		leader, s, links := startPair(t, o)
		const keys = 4
		writer, calls := make(chan *conn, 1), 0
		writer <- leader.dialAs("root")
		links.Intercept.Store(new(func(send func() error) error {
			w := <-writer
			defer func() { writer <- w }()
			if calls == 0 || calls == keys {
				w.do("DEL", "a")
			}
			calls++
			return send()
		}))
		require.Equal(t, "*[nil nil nil nil]", s.dialAs("reader").do("MGET", "a", "b", "c", "d").String(), name)
		require.Greater(t, int(links.Sent.Load()), 2*keys, name)
	}
}

// BenchmarkGrowth runs inputs at a usual size and at ten times that size.
func BenchmarkGrowth(b *testing.B) {
	const split = `local at = 1 while at do at = string.find(ARGV[1], ' ', at + 1, true) end return 1`
	c := start(b, gatetest.Options{}).dial()
	require.NoError(b, c.SetDeadline(time.Time{}))
	for _, scale := range []int{1, 10} {
		b.Run(fmt.Sprint("pipeline of HINCRBY and EXPIRE/", 100*scale), func(b *testing.B) {
			for b.Loop() {
				c.do("DEL", "h")
				require.Equal(b, ":1", c.pipeline(renewingCounts(100 * scale)...)[1].String())
			}
		})
		b.Run(fmt.Sprint("splitting with string.find/", 5000*scale), func(b *testing.B) {
			for b.Loop() {
				require.Equal(b, ":1", c.do("EVAL", split, "0", strings.Repeat("word ", 5000*scale)).String())
			}
		})
	}
}
