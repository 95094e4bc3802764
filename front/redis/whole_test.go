package redis

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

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
