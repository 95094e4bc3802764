package redis

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

// transaction sends commands, which commas separate, between MULTI and EXEC. want is as in a script.
func (c *conn) transaction(commands, want string) {
	c.t.Helper()
	c.script("MULTI -> +OK\n" + strings.ReplaceAll(commands, ", ", " -> +QUEUED\n") + " -> +QUEUED\nEXEC -> " + want)
}

// numbered repeats a pattern for the numbers below n.
func numbered(n int, pattern string) string {
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, pattern, i)
	}
	return text.String()
}

func TestTransactionsOverSeveralKeys(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{Shards: 4})
	c, other := s.dial(), s.dial()
	c.transaction(`INCR a, PING, INCR b, HGET a f, SET c 1 EX 0, INCR a, SET "" e, MGET a b ""`,
		"*[:1 +PONG :1 -"+errWrongType+" -ERR invalid expire time in 'set' command :2 +OK *[$2 $1 $e]]")
	for _, commands := range []string{"DEL a b", "RENAME a b"} {
		c.script("WATCH a absent -> +OK\nWATCH b a -> +OK")
		other.script("SET absent 1 -> +OK")
		c.transaction(commands, "*-1")
		other.script("DEL absent -> :1\nMGET a b -> *[$2 $1]")
	}
	c.script("WATCH a absent -> +OK")
	c.transaction("INCR b", "*[:2]")
	c.script(`
		MULTI -> +OK
		DEL a -> +QUEUED
		FLUSHDB -> -ERR Command not allowed inside a transaction
		EXEC -> -EXECABORT Transaction discarded because of previous errors.
		EXISTS a b -> :2`)
}

func TestBeyondTheLimitsOfATransaction(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	s := start(t, gatetest.Options{Shards: 2})
	c, tooMany := s.dial(), numbered(kv.MaxBatchKeys+1, " k%d")
	large := []string{"MSET"}
	for i := range kv.MaxBatchBytes >> 20 {
		large = append(large, fmt.Sprint("big", i), strings.Repeat("v", 1<<20))
	}
	c.refused(errManyKeys+keyByKeyHint, strings.Fields("MSET"+tooMany+tooMany)...)
	c.refused(errManyBytes+keyByKeyHint, large...)
	c.script("WATCH" + tooMany + " -> +OK")
	c.transaction("SET k0 1", "-"+errAborted+errManyKeys.Error())
	require.EqualValues(t, 3, s.incidents(rejectedTransaction))
	c.script(`
		MSETNX` + numbered(kv.MaxBatchKeys+1, " k%d v") + ` -> -ERR ` + errManyKeys.Error() + `...
		DBSIZE -> :0
		MSET` + numbered(kv.MaxBatchKeys, " k%d v") + ` -> +OK
		SET k10000 v -> +OK
		EXISTS` + tooMany + ` -> :10001`)
	require.Contains(t, c.do(large...).String(), "nothing was applied"+keyByKeyHint)
	c.script("EXISTS big0 big23 -> :0")
	require.Equal(t, "+OK", c.do(large[:11]...).String())
	c.script("DEL big0 big4" + tooMany + " -> :10003")
	c.transaction("SET a 1"+strings.Repeat(", GET big1", 17), "-"+errAborted+errTooMuch.Error()+keyByKeyHint)
	c.script("EXISTS a -> :0")

	s.Set(setting.RedisTransactions, "key_by_key")
	c.transaction("INCR a, DEL"+tooMany+", INCR a", "*[:1 :0 :2]")
	c.script("MSET a 1 b " + strings.Repeat("v", 1<<20+1) + " -> -PARTIAL the command was applied to 1 of 2 keys...\nWATCH a b -> +OK")
	s.dial().script("SET b 1 -> +OK")
	c.transaction("INCR a", "*-1")
}

func TestATransactionAddsManyFieldsOneByOne(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	const fields = 3000
	c := start(t, gatetest.Options{Shards: 4}).dial()
	c.transaction(numbered(fields, "HSET h f%d v, ")+"INCR other", "*["+strings.Repeat(":1 ", fields)+":1]")
	const source = `for i = 1, ARGV[1] do redis.call('hincrby', KEYS[1], i, 1) end return redis.call('incr', KEYS[2])`
	require.Equal(t, ":2", c.do("EVAL", source, "2", "g", "other", strconv.Itoa(fields)).String())
	c.script(fmt.Sprintf("HLEN h -> :%d\nHLEN g -> :%[1]d", fields))
}

func TestEachKeyOfATransactionNeedsItsRights(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{Shards: 2, Rules: `{"roles": {"blind": {"rights": "write"}}, "users": {
		"blind": {"grants": [{"role": "blind", "tables": "*"}]},
		"reader": {"grants": [{"role": "reader", "tables": "*"}]},
		"part": {"grants": [{"role": "writer", "tables": "*", "part": "a*"}]}}}`})
	blind, reader, part := s.dialAs("blind"), s.dialAs("reader"), s.dialAs("part")
	blind.script("MSET a 1 b 2 c 3 d 4 -> +OK\nDEL c d -> :2\nRENAME a c -> -NOPERM ...")
	blind.transaction("SET a 1, EXPIRE b 1000", "*[+OK :1]")
	blind.transaction("SET a 5, GET b", "-NOPERM ...")
	part.script("MSET a 5 b 5 -> -NOPERM ...\nDEL a b -> -NOPERM ...\nRENAME a b -> -NOPERM ...\nCOPY b ab -> -NOPERM ...\nCOPY a ab -> :1")
	reader.script("WATCH a b -> +OK\nCOPY a c -> -NOPERM ...")
	reader.transaction("GET a, GET b, GET ab, GET c", "*[$1 $2 $1 nil]")
}

// All keys always have the same value or none, whichever way they are written and read.
func TestNobodySeesAPartOfAWrite(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	for _, s := range []*server{start(t, gatetest.Options{}), startRemote(t, gatetest.Options{Shards: 4})} {
		var writing, reading sync.WaitGroup
		var over atomic.Bool
		for w := range 2 {
			c := s.dial()
			writing.Go(func() {
				for i := range 40 {
					value := fmt.Sprint(w, "-", i)
					c.script("MSET" + numbered(6, " k%d "+value) + " -> +OK")
					c.transaction(numbered(6, "APPEND k%d x, ")+"PING", "*[...")
					assert.Contains(t, []string{":0", ":6"}, c.do(strings.Fields("DEL"+numbered(6, " k%d"))...).String())
				}
			})
		}
		for range 3 {
			c := s.dial()
			reading.Go(func() {
				for !over.Load() {
					values := c.do(strings.Fields("MGET" + numbered(6, " k%d"))...)
					assert.Len(t, slices.CompactFunc(slices.Clone(values.items), func(a, b reply) bool { return a.text == b.text }), 1, values)
					assert.Contains(t, []string{":0", ":6"}, c.do(strings.Fields("EXISTS"+numbered(6, " k%d"))...).String())
				}
			})
		}
		writing.Wait()
		over.Store(true)
		reading.Wait()
	}
}

func TestReadsOfSeveralKeysTakeNoLogEntry(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{})
	c := s.dial()
	c.script("MSET a 1 b 2 -> +OK")
	before := s.entries()
	for range 50 {
		c.script("MGET a b c -> *[$1 $2 nil]\nEXISTS a b c -> :2")
	}
	require.Less(t, s.entries()-before, uint64(5))
}

// Some transactions of one client are rejected, and must not take those of the others with them.
func TestTransactionsOnABusyKeyGetTheirOwnReplies(t *testing.T) {
	t.Parallel()
	const clients, each = 20, 15
	s := start(t, gatetest.Options{Shards: 4, Rules: `{"users": {"part": {"grants": [{"role": "writer", "tables": "*", "part": "a*"}]}}}`})
	var running sync.WaitGroup
	var seen sync.Map
	for i := range clients {
		c, own := s.dialAs("part"), fmt.Sprint("a", i)
		running.Go(func() {
			for n := range each {
				if i == 0 && n%5 == 0 {
					c.transaction("INCR all, INCR b", "-NOPERM ...")
				}
				c.send(encode("MULTI") + encode("INCR", "all") + encode("HMGET", "ah", "x", "y") + encode("INCR", own) + encode("GET", "all") + encode("EXEC"))
				for range 5 {
					c.read()
				}
				r := c.read()
				count := r.items[0].text
				_, twice := seen.LoadOrStore(count, true)
				assert.False(t, twice)
				assert.Equal(t, fmt.Sprintf("*[:%s *[nil nil] :%d $%[1]s]", count, n+1), r.String())
			}
		})
	}
	running.Wait()
	s.dialAs("part").script(fmt.Sprint("GET all -> $", clients*each))
	s.front.merger.mu.Lock()
	defer s.front.merger.mu.Unlock()
	require.Empty(t, s.front.merger.byName)
}

func TestTransactionsThatHaveWaitedGoOnTogether(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var all txnMerger
		get := object.AppendOp(nil, object.GetString, 0, 0)
		begun, end := make(chan *mergedTxn, 8), make(chan struct{})
		defer close(end)
		join := func(class, keys string, timeout time.Duration) *queuedTxn {
			p := &queuedTxn{deadline: time.Now().Add(timeout)}
			for _, key := range strings.Fields(keys) {
				p.parts = append(p.parts, kv.Part{HashKey: []byte(key), Ops: get})
			}
			go all.runMerged(class, p, func(c *mergedTxn) ([]kv.PartResult, error) {
				begun <- c
				<-end
				return nil, errTooMuch
			})
			synctest.Wait()
			return p
		}
		join("ada", "a b", time.Hour)
		join("ada", "c d", time.Hour)
		join("bob", "a b", time.Hour)
		late := join("ada", "a e", -time.Second)
		second := join("ada", "b e", time.Hour)
		third := join("ada", "a e", time.Hour)
		tooMany := join("ada", "a"+numbered(kv.MaxPipelineKeys-1, " k%d"), time.Hour)
		require.Len(t, begun, 3, "other keys and other users do not wait")
		for range 3 {
			<-begun
			end <- struct{}{}
		}
		next := <-begun
		require.Equal(t, errContended, late.err)
		require.Equal(t, []*queuedTxn{second, third}, next.members)
		require.Len(t, next.parts, 3)
		end <- struct{}{}
		require.Equal(t, []*queuedTxn{tooMany}, (<-begun).members)
		require.True(t, second.alone && third.alone)
	})
}

// Each client takes one from its own key if the sum allows it, which needs the watch of the others.
func TestWatchesOfSeveralKeysPreventWriteSkew(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	s := startRemote(t, gatetest.Options{Shards: 4})
	s.dial().script("MSET a 10 b 10 c 10 -> +OK")
	var clients sync.WaitGroup
	var taken atomic.Int64
	for _, own := range []string{"a", "b", "c"} {
		c := s.dial()
		clients.Go(func() {
			for {
				sum := 0
				c.do("WATCH", "a", "b", "c")
				for _, value := range c.do("MGET", "a", "b", "c").items {
					n, _ := strconv.Atoi(value.text)
					sum += n
				}
				if sum <= 0 {
					return
				}
				c.do("MULTI")
				if c.do("DECR", own); c.do("EXEC").items != nil {
					taken.Add(1)
				}
			}
		})
	}
	clients.Wait()
	require.EqualValues(t, 30, taken.Load())
}

func TestWatchNoticesEveryKindOfChange(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{})
	c, other := s.dial(), s.dial()
	for name, change := range map[string]func(){
		"the same value": func() { other.do("HSET", "h", "a", "1") },
		"a new field":    func() { other.do("HSET", "h", "c", "1") },
		"a field gone":   func() { other.do("HDEL", "h", "b") },
		"an expiry":      func() { other.do("EXPIRE", "h", "100000") },
		"a flush":        func() { other.do("FLUSHDB") },
		"another client": func() { s.put("h", "a", "2") },
	} {
		c.do("HSET", "h", "a", "1", "b", "2")
		c.script("WATCH h -> +OK")
		change()
		c.script("MULTI -> +OK\nHSET h done 1 -> +QUEUED")
		require.Equal(t, "*-1", c.do("EXEC").String(), name)
		c.script("HEXISTS h done -> :0")
	}
}

func TestConcurrentTransactionsAreAtomic(t *testing.T) {
	t.Parallel()
	s := startRemote(t, gatetest.Options{})
	const clients, each = 4, 20
	s.dial().script("HSET h a 0 b 0 -> :2")
	var wg sync.WaitGroup
	for range clients {
		c := s.dial()
		wg.Go(func() {
			for done := 0; done < each; {
				c.do("WATCH", "h")
				seen := c.do("HMGET", "h", "a", "b").items
				assert.Equal(t, seen[0], seen[1])
				n, _ := strconv.Atoi(seen[0].text)
				c.do("MULTI")
				c.do("HSET", "h", "a", strconv.Itoa(n+1))
				c.do("HINCRBY", "h", "b", "1")
				if c.do("EXEC").items != nil {
					done++
				}
			}
		})
	}
	wg.Wait()
	s.dial().script("HGETALL h -> *[$a $80 $b $80]")
}

func TestABadSubcommandSpoilsATransaction(t *testing.T) {
	t.Parallel()
	c := start(t, gatetest.Options{}).dial()
	for _, bad := range []string{"CLIENT NOPE", "CLIENT SETNAME", `CLIENT ""`, "CONFIG SET save 1", "CONFIG GET", "COMMAND NOPE", "COMMAND COUNT 1", "MEMORY DOCTOR"} {
		c.script("MULTI -> +OK\n" + bad + ` -> -ERR ...
			SET a 1 -> +QUEUED
			EXEC -> -EXECABORT Transaction discarded because of previous errors.
			EXISTS a -> :0`)
	}
	c.script(`
		MULTI -> +OK
		CLIENT SETNAME n -> +QUEUED
		CLIENT GETNAME -> +QUEUED
		EXEC -> *[+OK $n]`)
}

func TestATransactionThatReadsFieldsDoesNotCopyTheHash(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	c, value := start(t, gatetest.Options{}).dial(), strings.Repeat("v", 1<<20)
	for i := range 33 { // more than a copy may have
		require.Equal(t, ":1", c.do("HSET", "h", strconv.Itoa(i), value).String())
	}
	c.script(`
		HSET h a 1 b 2 -> :2
		SET s 1 -> +OK`)
	for commands, want := range map[string]string{
		"HGET h a, HGET h b":                        "*[$1 $2]",
		"HGET h x, HEXISTS h y":                     "*[nil :0]",
		"HMGET h b x b, TTL h, TYPE h, HSTRLEN h 7": "*[*[$2 nil $2] :-1 +hash :1048576]",
		"TYPE h, GET h":                             "*[+hash -" + errWrongType + "]",
		"HGET s a, GET s":                           "*[-" + errWrongType + " $1]",
		"HGET none a, TYPE none":                    "*[nil +none]",
	} {
		c.transaction(commands, want)
	}
}
