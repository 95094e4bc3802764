package aerospike

import (
	"encoding/binary"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/setting"
)

const testModule = `
local function store(r) if aerospike:exists(r) then aerospike:update(r) else aerospike:create(r) end end
function count(r) r.n = (r.n or 0) + 1; store(r); return r.n end
function peek(r) return r.n end
function regret(r) count(r); error("no\xff") end
function erase(r) aerospike:remove(r) end
function expire(r, ttl) record.set_ttl(r, ttl); store(r) end
function sum(s) return s:map(function(r) return r.n end):reduce(function(a, b) return a + b end) end
function stumble(s) return s:map(function(r) error("stumbled") end) end`

func (s *server) register() { require.NoError(s.t, s.putModule("m.lua", testModule)) }

func (m request) naming(function string) request {
	return m.with(aerospike.FieldModule, "m").with(aerospike.FieldFunction, function)
}

func (m request) calling(function string) request {
	return m.naming(function).flags(0, aerospike.Info2Write, 0, 0)
}

func TestFunctionsThatChangeNothing(t *testing.T) {
	s, c := alone(t)
	s.register()
	c.expect(aerospike.OK, add("s", 1, 5))
	before, count := c.call(get("s", 1)), about("s", 1).calling("count")
	for name, tc := range map[string]struct {
		request
		want uint8
	}{
		"only reads":        {count.naming("peek"), aerospike.OK},
		"fails in the end":  {count.naming("regret"), aerospike.FunctionFailed},
		"no such function":  {count.naming("none"), aerospike.FunctionFailed},
		"no such module":    {count.with(aerospike.FieldModule, "none"), aerospike.FunctionFailed},
		"arguments no list": {count.with(aerospike.FieldArguments, "\x01"), aerospike.FunctionFailed},
		"ttl of -3":         {count.naming("expire").with(aerospike.FieldArguments, "\x91\xfd"), aerospike.FunctionFailed},
		"huge arguments":    {count.with(aerospike.FieldArguments, strings.Repeat("x", maxCallBytes)), aerospike.TooBig},
		"with operations":   {count.adding(1), aerospike.Parameter},
		"as a read":         {get("s", 1).naming("count"), aerospike.Parameter},
		"filtered out":      {count.below(5), row.FilteredOut},
		"other generation":  {count.flags(0, aerospike.Info2GenerationEqual, 0, 0), aerospike.WrongGeneration},
		"must exist":        {about("s", 2).calling("count").flags(0, 0, aerospike.Info3UpdateOnly, 0), aerospike.NotFound},
	} {
		c.expect(tc.want, tc.request, name)
		require.Equal(t, before, c.call(get("s", 1)), name)
	}
	require.Contains(t, binsOf(c.call(count.naming("regret")))["FAILURE"], "no?", "clients decode it as UTF-8")
	s.Set(setting.DenyClients, "timeout*write")
	c.expect(aerospike.Forbidden, count)
}

func TestFunctionsExpireAndRemove(t *testing.T) {
	s, c := alone(t)
	s.register()
	c.fill(1)
	for _, step := range []struct {
		ttl     string
		expires bool
	}{{"\xcd\x10\x00", true}, {"\xfe", true}, {"\xff", false}} { // seconds, keep, never
		c.expect(aerospike.OK, about("s", 0).calling("expire").with(aerospike.FieldArguments, "\x91"+step.ttl))
		require.Equal(t, step.expires, c.call(get("s", 0)).TTL != 0, "%x", step.ttl)
	}
	for range 2 {
		c.expect(aerospike.OK, about("s", 0).calling("erase"))
		c.expect(aerospike.NotFound, get("s", 0))
	}
}

func TestFunctionRunsAgainAfterAPlainWrite(t *testing.T) {
	s, c := alone(t)
	s.register()
	s.locked(func() { // holds the call between its read and its script
		_, err := c.Write(new(about("s", 1).calling("count")).Frame())
		require.NoError(t, err)
		s.Await("the read", func() bool { return len(s.functions.interpreters) == 1 })
		s.dial("root").expect(aerospike.OK, add("s", 1, 10))
	})
	require.Zero(t, c.exchange(nil)[resultAt])
	require.Equal(t, 11, number(c.call(get("s", 1))))
}

func TestAggregationCountsEachRecordOnce(t *testing.T) {
	leader, follower := pair(t)
	leader.register()
	follower.register()
	c := leader.dial("root")
	c.fill(10)
	sum := inSet("s").flags(aerospike.Info1Read, 0, 0, 0).naming("sum").with(aerospike.FieldQueryID, u64(1))
	require.Empty(t, follower.dial("bob").numbers(sum), "it has no share")
	reduced := func(parts []int) int {
		require.Len(t, parts, 2, "the client's reducer must run")
		return parts[0] + parts[1]
	}
	require.Equal(t, 45, reduced(c.numbers(sum)))
	require.Equal(t, 6, reduced(follower.dial("bob").numbers(scan("s").below(4).naming("sum"))), "the partitions that were named")
	c.expect(aerospike.UnknownNamespace, sum.with(aerospike.FieldNamespace, "none"))
	c.expect(aerospike.NoIndex, between(0, 1).naming("sum"))
	for function, text := range map[string]string{"stumble": "stumbled", "none": "function not found"} {
		answers, result := c.stream(sum.naming(function))
		require.Equal(t, aerospike.FunctionFailed, result)
		require.Contains(t, binsOf(answers[0])["FAILURE"], text)
	}
	require.Empty(t, leader.functions.scans)
}

func TestModules(t *testing.T) {
	s, c := alone(t)
	put := "udf-put:filename=a.lua;udf-type=LUA;content=" + encoded("x = 1")
	for _, mistake := range []string{
		"filename=a", "filename=../a.lua", "filename=a,b.lua", "udf-type=JS", "content=", "content=%",
		"content=" + encoded("\xff"), "content=" + encoded(strings.Repeat(" ", maxModuleBytes+1)),
	} {
		require.Regexp(t, "^ERROR:4:", c.ask(withArgument(put, mistake)))
	}
	require.Regexp(t, "^error=compile_error;file=a.lua;line=3;message=.", c.ask(withArgument(put, "content="+encoded("\n\nend"))))
	require.Regexp(t, "^ERROR:81:", s.dial("eve").ask(put))
	require.Empty(t, c.ask("udf-list"))

	require.Equal(t, "ok", c.ask(put))
	require.Regexp(t, "^ERROR:81:", s.dial("eve").ask("udf-remove:filename=a.lua"))
	require.Regexp(t, "^filename=a.lua,hash=[0-9a-f]{40},type=LUA;$", c.ask("udf-list"))
	require.Contains(t, s.dial("bob").ask("udf-get:filename=a.lua"), encoded("x = 1"))
	require.Equal(t, "error=not_found", s.dial("dan").ask("udf-get:filename=a.lua"), "who may read nothing")
	require.Equal(t, "ok", c.ask("udf-remove:filename=a.lua"))
	require.Empty(t, c.ask("udf-list"))
	s.metasDown.Store(true)
	require.Regexp(t, "^ERROR:9:.*meta2", c.ask(put))
}

// A call that gives up holds nothing, and has written nothing.
func TestCallGivesUpAtEachLimit(t *testing.T) {
	s, c := alone(t)
	s.register()
	one, _ := s.detached()
	f := &s.functions
	limits := []semaphore{f.records[int(binary.BigEndian.Uint16([]byte(digestOf("s", 1)[2:])))%len(f.records)], f.calls, f.interpreters}
	for i, limit := range limits {
		for range cap(limit) {
			limit <- struct{}{}
		}
		call := one.parsed(about("s", 1).calling("count"))[0]
		one.call(call, time.Now().Add(20*time.Millisecond))
		require.Equal(t, aerospike.Overload, call.result(), i)
		for range cap(limit) {
			limit.release()
		}
		require.Zero(t, len(limits[0])+len(limits[1])+len(limits[2]))
	}
	late := one.parsed(about("s", 1).calling("count"), add("s", 1, 1))
	one.inOrder(late, nil, time.Now().Add(-callsTimeout-time.Second), 0)
	require.Equal(t, []uint8{aerospike.Overload, aerospike.Overload}, []uint8{late[0].result(), late[1].result()})
	c.expect(aerospike.NotFound, get("s", 1))
}

// The record has the same generation afterwards, so only its version can tell.
func TestFunctionNoticesARecordThatWasMadeAnew(t *testing.T) {
	s, c := alone(t)
	s.register()
	c.fill(2)
	s.locked(func() { // holds the call between its read and its script
		_, err := c.Write(new(about("s", 1).calling("count")).Frame())
		require.NoError(t, err)
		s.Await("the read", func() bool { return len(s.functions.interpreters) == 1 })
		s.dial("root").numbers(batch(remove("s", 1), add("s", 1, 10)))
	})
	require.Zero(t, c.exchange(nil)[resultAt])
	require.Equal(t, 11, number(c.call(get("s", 1))))
}

func TestFunctionInATransaction(t *testing.T) {
	leader, follower := pair(t)
	leader.register()
	follower.register()
	c, count := follower.dial("ada"), about("s", 1).calling("count")
	c.fill(2)
	x := c.lock(1)
	require.Equal(t, 12, number(c.call(count.in(x))), "it sees the transaction's own write")
	require.Equal(t, 1, number(c.call(count.naming("peek"))))
	c.expect(txn.Blocked, count)
	c.expect(aerospike.OK, rolling(1, aerospike.Info4RollBack).in(x))
	require.Equal(t, 2, number(c.call(count)))
}

func TestFreeTurnIsNotTakenAfterTheDeadline(t *testing.T) {
	turn := make(semaphore, 1)
	for range 20 {
		require.False(t, turn.acquire(time.Unix(1, 0)))
	}
	require.Empty(t, turn)
}

// A client sends no deadline until it has announced a write to its monitor. A lock taken without
// one would be unknown to the monitor, and its write lost at the commit.
func TestFunctionCannotWriteInATransactionWithoutADeadline(t *testing.T) {
	s, c := alone(t)
	c.fill(1)
	require.NoError(t, s.putModule("w.lua", "function set(r) r.n = 7 aerospike:update(r) end"))
	set := about("s", 0).calling("set").with(aerospike.FieldModule, "w")

	c.expect(aerospike.Parameter, set.in(aerospike.Txn{ID: 9}))
	require.Equal(t, 0, number(c.call(get("s", 0))))
	c.expect(aerospike.OK, set)
	require.Equal(t, 7, number(c.call(get("s", 0))))
}
