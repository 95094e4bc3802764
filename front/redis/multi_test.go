package redis

import (
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
)

func TestTransactionsOverSeveralKeys(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{})
	c := s.dial()
	const twoKeys = "MULTI -> +OK\nINCR a -> +QUEUED\nPING -> +QUEUED\nINCR b -> +QUEUED\nINCR a -> +QUEUED\n"
	c.script(twoKeys + `EXEC -> -` + errAcrossKeys + `
		MULTI -> +OK
		MSET a 1 b 2 -> +QUEUED
		EXEC -> -EXECABORT ...
		MSETNX a 1 b 2 -> -ERR MSETNX of several keys is not supported...
		EXISTS a b -> :0`)
	s.Set(setting.RedisTransactions, "key_by_key")
	c.script(twoKeys + `EXEC -> *[:1 +PONG :1 :2]
		WATCH a -> +OK
		MULTI -> +OK
		DEL b -> +QUEUED
		EXEC -> -` + errWatchedKeys + `
		WATCH a b -> +OK
		MULTI -> +OK
		DEL a -> +QUEUED
		EXEC -> -` + errWatchedKeys + `
		MULTI -> +OK
		DEL a -> +QUEUED
		FLUSHDB -> -ERR Command not allowed inside a transaction
		EXEC -> -EXECABORT Transaction discarded because of previous errors.
		EXISTS a b -> :2`)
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
		c.script("MULTI -> +OK\n" + strings.ReplaceAll(commands, ", ", " -> +QUEUED\n") + " -> +QUEUED\nEXEC -> " + want)
	}
}
