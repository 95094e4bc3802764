package aerospike

import (
	"bytes"
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
)

func TestIndependent(t *testing.T) {
	// A letter is a record; a capital writes it. F has a filter.
	prefixes := map[string]int{"aaa": 3, "AAA": 3, "AbC": 3, "Aba": 2, "aAa": 1, "FAA": 2, "Faa": 3, "fAA": 3}
	prefixes[strings.Repeat("A", rowsAtOnce)] = rowsAtOnce // each further prefix would wait for a throttle again
	for rows, want := range prefixes {
		var commands []*command
		for _, letter := range rows {
			c := &command{digest: bytes.Repeat([]byte{byte(unicode.ToLower(letter))}, aerospike.DigestLen)}
			if unicode.IsUpper(letter) {
				c.request.Info2 = aerospike.Info2Write
			}
			if unicode.ToLower(letter) == 'f' {
				c.filter = new(bins.Filter)
			}
			commands = append(commands, c)
		}
		require.Equal(t, want, independent(commands), rows)
		for i, c := range commands[:want] {
			repeated := c.writes() && strings.Count(rows[:want], rows[i:i+1]) > 1
			require.Equal(t, repeated, c.line != nil, "row %d of %s", i, rows)
			require.Same(t, commands[strings.IndexByte(rows, rows[i])].line, c.line)
		}
	}
}

func TestReadTime(t *testing.T) {
	const past, future = 1, 1 << 31
	ms := func(second uint64) uint64 { return (second + key.EpochUnix) * 1000 }
	var c command
	require.Equal(t, ms(past)+999, c.readTime(&kv.Record{}, past), "within the shard's second")
	require.Equal(t, ms(future)+500, c.readTime(&kv.Record{WriteTimeMS: ms(future) + 500}, future), "not before the write")
}

func TestPatienceEndsBeforeTheClients(t *testing.T) {
	for timeoutMS, want := range map[uint32]time.Duration{0: time.Second, 10: 9 * time.Millisecond, 5000: 4500 * time.Millisecond, math.MaxUint32: route.RetryTimeout} {
		require.Equal(t, want, patience(timeoutMS))
	}
}

// The next user of a pooled command is another client.
func TestReleasedCommandKeepsNothing(t *testing.T) {
	s := offline()
	c := s.parsed(add("s", 1, 1).below(3).with(aerospike.FieldUserKey, "\x03ada").in(aerospike.Txn{ID: 1, Deadline: math.MaxInt32}))[0]
	c.index, c.calls, c.copyTo, c.renewal, c.answer = 1, true, new(kv.Record), renewal{1, 1, 1}, make([]byte, maxIdleAnswer+1)
	s.front.release(c)
	require.Equal(t, &command{stored: c.stored, ops: []bins.Op{}}, c)
	require.Zero(t, c.ops[:1][0], "it would keep the request's buffer alive")
}

func TestWhichWritesAreOvertaken(t *testing.T) {
	s, _ := alone(t)
	one, _ := s.detached()
	write := add("s", 1, 1)
	for name, tc := range map[string]struct {
		later     request
		result    uint8
		overtaken bool
	}{
		"done":              {write, aerospike.OK, true},
		"in doubt":          {write, aerospike.Timeout, true},
		"delete of nothing": {remove("s", 1), aerospike.NotFound, true},
		"refused":           {write, aerospike.Overload, false},
		"other record":      {add("s", 2, 1), aerospike.OK, false},
		"other namespace":   {write.with(aerospike.FieldNamespace, "u"), aerospike.OK, false},
	} {
		rows := one.parsed(write, tc.later, write)
		rows[1].refuse(tc.result)
		left := unanswered(rows)
		assert.Equal(t, tc.overtaken, !slices.Contains(left, rows[0]), name)
		assert.True(t, slices.Contains(left, rows[2]), name)
	}
}

// modelRecord is a record with the one bin n. Generation 0 stands for none.
type modelRecord struct {
	generation uint32
	n          int
	key        string
	expires    bool
}

// check follows the order of the protocol. Filters are n < 3.
func (r modelRecord) check(m request) uint8 {
	exists, removes, key := r.generation > 0, m.Info2&aerospike.Info2Delete != 0, string(m.Fields.Get(aerospike.FieldUserKey))
	for _, rule := range []struct {
		broken bool
		code   uint8
	}{
		{!exists && (removes || m.Info3&aerospike.Info3UpdateOnly != 0), 2},
		{exists && !removes && m.Info2&aerospike.Info2CreateOnly != 0, 5},
		{m.Info2&aerospike.Info2GenerationEqual != 0 && m.Generation != r.generation, 3},
		{m.Info2&aerospike.Info2GenerationGreater != 0 && m.Generation <= r.generation, 3},
		{m.Fields.Get(aerospike.FieldFilter) != nil && r.n >= 3, 27},
		{key != "" && r.key != "" && key != r.key, 19},
	} {
		if rule.broken {
			return rule.code
		}
	}
	return aerospike.OK
}

func (r *modelRecord) write(m request) uint8 {
	code := r.check(m)
	if code == aerospike.OK && m.Info2&aerospike.Info2Delete != 0 {
		*r = modelRecord{}
	} else if code == aerospike.OK {
		*r = modelRecord{r.generation + 1, r.n + 1, cmp.Or(r.key, string(m.Fields.Get(aerospike.FieldUserKey))), m.TTL == 9999 || m.TTL == kv.TTLKeep && r.expires}
	}
	return code
}

func oneOf[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// Policies mean the same in a request of its own and in a batch, at the leader and forwarded.
func TestPoliciesAgainstModel(t *testing.T) {
	leader, follower := pair(t)
	clients, random := []*client{leader.dial("root"), follower.dial("root")}, rand.New(rand.NewPCG(5, 6))
	var model [4]modelRecord
	seen := map[uint8]bool{}
	for step := range 300 {
		i := random.IntN(len(model))
		m := oneOf(random, add("s", i, 1), add("s", i, 1), add("s", i, 1), add("s", i, 1), remove("s", i))
		m = m.flags(0, oneOf[byte](random, 0, 0, 0, 0, 0x04, 0x08, 0x20, 0x24), oneOf[byte](random, 0, 0, 0x08), 0)
		m = oneOf(random, m, m, m.with(aerospike.FieldUserKey, "\x03a"), m.with(aerospike.FieldUserKey, "\x03b"))
		m = oneOf(random, m, m.below(3)).living(oneOf[uint32](random, 0, 9999, kv.TTLKeep, kv.TTLNever))
		m.Generation = random.Uint32N(4)
		c, want := oneOf(random, clients...), model[i].write(m)
		if seen[want] = true; step%2 == 0 {
			c.expect(want, m, "step %d", step)
		} else {
			require.Equal(t, []uint8{want, aerospike.OK}, results(c.stream(batch(m))), "step %d", step)
		}
		got := oneOf(random, clients...).call(get("s", i))
		require.Equal(t, model[i], modelRecord{got.Generation, max(number(got), 0), model[i].key, got.TTL != 0}, "step %d", step)
	}
	require.Len(t, seen, 6, "every rule has refused something")
}

func TestFullDiskRefusesOnlyWrites(t *testing.T) {
	t.Parallel()
	s := serve(t, gatetest.Options{DiskFull: true})
	s.register()
	s.Await("the disk", s.Host.Disk().Full)
	c := s.dial("root")
	c.expect(aerospike.OutOfSpace, add("s", 1, 1))
	c.expect(aerospike.OutOfSpace, about("s", 1).calling("count"))
	c.expect(aerospike.OK, about("s", 1).calling("peek"))
	c.expect(aerospike.NotFound, get("s", 1))
}
