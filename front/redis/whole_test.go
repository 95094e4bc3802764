package redis

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

func TestATransactionAddsManyFieldsAfterALargeOne(t *testing.T) {
	c := start(t, gatetest.Options{Shards: 2}).dial()
	var sets [][]string
	for i := range 1000 {
		sets = append(sets, []string{"HSET", "h", fmt.Sprint("f", i), "v"}, []string{"EXPIRE", "h", "3600"})
	}
	for _, last := range [][]string{{"HLEN", "h"}, {"HGET", "h", "f1"}, {"INCR", "other"}} {
		c.pipeline([]string{"DEL", "h"}, []string{"HSET", "h", "a", strings.Repeat("v", 100<<10)})
		require.Len(t, c.exec(append(sets, last)...).items, len(sets)+1, last)
		c.script("HLEN h -> :1001")
	}
}

func TestATransactionOnOneKeyIsWholeUpToTheLimitOfAnEdit(t *testing.T) {
	skip.IfShort(t)
	s := start(t, gatetest.Options{})
	c := s.dial()
	appends := func(n int) [][]string { return slices.Repeat([][]string{{"APPEND", "s", "x"}}, n) }
	c.do("SET", "s", strings.Repeat("v", 500_000))
	require.Equal(t, "-"+errAborted+errTooMuch.Error(), c.exec(appends(200)...).String())
	c.script("STRLEN s -> :500000")
	require.Len(t, c.exec(appends(100)...).items, 100)
	c.transaction("APPEND s x, INCR s, APPEND s x", "*[:500101 -"+errInteger+" :500102]")

	s.Set(setting.RedisTransactions, "key_by_key")
	replies := s.dial().exec(append(appends(200), []string{"INCR", "n"})...).items
	require.Equal(t, []string{"-" + errorReply(errTooMuch), ":1"}, []string{replies[0].String(), replies[200].String()})
	c.script("STRLEN s -> :500102")
}

func TestALimitOfOneCommandCancelsItsTransactionOrScript(t *testing.T) {
	t.Parallel()
	c := start(t, gatetest.Options{Shards: 2, Envs: map[string]string{setting.MaxValueSize: "1KB"}}).dial()
	part := strings.Repeat("v", 600)
	c.pipeline([]string{"SET", "queue", part}, []string{"SET", "log", part}, []string{"HSET", "h", "f", "v"})
	const source = `redis.call('del', KEYS[1]) return redis.pcall(unpack(ARGV))`
	del := []string{"DEL", "queue"}
	for _, test := range []struct {
		limit   limitError
		command []string
	}{
		{errLongValue, []string{"APPEND", "log", part}},
		{errLongValue, []string{"SETRANGE", "log", "600", part}},
		{errLongValue, []string{"SETRANGE", "queue", "600", part}},
		{errLongValue, []string{"MSETNX", "a", "1", "b", part + part}},
		{errUnnamed, []string{"HSET", "h", "", "v"}},
		{errUnnamed, []string{"HINCRBY", "queue", "", "1"}},
	} {
		aborted := "-" + errAborted + test.limit.Error()
		require.Equal(t, aborted, c.exec(del, test.command).String(), test.command)
		require.Equal(t, aborted, c.exec(del, test.command, []string{"GET", "queue"}).String(), test.command)
		require.Equal(t, aborted, c.exec(del, test.command, []string{"RENAME", "h", "g"}).String(), test.command)
		c.script("WATCH queue -> +OK")
		require.Equal(t, aborted, c.exec(del, test.command).String(), test.command)
		eval := append([]string{"EVAL", source, "5", "queue", "log", "h", "a", "b"}, test.command...)
		require.Equal(t, "-"+errorReply(test.limit), c.do(eval...).String(), test.command)
		require.Equal(t, aborted, c.exec(del, eval).String(), test.command)
		c.script("STRLEN queue -> :600 \n STRLEN log -> :600 \n HLEN h -> :1 \n EXISTS a b g -> :0")
	}

	const greedy = `return #string.rep('x', 100 * 1024 * 1024)`
	require.Contains(t, c.exec(del, []string{"EVAL", greedy, "0"}).String(), errAborted)

	// The commands of a pipeline are independent, although they may share a transaction.
	replies := c.pipeline([]string{"INCR", "n"}, []string{"APPEND", "log", part}, []string{"INCR", "n"}, del)
	require.Equal(t, "*[:1 -"+faultText(object.TooLarge)+" :2 :1]", reply{kind: '*', items: replies}.String())
	// Redis has these errors too, and does not roll back.
	c.transaction("INCR n, APPEND h x, INCR log", "*[:3 -"+errWrongType+" -"+errInteger+"]")
	c.transaction("INCR n, EVAL return(redis.call('append',KEYS[1],'x')) 1 h, INCR n", "*[:4 -"+errWrongType+"...")
	c.script("GET n -> $5")
	c.transaction("DEL log, APPEND log "+part+", SETRANGE log 1023 x", "*[:1 :600 :1024]")
}

// An Edit changes the expiry of this hash lazily, which is charged more than the rewrites of a transaction.
func TestManyExpiriesOfAMediumHashFallBackToATransaction(t *testing.T) {
	c := start(t, gatetest.Options{}).dial()
	c.do(fillCommand("h", 300)...)
	require.Len(t, c.exec(slices.Repeat([][]string{{"EXPIRE", "h", "100"}, {"PERSIST", "h"}}, 40)...).items, 80)
	const source = `for i = 1, 80 do redis.call('expire', KEYS[1], 100 + i) end return redis.call('persist', KEYS[1])`
	require.Equal(t, ":1", c.do("EVAL", source, "1", "h").String())
}

func TestWholeEditsAroundEachThresholdAreThoseOfRedis(t *testing.T) {
	skip.IfShort(t)
	compareShapes(t, slices.DeleteFunc(shapes(), func(s shape) bool { return s.keys > 0 }))
}
