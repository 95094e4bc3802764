package redis

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

// A shape gives the sizes of a generated transaction and of its data.
type shape struct {
	fields     int // of the hash h
	valueBytes int // of the string s, and of each of the two last fields of h
	commands   int
	keys       int  // in addition to h and s
	mayRefuse  bool // the transaction may exceed a limit
}

// shapes returns shapes on both sides of the sizes at which the front or a shard changes its method.
func shapes() (all []shape) {
	const viewRecords = 1024 // see viewBase.EagerLimit
	eager := apply.EagerLimits
	for _, side := range []int{0, 1} {
		for _, n := range []int{eager.Expiries, viewRecords, eager.Records, 2 * eager.Records, object.LargeFields} {
			all = append(all, shape{fields: n + side, commands: 8})
		}
		for _, n := range []int{4 << 10, maxJoined, 512<<10 - 200} { // stored results, joined writes, eager expiry
			all = append(all, shape{fields: 2, valueBytes: n - 200 + 400*side, commands: 12})
		}
		for _, n := range []int{1, object.MaxWork >> 21, object.MaxWork >> 20, maxInFlight} {
			all = append(all, shape{fields: eager.Expiries + 50, commands: n + side})
		}
		for _, n := range []int{fewUnits, kv.MaxTransactionKeys, kv.MaxPipelineKeys, kv.MaxStepKeys, kv.MaxBatchKeys} {
			all = append(all, shape{fields: 2, commands: 8, keys: n - 2 + side, mayRefuse: n+side > kv.MaxBatchKeys})
		}
	}
	return append(all,
		shape{fields: 2, valueBytes: 900 << 10, commands: 200, mayRefuse: true},
		shape{fields: 2*eager.Records + 100, commands: 400, mayRefuse: true})
}

var (
	hashForms = []string{
		"HINCRBY h n7 1", "HINCRBY h field 1", "HSET h field value", "HDEL h field", "HGET h n1", "HGET h ~1", "TTL h",
		"EXPIRE h seconds", "EXPIRE h seconds", "EXPIRE h 4000", "PEXPIREAT h 4102444800000 cond", "PERSIST h", "HLEN h",
	}
	stringForms = []string{
		"APPEND s value", "APPEND s value", "SETRANGE s 3 value", "GET s", "INCR s", "EXPIRE s seconds",
	}
)

// setUp returns the commands that create the shape's data.
func (s shape) setUp() [][]string {
	value := strings.Repeat("v", s.valueBytes)
	return [][]string{
		{"DEL", "h", "s"}, append(fillCommand("h", s.fields-2), "~1", value, "~2", value), {"SET", "s", value},
	}
}

// transactionOf returns the commands of a random transaction. They use h, s, or both.
func (g *generator) transactionOf(s shape) (commands [][]string) {
	patterns := hashForms
	if s.valueBytes > 0 || s.keys > 0 {
		patterns = [][]string{hashForms, stringForms, slices.Concat(hashForms, stringForms)}[g.IntN(3)]
	}
	for len(commands) < s.commands {
		var args []string
		for _, w := range strings.Fields(g.pick(patterns...)) {
			args = append(args, g.word(w)...)
		}
		if args[0] != "EXPIRE" || (args[2] != "0" && args[2] != "-1") { // those would delete the data too early
			commands = append(commands, args)
		}
	}
	if g.IntN(4) == 0 {
		commands[g.IntN(len(commands))] = []string{g.pick("DEL", "EXISTS"), commands[0][1]}
	}
	if s.keys > 0 {
		commands = append(commands, []string{"SET", "k0", g.pick("1", "2")},
			strings.Fields(g.pick("MGET", "DEL")+" h s"+numbered(s.keys, " k%d")))
	}
	return commands
}

// requireAlike compares the replies of Redis and Arion to the same commands.
func requireAlike(t *testing.T, commands [][]string, want, got []reply, about string) {
	t.Helper()
	require.Len(t, got, len(commands), about)
	for i, args := range commands {
		if !alike(args[0], want[i], got[i]) {
			t.Fatalf("%s: command %d, %.80q: Redis answers %.80q, and Arion %.200q", about, i, args[:2], want[i], got[i])
		}
	}
}

// Each transaction has the replies and the effects that it has in Redis, or is refused and has no effect.
func TestTransactionsAroundEachThresholdAreThoseOfRedis(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	compareShapes(t, shapes())
}

// compareShapes sends a generated transaction of each shape to Redis and to Arion.
func compareShapes(t *testing.T, all []shape) {
	socket, version := startRedis(t)
	s := start(t, gatetest.Options{Shards: 2})
	g := &generator{Rand: seed.Rand(t), version: version}
	state := [][]string{{"HGETALL", "h"}, {"TTL", "h"}, {"GET", "s"}, {"TTL", "s"}, {"GET", "k0"}}
	for _, shape := range all {
		redis, arion := dial(t, "unix", socket), s.dial()
		redis.pipeline(shape.setUp()...)
		arion.pipeline(shape.setUp()...)
		commands, way := g.transactionOf(shape), g.pick("plain", "plain", "watched", "on views")
		switch way {
		case "watched":
			arion.script("WATCH " + commands[0][1] + " -> +OK")
		case "on views":
			commands = append(commands, []string{"EVAL", "return 1", "0"})
		}
		about := fmt.Sprintf("%+v, %s", shape, way)
		got := arion.exec(commands...)
		if got.kind == '-' {
			require.True(t, shape.mayRefuse, "%s: %v", about, got)
		} else {
			requireAlike(t, commands, redis.exec(commands...).items, got.items, about)
		}
		requireAlike(t, state, redis.pipeline(state...), arion.pipeline(state...), about)
	}
}
