package udf

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/bins"
)

func value(t testing.TB, json string) Value {
	particle, data, err := bins.ParseJSON([]byte(json))
	require.NoError(t, err)
	return Value{particle, data}
}

func (v Value) String() string { return string(bins.AppendJSON(nil, v.Particle, v.Data)) }

// callOf makes a function of a body, with the parameters r and a.
func callOf(body string) *Call {
	return &Call{Module: "m", Function: "f", Now: time.UnixMilli(7000), Modules: map[string]string{
		"m.lua": "function f(r, a) " + body + " end", "lib.lua": "return {answer = 42}",
	}}
}

func sample(t testing.TB) *Record {
	return &Record{
		Generation: 3, TTL: 60, UpdatedMS: 1_262_304_000_005, Set: []byte("s"), Digest: make([]byte, 20), UserKey: []byte("\x03ada"),
		Bins: []Bin{{"n", value(t, "400")}, {"l", value(t, "[1,2,3]")}, {"m", value(t, `{"a":1,"b":2}`)}},
	}
}

func TestLibrary(t *testing.T) {
	for _, c := range [][2]string{
		{`return r.n * (1 - 0.5) - 100`, `100.0`},
		{`return (1 << 62) + 1`, `4611686018427387905`},
		{`return r`, `{"l":[1,2,3],"m":{"a":1,"b":2},"n":400}`},
		{`return {record.gen(r), record.ttl(r), record.key(r), record.setname(r), #record.digest(r), record.last_update_time(r)}`, `[3,60,"ada","s",20,5]`},
		{`return {record.numbins(r), record.bin_names(r), aerospike:exists(r)}`, `[3,["n","l","m"],true]`},
		{`return {type(r.l), getmetatable(r.l) == getmetatable(list()), tostring(r.l), tostring(map{1})}`, `["userdata",true,"[1, 2, 3]","{1:1}"]`},
		{`local l = r.l list.append(l, 4) list.prepend(l, 0) list.remove(l, 2) l[6] = 6 return l`, `[0,2,3,4,null,6]`},
		{`local l = list.merge(r.l, r.l) list.trim(l, 5) return {l, list.take(l, 2), list.drop(l, 3), list.drop(l, 9)}`, `[[1,2,3,1],[1,2],[1],[]]`},
		{`local s = "" for v in list.iterator(r.l) do s = s .. v end for k in map.keys(r.m) do s = s .. k end for v in map.values(r.m) do s = s .. v end return s`, `"123ab12"`},
		{`local m = map.merge(r.m, map{b = 5, c = 1}, math.min) map.remove(m, "a") return {m, #m, map.diff(m, r.m)}`, `[{"b":2,"c":1},2,{"a":1,"c":1}]`},
		{`local b = bytes(9) bytes.append_int16(b, -2) bytes.append_int32_le(b, 1) b[8] = 65 return {tostring(b), bytes.get_int16(b, 1), bytes.get_string(b, 8, 1)}`, `["FF FE 01 00 00 00 00 41",-2,"A"]`},
		{`local b = bytes() bytes.append_int64(b, -5) bytes.append_var_int(b, 300) return {bytes.get_int64(b, 1), bytes.get_var_int(b, 9)}`, `[-5,300,2]`},
		{`info("x") return {require("lib").answer, os.time(), aerospike:get_current_time()}`, `[42,7,7000]`},
		{`return {list.nbytes(r.l), map.nbytes(r.m), math.sum(2, 3), math.product(2, 3)}`, `[4,9,5,6]`},
		{`return {record.size(r), record.device_size(r), record.memory_size(r)}`, `[96,96,0]`},
		{`return {os.time{year = 2010, month = 1, day = 1, hour = 0}, os.time{year = 1970, month = 1, day = 1}}`, `[1262304000,43200]`},
		{`local d = {year = 2023, month = 14, day = 30, hour = 0} return {os.time(d), d.year, d.month, d.day, d.wday, d.yday}`, `[1709251200,2024,3,1,6,61]`},
		{`return {os.date("!%F %T %j %a %b %%", 951782400 + 3661), os.date(), os.date("*t", -1).year, os.difftime(5, 3)}`,
			`["2000-02-29 01:01:01 060 Tue Feb %","Thu Jan  1 00:00:07 1970",1969,2.0]`},
	} {
		out, err := callOf(c[0]).Apply(sample(t))
		require.NoError(t, err, c[0])
		require.Equal(t, value(t, c[1]), out.Result, "%s: %v", c[0], out.Result)
		require.False(t, out.Written)
	}
}

func TestChanges(t *testing.T) {
	apply := func(r *Record, body string) Outcome {
		out, err := callOf(body).Apply(r)
		require.NoError(t, err)
		return out
	}
	one := value(t, "1")
	require.Equal(t, Outcome{}, apply(sample(t), `r.n = 1`), "without an update")
	require.Equal(t, Outcome{Written: true, Changes: []Bin{{"n", one}, {Name: "l"}}, TTL: new(int64(-1)), DropKey: true},
		apply(sample(t), `r.n, r.l = 1, nil record.set_ttl(r, -1) record.drop_key(r) aerospike:update(r) r.n, r.late = 2, 2`))
	require.Equal(t, []Bin{{Name: "n"}, {Name: "l"}, {Name: "m"}, {"x", one}}, apply(sample(t), `aerospike:remove(r) r.x = 1 aerospike:create(r)`).Changes)
	require.Equal(t, Outcome{Result: one}, apply(sample(t), `return aerospike:create(r)`))
	require.Equal(t, Outcome{Result: value(t, "-2")}, apply(&Record{}, `r.x = 1 return aerospike:update(r)`))
}

func TestFailures(t *testing.T) {
	for body, want := range map[string]string{
		`error("no")`:                        "m.lua:1: no",
		`list.append(r.m, 1)`:                "m.lua:1: list expected",
		`r[("n"):rep(16)] = 1`:               "15 bytes",
		`local l = list() l[1] = l return l`: "nested",
		`return map{[0.5] = 1}`:              "cannot be stored",
		`return f`:                           "function cannot be stored",
		`require "os"`:                       "not registered",
		`return ("x"):rep(1e8)`:              "memory",
		`table.concat = function() return "\0\0\0\9" end`: "cannot be stored",
	} {
		_, err := callOf(body).Apply(sample(t))
		require.ErrorContains(t, err, want, body)
	}
	c := callOf("")
	c.Function = "tostring" // no function of the module
	_, err := c.Apply(sample(t))
	require.EqualError(t, err, ErrNotFound.Error())
	require.ErrorContains(t, Check("m.lua", "\nfunction ("), "m.lua:2:")
	require.NoError(t, Check("m.lua", "while true do end"))
}

func TestStream(t *testing.T) {
	const head = `local function n(rec) return rec.n end local function add(a, b) return a + b end local function odd(v) return v % 2 == 1 end return r:map(n)`
	for tail, want := range map[string]string{
		`:filter(odd)`:                      `1 3`,
		`:reduce(add):map(error)`:           `6`,
		`:aggregate(10, add):map(tostring)`: `"16"`,
		`:filter(print):reduce(add)`:        ``,
		`:groupby(type)`:                    `{"number":[1,2,3]}`,
	} {
		s, err := callOf(head + tail).Stream()
		require.NoError(t, err)
		var got []string
		take := func(values []Value, err error) {
			require.NoError(t, err)
			for _, v := range values {
				got = append(got, v.String())
			}
		}
		for _, n := range []string{"1", "2", "3"} {
			take(s.Feed(&Record{Bins: []Bin{{"n", value(t, n)}}}))
		}
		take(s.Finish())
		s.Close()
		require.Equal(t, want, strings.Join(got, " "), tail)
	}
}

// FuzzArguments: what can be stored comes back from Lua with the same meaning, and all else is refused.
func FuzzArguments(f *testing.F) {
	f.Add(value(f, `[0,-1,-33,127,128,256,65536,4294967296,-129,-32769,-9223372036854775808,0.5,true,false,null,"",{"a":[null]}]`).Data)
	f.Add(bins.Pack(bins.ParticleBytes, make([]byte, 300)))
	f.Add([]byte("\x83\xc7\x00\x01\xc0\xa2\x03a\x01\xa2\x04a\x92\xc7\x00\x01\x05"))
	f.Fuzz(func(t *testing.T, packed []byte) {
		c := callOf("return {a}")
		c.Arguments = append([]byte{0x91, 0x91}, packed...)
		want, invalid := unpack(c.Arguments)
		out, err := c.Apply(&Record{})
		if invalid != nil {
			require.Error(t, err)
			return
		}
		require.NoError(t, err)
		require.Equal(t, want.String(), out.Result.String())
	})
}

func BenchmarkApply(b *testing.B) {
	c, r := callOf("r.n = r.n + 1 aerospike:update(r)"), sample(b)
	for b.Loop() {
		_, err := c.Apply(r)
		require.NoError(b, err)
	}
}

func TestNothingOutlivesACall(t *testing.T) {
	const body = `assert(not (seen or list.seen or string.seen or require("lib").seen))
		seen, list.seen, string.seen, require("lib").seen = 1, 1, 1, 1
		assert(require("lib").seen, "a module is loaded once")
		return math.random(0)`
	require.NotEqual(t, returned(t, &Record{}, body), returned(t, &Record{}, body), "nor do random numbers repeat")
}

func TestScriptsCannotReachOut(t *testing.T) {
	for _, name := range strings.Fields("io coroutine package load loadfile dofile host os.clock os.execute os.exit os.getenv getmetatable(r).__index") {
		assert.Equal(t, `"nil"`, returned(t, &Record{}, "return type("+name+")").String(), name)
	}
}

func TestWhereAFunctionIsFound(t *testing.T) {
	for _, tc := range []struct{ function, source, failure string }{
		{"f", "return {f = function() return 1 end}", ""},
		{"info", "function info() return 1 end", ""},
		{"info", "return {info = function() return 1 end}", ""},
		{"f", "local function f() return 1 end", "function not found"},
		{"f", "f = 1", "function not found"},
		{"f", "function f() return 1 end\nerror('on load')", "m.lua:2: on load"},
		{"f", "\x1bLua", "binary"},
	} {
		out, err := (&Call{Module: "m", Function: tc.function, Modules: map[string]string{"m.lua": tc.source}}).Apply(&Record{})
		if tc.failure != "" {
			assert.ErrorContains(t, err, tc.failure, tc.source)
		} else {
			assert.Equal(t, value(t, "1"), out.Result, "%s: %v", tc.source, err)
		}
	}
}

func TestNilArgumentsKeepTheirPlaces(t *testing.T) {
	c := Call{Module: "m", Function: "f", Arguments: value(t, "[null,7,null]").Data, Modules: map[string]string{
		"m.lua": "function f(r, ...) return {select('#', ...), (select(2, ...))} end",
	}}
	out, err := c.Apply(&Record{})
	require.NoError(t, err)
	require.Equal(t, "[3,7]", out.Result.String())
}

// The decoder in Lua trusts its input, so Go has to refuse what it could not read.
func TestCallsThatNeverReachTheirFunction(t *testing.T) {
	for name, tc := range map[string]struct {
		module, arguments string
		want              error
	}{
		"unknown module":     {"other", "", ErrNotFound},
		"name of the file":   {"m.lua", "", ErrNotFound},
		"number for a list":  {"m", "\x01", errArguments},
		"map for a list":     {"m", "\x80", errArguments},
		"element is missing": {"m", "\x92\x01", errArguments},
		"huge count":         {"m", "\xdd\xff\xff\xff\xff", errArguments},
	} {
		c := callOf("return r")
		c.Module, c.Arguments = tc.module, []byte(tc.arguments)
		_, err := c.Apply(&Record{})
		assert.ErrorIs(t, err, tc.want, name)
		_, err = c.Stream()
		assert.ErrorIs(t, err, tc.want, name)
	}
}

// Modules belong to the whole cluster, so one of them must not be able to break the others.
func TestModulesRunOnlyWhenRequired(t *testing.T) {
	apply := func(body string) (Outcome, error) {
		c := callOf(body)
		c.Modules["outer.lua"] = `return {answer = require("lib").answer + 1}`
		c.Modules["broken.lua"] = `error("on load")`
		return c.Apply(&Record{})
	}
	out, err := apply(`return require("outer").answer`)
	require.NoError(t, err)
	require.Equal(t, "43", out.Result.String())

	_, err = apply(`require "broken"`)
	require.ErrorContains(t, err, "broken.lua:1: on load")
}

func TestMarkersAmongTheArgumentsAreNil(t *testing.T) {
	call := callOf("")
	call.Modules, call.Module, call.Function = map[string]string{"m.lua": "function f(r, a, b, c) return {a == nil, #b, c} end"}, "m", "f"
	call.Arguments = []byte("\x93\xd4\xff\x01\x92\xd4\xff\x00\x01\x07") // infinity, [wildcard, 1], 7
	out, err := call.Apply(sample(t))
	require.NoError(t, err)
	require.Equal(t, value(t, `[true,2,7]`), out.Result)
}
