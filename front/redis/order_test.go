package redis

import (
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

// orderKeys is the number of keys that countInTurn counts up.
const orderKeys = 20

// countInTurn is a pipeline that increments each key in turn.
func countInTurn(rounds int) string {
	var round string
	for k := range orderKeys {
		round += encode("INCR", strconv.Itoa(k))
	}
	return strings.Repeat(round, rounds)
}

func (c *conn) requireCounts(from, to int) {
	c.t.Helper()
	for i := from * orderKeys; i < to*orderKeys; i++ {
		require.Equal(c.t, ":"+strconv.Itoa(i/orderKeys+1), c.read().String())
	}
}

// watchOrder reads the keys from the last to the first, until they have been counted to the end. No key may be
// behind one that is written after it.
func (c *conn) watchOrder(end int) {
	c.t.Helper()
	for last := 0; last < end; {
		later := 0
		for k := orderKeys - 1; k >= 0; k-- {
			n, _ := strconv.Atoi(c.do("GET", strconv.Itoa(k)).text)
			require.GreaterOrEqual(c.t, n, later, "key %d", k)
			if later = n; k == orderKeys-1 {
				last = n
			}
		}
	}
}

func TestOthersSeeTheWritesOfAPipelineInOrder(t *testing.T) {
	t.Parallel()
	const rounds = 30
	for _, s := range []*server{
		start(t, gatetest.Options{}),
		start(t, gatetest.Options{Shards: 2}),
		startRemote(t, gatetest.Options{Shards: 2}),
		start(t, gatetest.Options{Envs: map[string]string{"replica.write_throttling": "300*delay*1"}}),
	} {
		writer := s.dial()
		writer.send(countInTurn(rounds))
		s.dial().watchOrder(rounds)
		writer.requireCounts(0, rounds)
	}
}

func TestAPipelineKeepsItsOrderInASplit(t *testing.T) {
	t.Parallel()
	const rounds = 100
	s := start(t, gatetest.Options{})
	writer := s.dial()
	writer.send(countInTurn(rounds))
	writer.requireCounts(0, 1)
	s.Split()
	s.OpenChild()
	s.dial().watchOrder(rounds)
	writer.requireCounts(1, rounds)
}

// entries returns the number of log entries that the shards have applied.
func (s *server) entries() (n uint64) {
	s.Host.Each(func(_, _ int32, r *host.Replica) { n += r.AppliedIndex() })
	return n
}

func TestCommandsThatArriveTogetherShareEntries(t *testing.T) {
	t.Parallel()
	for _, shards := range []int32{1, 4} {
		s, pipeline := start(t, gatetest.Options{Shards: shards}), ""
		for i := range 60 {
			k := strconv.Itoa(i)
			pipeline += encode("HSET", k, "f", k) + encode("EXPIRE", k, "1000") + encode("HGET", k, "f")
		}
		before := s.entries()
		runAhead(s, pipeline)
		require.Less(t, s.entries()-before, uint64(2*shards+3))
		s.dial().script("HGET 59 f -> $59\nDBSIZE -> :60")
	}
}

func TestPipelinesThatContendForKeysKeepTheirOrder(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	const writers, rounds = 4, 30
	s := startRemote(t, gatetest.Options{Shards: 4})
	var running sync.WaitGroup
	for range writers {
		c := s.dial()
		running.Go(func() {
			for range rounds {
				c.send(countInTurn(1))
				for range orderKeys {
					r := c.read()
					assert.Equal(t, byte(':'), r.kind, r)
				}
			}
		})
	}
	s.dial().watchOrder(writers * rounds)
	running.Wait()
	s.dial().script("MGET 0 19 -> *[$120 $120]")
}

func TestLargeRepliesDoNotFailAPipeline(t *testing.T) {
	t.Parallel()
	c, value := start(t, gatetest.Options{}).dial(), strings.Repeat("v", 1<<20)
	c.do("SET", "large", value)
	c.send(strings.Repeat(encode("INCR", "n")+encode("GET", "large"), 20))
	for i := range 20 {
		require.Equal(t, ":"+strconv.Itoa(i+1), c.read().String())
		require.Len(t, c.read().text, len(value))
	}
}

func TestTransactionsDoNotStoreWhatTheyRead(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	for _, shards := range []int32{1, 4} {
		s, page := start(t, gatetest.Options{Shards: shards}), strings.Repeat("v", 20<<10)
		c := s.dial()
		c.do("SET", "page", page)
		for i := range 10 {
			runAhead(s, encode("INCR", "hits")+encode("GET", "page")+encode("EXPIRE", "hits", "99"))
			c.transaction("INCR hits, GET page", "*[:"+strconv.Itoa(2*i+2)+" $"+page+"]")
			c.transaction("GET page, EXPIRE page 999", "*[$"+page+" :1]")
			c.transaction("GETEX page EX 999, SET page v NX GET", "*[$"+page+" $"+page+"]")
			runAhead(s, encode("GETEX", "page", "EX", "999")+encode("GET", "hits"))
			runAhead(s, strings.Repeat(encode("GETEX", "page", "EX", "999"), 3))
			runAhead(s, encode("GET", "hits")+encode("GETEX", "page", "EX", "999"))
			c.do("SET", "taken", page)
			runAhead(s, encode("GETSET", "taken", "v")+encode("GET", "hits"))
		}
		c.do("DEL", "page") // it waits for the last lock, whose row has the value
		stored := 0
		s.Host.Each(func(_, _ int32, r *host.Replica) {
			h, err := r.Acquire()
			require.NoError(t, err)
			defer h.Release()
			rows, err := h.NewIter(engine.IterOptions{Lower: engine.TxnPrefix, Upper: key.Successor(engine.TxnPrefix)})
			require.NoError(t, err)
			defer rows.Close()
			var all engine.Page
			require.NoError(t, rows.Next(1000, 1<<20, &all))
			for i := range all.Len() {
				stored += len(all.Value(i))
			}
		})
		require.Positive(t, stored)
		require.Less(t, stored, len(page))
	}
}

func TestAPipelineObeysTheDenialOfReads(t *testing.T) {
	t.Parallel()
	c := start(t, gatetest.Options{Envs: map[string]string{"replica.deny_client_request": "reconfig*read"}}).dial()
	c.send(encode("SET", "a", "1") + encode("GET", "a") + encode("SET", "b", "1"))
	require.Equal(t, "+-+", string([]byte{c.read().kind, c.read().kind, c.read().kind}))
}

func TestAFailedWriteSparesTheRestOfItsPipeline(t *testing.T) {
	t.Parallel()
	o, _ := secured(t)
	o.Envs[setting.MaxValueSize] = "1KB"
	for _, s := range []*server{start(t, o), startRemote(t, o)} {
		c, pipeline := s.dialAs("cy"), ""
		commands := [][2]string{
			{"SET cy:a 1", "+OK"},
			{"SET other 1", "-NOPERM "},
			{"HSET cy:h f v", ":1"},
			{"INCR cy:h", "-WRONGTYPE "},
			{"SET cy:a " + strings.Repeat("v", 2000), "-ERR string exceeds"},
			{"SET cy:b 1 EX 0", "-ERR invalid expire time"},
			{"EXPIRE cy:h 1000", ":1"},
			{"INCR cy:a", ":2"},
			{"DEL cy:h", ":1"},
			{"MGET cy:a cy:b cy:h", "*[$2 nil nil]"},
		}
		for _, command := range commands {
			pipeline += encode(strings.Fields(command[0])...)
		}
		c.send(pipeline)
		for i, command := range commands {
			got := c.read().String()
			require.True(t, strings.HasPrefix(got, command[1]), "command %d: %s", i, got)
		}
	}
}

func TestSlowWritesDoNotHoldUpAShutdown(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{DiskFull: true}) // which rejects the transaction
	before := s.entries()
	runSlowly(s, encode("SET", "k", "v")+strings.Repeat(encode("DEL", "k"), 100), func(s *session) error {
		s.Stop()
		return nil
	})
	require.Less(t, s.entries()-before, uint64(10))
}

func TestARejectedWriteOfAPipelineIsNeverApplied(t *testing.T) {
	t.Parallel()
	const rounds = 50
	o := gatetest.Options{Envs: map[string]string{"replica.write_throttling": "10*reject*0"}}
	for _, s := range []*server{start(t, o), startRemote(t, o)} {
		c, rejected := s.dial(), 0
		c.send(countInTurn(rounds))
		var counts [orderKeys]int
		for i := range rounds * orderKeys {
			if r := c.read(); r.kind == '-' {
				require.Contains(t, r.text, "busy")
				rejected++
			} else {
				counts[i%orderKeys]++
				require.Equal(t, strconv.Itoa(counts[i%orderKeys]), r.text)
			}
		}
		require.Positive(t, rejected)
		for k, want := range counts {
			got, _ := strconv.Atoi(c.do("GET", strconv.Itoa(k)).text)
			require.Equal(t, want, got)
		}
	}
}
