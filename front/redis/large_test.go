package redis

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

// largeHash has more fields than a command changes one by one.
const largeHash = 2100

func fillCommand(key string, fields int) []string {
	args := []string{"HSET", key}
	for i := range fields {
		args = append(args, "n"+strconv.Itoa(i), "v")
	}
	return args
}

var largeForms = []string{
	"DEL key", "SET key value", "SET key value KEEPTTL", "EXPIRE key seconds", "EXPIRE key seconds", "PEXPIREAT key atms cond", "PERSIST key",
	"TTL key", "TTL key", "HLEN key", "HLEN key", "TYPE key", "HGET key n7", "HSET key field value", "HSET key n7 value", "HDEL key n0 n1 field", "fill", "fill",
}

func (g *generator) largeCommand() (args []string) {
	form := g.pick(largeForms...)
	if form == "fill" {
		return fillCommand(g.keys[0], largeHash)
	}
	for _, w := range strings.Fields(form) {
		args = append(args, g.word(w)...)
	}
	return args
}

// With a feed, the fields are changed by later entries, for which the next write waits.
func TestRepliesOnLargeHashesAreThoseOfRedis(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	socket, version := startRedis(t)
	for _, keep := range []string{"0", "60"} {
		s := start(t, gatetest.Options{Envs: map[string]string{setting.KeepChanges: keep}})
		redis, arion := dial(t, "unix", socket), s.dial()
		redis.script("FLUSHDB -> +OK")
		g := &generator{Rand: rand.New(rand.NewPCG(*firstSeed, 0)), version: version, keys: []string{"large"}}
		var history []string
		for range 40 * *seeds {
			commands := [][]string{g.largeCommand()}
			if g.IntN(4) == 0 {
				commands = [][]string{{"WATCH", g.keys[0]}, g.largeCommand(), {"MULTI"}, {"HSET", g.keys[0], "f", "v"}, {"EXEC"}}
				if g.IntN(2) == 0 || commands[1][0] != "EXPIRE" {
					commands = [][]string{{"MULTI"}, g.largeCommand(), g.largeCommand(), g.largeCommand(), {"EXEC"}}
				}
			}
			for i, args := range commands {
				want, got := redis.do(args...), arion.do(args...)
				history = append(history, fmt.Sprintf("%q: %q", args[:min(len(args), 4)], want))
				same := alike(args[0], want, got)
				if n := len(want.items); args[0] == "EXEC" && n > 0 && n == len(got.items) {
					same = true
					for j, queued := range commands[i-n : i] {
						same = same && alike(queued[0], want.items[j], got.items[j])
					}
				}
				require.True(t, same, "Arion answers %q to the last of\n%s", got, strings.Join(history[max(0, len(history)-25):], "\n"))
			}
		}
	}
}

func TestExpiryOfALargeHash(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	s := start(t, gatetest.Options{Envs: map[string]string{setting.MaxValueSize: "2MB"}})
	c := s.dial()
	c.script("HSET g a 1 -> :1\nEXPIRE g 1800 -> :1")
	for i := range 70 { // more than one command may rewrite
		require.Equal(t, ":1", c.do("HSET", "g", strconv.Itoa(i), strings.Repeat("x", 1_000_000)).String())
	}
	c.script("PERSIST g -> :1\nTTL g -> :-1")
	s.pass(time.Hour)
	c.script("HLEN g -> :71\nEXPIRE g 3600 -> :1\nHSET g b 2 -> :1\nEXPIRE g 7200 -> :1")
	s.pass(90 * time.Minute)
	c.script("HLEN g -> :72\nHGET g b -> $2")
	s.pass(time.Hour)
	c.script("EXISTS g -> :0\nHSET g 5 new -> :1\nTTL g -> :-1\nHGETALL g -> *[$5 $new]")
}

func TestALargeHashAmongOtherKeys(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	s := start(t, gatetest.Options{Shards: 2, Envs: map[string]string{setting.MaxValueSize: "2MB"}})
	c := s.dial()
	for i := range 40 { // more than a transaction may rewrite
		require.Equal(t, ":1", c.do("HSET", "g", strconv.Itoa(i), strings.Repeat("x", 1_000_000)).String())
	}
	c.send(countInTurn(1) + encode("EXPIRE", "g", "3600"))
	c.requireCounts(0, 1)
	require.Equal(t, ":1", c.read().String())
	c.transaction("HSET g a 1, INCR 0, HEXISTS g 7", "*[:1 :2 :1]")
	c.transaction("GET 0, PERSIST g, INCR 1, TTL g", "*[$2 :1 :2 :-1]")
	s.pass(2 * time.Hour)
	c.script("HLEN g -> :41")
	c.script("RENAME g h -> -" + string(errKeyTooLarge) + "\nGET 0 -> $2\nEXISTS g h 0 -> :2\nDEL g 0 1 -> :3\nEXISTS g 0 1 2 -> :1")
}

func TestWatchWaitsUntilTheFeedHasTheExpiryOfALargeHash(t *testing.T) {
	t.Parallel()
	c := start(t, gatetest.Options{Envs: map[string]string{setting.KeepChanges: "60"}}).dial()
	c.do(fillCommand("h", 3*largeHash)...)
	c.script("EXPIRE h 900 -> :1\nWATCH h -> +OK")
	c.transaction("PERSIST h", "*[:1]")
}
