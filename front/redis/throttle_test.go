package redis

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

func TestAThrottleCutsNoCommandOrScanShort(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	s := start(t, gatetest.Options{Shards: 4})
	c, hset := s.dial(), []string{"HSET", "h"}
	for i := range 3 * minPageFields {
		hset = append(hset, fmt.Sprint(i), "v")
	}
	c.do(hset...)
	for i := range 29 {
		c.do("SET", fmt.Sprint(i), "v")
	}
	limit := func(rule string) {
		s.Set("replica.read_throttling", "")
		s.Set("replica.read_throttling", rule)
	}
	for _, command := range [][]string{{"DBSIZE"}, {"MGET", "1", "2", "3"}, {"KEYS", "*"}, {"MEMORY", "USAGE", "h"}, {"RENAME", "1", "one"}} {
		limit("1*reject*0")
		require.NotContains(t, c.do(command...).String(), "ERR", command)
	}
	require.Zero(t, s.Throttled(), "each counts once")
	for command, want := range map[string]int{"SCAN cursor": 30, "HSCAN h cursor NOVALUES": 3 * minPageFields} {
		limit("3*reject*0")
		found, _ := c.scanAll(func() {}, command)
		require.Len(t, found, want)
	}
}

func TestACommandIsNotRefusedForTheBytesThatItHasRead(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{Shards: 4})
	c := s.dial()
	c.do("SET", "a", strings.Repeat("v", 200_000))
	script := []string{"EVAL", "return #redis.call('GET', KEYS[1])", "2", "a", "b"}
	for _, command := range [][]string{script, {"MSETNX", "a", "1", "b", "1"}} {
		s.Set("replica.read_throttling_by_size", "")
		s.Set("replica.read_throttling_by_size", "100K*reject*0")
		require.NotContains(t, c.do(command...).String(), "ERR", command)
	}
	require.Zero(t, s.Host.Throttles().Table(gatetest.Table).Counts.Read.Rejected.Load())
}

func TestATransactionWithUnevenResultsPassesOnceAndIsCharged(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	s := start(t, gatetest.Options{Shards: 8})
	c := s.dial()
	keys := strings.Fields("a b c d e f g h")
	for _, key := range keys {
		c.do("SET", key, strings.Repeat("v", 50_000))
	}
	for _, field := range keys { // more than one shard's share of the room for results
		c.do("HSET", "H", field, strings.Repeat("v", 900_000))
	}
	s.Set("replica.read_throttling_by_size", "20K*reject*0")
	readAll := func() string {
		c.do("MULTI")
		for _, key := range keys {
			c.do("GET", key)
		}
		c.do("HGETALL", "H")
		return fmt.Sprintf("%.80s", c.do("EXEC").String())
	}
	require.NotContains(t, readAll(), "ERR")
	require.Contains(t, readAll(), "busy")
}

func TestAWritingTransactionOnALargeHashPassesOnceAndIsCharged(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	s := start(t, gatetest.Options{Shards: 4})
	c := s.dial()
	fill := []string{"HSET", "large", "long", strings.Repeat("v", 200_000)}
	for i := range hugeHash {
		fill = append(fill, fmt.Sprint(i), "1")
	}
	c.do(fill...)
	s.Set("replica.read_throttling_by_size", "10K*reject*0")
	transact := func(commands ...string) string {
		c.do("MULTI")
		for _, command := range commands {
			c.do(strings.Fields(command)...)
		}
		return fmt.Sprintf("%.80s", c.do("EXEC").String())
	}
	require.NotContains(t, transact("HGET large long", "HLEN large", "INCR n"), "ERR")
	require.Contains(t, transact("HSET large new 1", "HGETALL large"), "busy", "a write is no way around the limit")
	require.NotContains(t, transact("HSET large new 1", "INCR n"), "ERR")
}

func TestACommandBeyondATransactionIsRejectedWholeOrNotAtAll(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{Shards: 4, Envs: map[string]string{
		"replica.write_throttling": "1*reject*0", "redis.transactions": "key_by_key",
	}})
	c, mset, del := s.dial(), []string{"MSET"}, []string{"DEL"}
	for i := range kv.MaxBatchKeys + 1 {
		mset, del = append(mset, fmt.Sprint(i), "v"), append(del, fmt.Sprint(i))
	}
	require.Equal(t, "+OK", c.do(mset...).String())
	s.Set("replica.write_throttling", "")
	s.Set("replica.write_throttling_by_size", "1*reject*0")
	c.do("SET", "0", string(make([]byte, 10_000)))
	require.Equal(t, "-ERR busy", c.do(del...).String())
	require.Equal(t, ":10001", c.do("DBSIZE").String())
}
