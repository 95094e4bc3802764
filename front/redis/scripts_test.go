package redis

import (
	"fmt"
	"math/rand/v2"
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

	"github.com/arionkv/arion/front/redis/script"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

// scriptCases are compared with Redis, one on each line. They get the key k and the arguments 10 and 3.5.
const scriptCases = `
return {10/2 .. '', 1e15 .. '', 2^53 .. '|' .. 0.1 .. -0.5, tostring(3), #ARGV .. '', 0x10 .. '', 7 % 3 .. '', -7 % 3}
return {ARGV[1] + 1 .. '', ARGV[1] * ARGV[2], -ARGV[2] .. '', '9223372036854775807' + '1' .. '', 4611686018427387904 * 4 .. ''}
return {3.99, -3.99, true, false, 'x', {1, {2}}, nil, 5}
return {tonumber('0x1f'), tostring(tonumber('z')), tonumber('ff', 16), tonumber(' 5 '), tostring(tonumber('inf')), tostring(1/0)}
local n = 0 for i = 1, ARGV[1] do n = n + i end return n .. ''
return {string.format('%d %5.2f %s %x %q %%', 3.7, 1, 2, 255, 'a"b'), ('abc'):sub(1.5, 2), string.rep(1, 3), ('a'):byte(), string.len(100)}
return {table.concat({1, 2.5, 'x'}, 0), table.getn({1, 2}), table.maxn({[5] = 1}), select('#', unpack({1, 2, 3}, 2)), table.remove({}) == nil}
local t = {3, 1} table.insert(t, 1, 2) table.insert(t, 5) table.sort(t) return t
local t = {} for w in string.gmatch('a,b', '[^,]*') do t[#t + 1] = w end return t
return {('abc'):gsub('%w*', 'x'), ('a1'):gsub('%d', function(d) return d * 2 end), ('a\0'):find('%z'), ('k=v'):match('(%w)=(%w)')}
return {'\q\x41\65', [==[1 .. ]] 2]==], "--" .. 1 --[[ 1 .. ]] .. 2} -- 3 .. "
return {math.floor(-1.5) .. '', math.ceil(1.2) .. '', math.max('3', 2), math.pow(2, 10), math.fmod(-7, 3), math.frexp(8)}
local m = {__concat = function(a, b) return type(a) .. type(b) end} return {setmetatable({}, m) .. 1, 1 .. setmetatable({}, m)}
local function deep(n) return n == 0 and '' or n .. '-' .. deep(n - 1) .. n % 2 end return {deep(300), 1 .. 2 == '12', 1 + 2 .. 3 * 4}
return loadstring('return 4/2 .. ""')()
return {cjson.encode({1, 2.5, 'a/\n', true, cjson.null, {}, {a = {1}}}), cjson.encode({[1] = 1, [3] = 3}), cjson.encode(1e15)}
local v = cjson.decode(' {"a": [1, -2.5e1, "\\u00e9\\ud83d\\ude00\\n", null, false], "b": {}} ') return {v.a[1] .. '', v.a[2], v.a[3], v.a[4] == cjson.null, #v.a}
return {pcall(cjson.decode, '{"a" 1}')}
return {(pcall(cjson.decode, '[1,]')), (pcall(cjson.decode, '')), (pcall(cjson.encode, {[100] = 1})), (pcall(cjson.encode, 0/0))}
return cmsgpack.pack(0, -1, -33, 200, -200, 70000, 2^32, -2^31 - 1, 1.5, 0.1, 'a', string.rep('b', 40), {1, {}}, {a = true}, nil)
return {cmsgpack.unpack(cmsgpack.pack(300, -300, 'a', {1, {2}}, 2^40))}
local t = {} for b = 0, 40 do for d = -1, 1 do t[#t+1] = 2^b + d t[#t+1] = d - 2^b end end return cmsgpack.pack(t)
local t = {} for i = -140, 140 do t[#t + 1] = i end return cmsgpack.unpack(cmsgpack.pack(t))
return cmsgpack.pack({[2] = 'b', [1] = 'a'}, {[2] = 1}, {{1, {a = {}}}, 2}, {1, [3] = 3})
return {(pcall(cmsgpack.unpack, '\146\1')), (pcall(cmsgpack.unpack, '\205\1'))}
return {cmsgpack.unpack_one(cmsgpack.pack(1, 2))}
return {bit.band(0xff, 0x3c, 0xf), bit.bnot(0), bit.lshift(1, 31), bit.rshift(-1, 28), bit.arshift(-16, 2), bit.tohex(255, -4), bit.rol(0x80000001, 1), bit.bswap(1)}
return {struct.pack('>HbI3sc2d', 1, -1, 70000, 'a', 'xyz', 1.5), struct.size('!4bi'), struct.unpack('<hBc0', '\254\255\2abc')}
return {redis.sha1hex(''), redis.replicate_commands(), redis.status_reply('FINE'), redis.error_reply('MY bad'), redis.log(redis.LOG_DEBUG, 'x')}
return redis.error_reply('bad')
return {{double = 1.5}, {map = {a = 1}}, {set = {a = true}}, {big_number = '12'}, {verbatim_string = {format = 'txt', string = 'x'}}}
redis.setresp(3) redis.call('hset', KEYS[1], 'f', 1) return {redis.call('hgetall', KEYS[1]), true, false, type(redis.call('hget', KEYS[1], 'g'))}
return {redis.call('get', KEYS[1]), redis.call('set', KEYS[1], 10/2), redis.call('incrby', KEYS[1], 1e15), redis.call('get', KEYS[1]), #redis.call('time'), redis.call('ping')}
redis.call('set', KEYS[1], 'x') return {redis.pcall('incr', KEYS[1]), pcall(redis.call, 'hget', KEYS[1], 'f')}
redis.call('set', KEYS[1], 'kept') return redis.call('incr', KEYS[1])
redis.call('set', KEYS[1], 'kept') error('failed')
error({err = 'MY bad'})
assert(false, 'no')
local t={[true]='y'} local function f(n) do local o={} end return t[n>1] end return {f(2), ({[1 == 1] = 5})[t[2 ~= 2] == nil]}
local n = 0 for _ in ipairs(setmetatable({1, 2}, {__index = function() return 0 end})) do n = n + 1 end return n
local function f(a, ...) return {arg.n, arg[2], a} end return f(1, 2, 3)
local x, y = #'abcdefghij', string.byte('z') for i = 1, 5 do x, y = x * x, y*-y end return {tostring(x), tostring(y), 7 % #'abc' * x ^ 0}
local t = setmetatable({}, {__mul = function(a, b) return type(a) .. type(b) end}) return {2 * t, t * t, t * '1'}
return {string.format('%q', 'a\n\0\r\1"'), tostring(math.atan(1, 2)), cjson.new().encode({1}), string.gsub('a\0g', '[%z%g]', 'x')}
return {xpcall(function(a) return tostring(a) end, tostring, 1)}
return {tonumber('0xff', 16), type(rawget(_G, 'cjson')), type(rawget(_G, 'none')), string.gfind('a b', '%a')(), rawget({7}, 1)}
math.randomseed(7) return {math.random(1000), math.random(-5, 5), tostring(math.random())}
return {redis.acl_check_cmd('set', KEYS[1], 1), redis.acl_check_cmd('ping'), (pcall(redis.acl_check_cmd, 'none'))}
return #(' ' .. string.rep(string.rep('x', 99) .. ' ', 1e4)):match('^%s*(.-)%s*$')
return cjson.encode({cjson.decode('[0, -0, 1e14, 99999999999999, 0.1, 0x10, "\\u0000\\u007f\\u20ac"]'), {[1.5] = 1}, {[-1] = false}})
local all = {} for i, s in ipairs({'[1 true]', '{1}', '"a', '"\\x"', '"\\ud800"', '1 2', 'nul', '-', ('['):rep(1001)}) do all[i] = select(2, pcall(cjson.decode, s)) end return all
local t = {} t[1] = t return {select(2, pcall(cjson.encode, t)), select(2, pcall(cjson.encode, {[true] = 1})), select(2, pcall(cjson.encode, type))}
return nothing
x = 1
redis.call = nil
return redis.call()
return redis.call('get', {})
return redis.call('get')
`

func TestScriptsAnswerAsInRedis(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	socket, _ := startRedis(t)
	redis, arion := dial(t, "unix", socket), start(t, gatetest.Options{}).dial()
	same := func(args ...string) {
		assert.Equal(t, redis.do(args...).String(), arion.do(args...).String(), "%q", args)
	}
	for _, version := range []string{"2", "3"} {
		redis.do("HELLO", version)
		arion.do("HELLO", version)
		for source := range strings.Lines(strings.TrimSpace(scriptCases)) {
			same("EVAL", source, "1", "k", "10", "3.5")
			same("MGET", "k")
			same("DEL", "k")
		}
	}
	digest := script.Digest([]byte("return 1"))
	for _, args := range [][]string{
		{"EVALSHA", digest, "0"}, {"SCRIPT", "LOAD", "return 1"}, {"EVALSHA_RO", strings.ToUpper(digest), "0"}, {"SCRIPT", "EXISTS", digest, "x"},
		{"SCRIPT", "FLUSH", "now"}, {"SCRIPT", "FLUSH"}, {"EVALSHA", digest, "0"}, {"SCRIPT", "KILL"}, {"EVAL", "", "0"},
		{"EVAL", "", "-1"}, {"EVAL", "", "2", "k"}, {"EVAL", "", "x"}, {"EVAL", "return +", "0"}, {"COMMAND", "GETKEYS", "EVAL", "", "1", "a", "b"},
		{"EVAL_RO", "return redis.call('del', KEYS[1])", "1", "k"}, {"EVAL", "#!lua flags=no-writes\nreturn redis.call('del', KEYS[1])", "1", "k"},
		{"EVAL", "#!js\n", "0"}, {"EVAL", "#!lua flags=x\n", "0"},
	} {
		same(args...)
	}
}

// Each script runs random commands on the keys that the earlier ones have left.
func TestCommandsInScriptsAnswerAsInRedis(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	const source = `local replies, at = {}, 1
		while ARGV[at] do
			replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, at + ARGV[at]))
			at = at + 1 + ARGV[at]
		end
		return replies`
	socket, version := startRedis(t)
	redis, arion := dial(t, "unix", socket), startRemote(t, gatetest.Options{Shards: 4}).dial()
	g := &generator{Rand: rand.New(rand.NewPCG(*firstSeed, 0)), version: version}
	for range 300 {
		g.keys = g.someKeys()
		args, names := slices.Concat([]string{"EVAL", source, strconv.Itoa(len(g.keys))}, g.keys), []string(nil)
		for range 1 + g.IntN(5) {
			c := g.command()
			args, names = slices.Concat(args, []string{strconv.Itoa(len(c))}, c), append(names, c[0])
		}
		want, got := redis.do(args...), arion.do(args...)
		require.Len(t, got.items, len(names), "%q: %v", args[2:], got)
		for i, name := range names {
			require.True(t, alike(name, want.items[i], got.items[i]), "%q: %q, not %q", args[2:], got, want)
		}
	}
}

func TestAScriptThatIsStoppedWritesNothing(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	s := start(t, gatetest.Options{})
	c := s.dial()
	for source, want := range map[string]string{
		`while true do pcall(function() while true do end end) end`:      "the script has ",
		`while true do for i = 1, 1e5 do end redis.call('ping') end`:     "the script has ",
		`local s = 'x' while true do s = s .. s end`:                     "more memory",
		`for i = 1, 99 do redis.call('setrange', KEYS[1], 5e5, 'x') end`: "writes or deletes more than",
		`redis.call('get', 'other')`:                                     "'other', which is not among its KEYS",
		`redis.call('zadd', KEYS[1], 1, 'a')`:                            "'zadd' is not supported",
		`redis.call('flushdb')`:                                          "not allowed from script",
	} {
		require.Contains(t, c.do("EVAL", "redis.call('mset', KEYS[1], 1, KEYS[2], 1) "+source, "2", "k", "l").String(), want)
		c.script("EXISTS k l -> :0")
	}
	require.EqualValues(t, 4, s.incidents(endedScript))
	c.script("EVAL return(1) 10001" + numbered(10001, " k%d") + " -> -ERR " + errManyKeys.Error() + "...\n EVAL return(1) 2 a a -> :1")
	for _, name := range []string{"io", "os", "debug", "require", "load", "dofile"} {
		require.Contains(t, c.do("EVAL", "return "+name, "0").text, "nonexistent global variable")
	}
}

func TestScriptsAndExpiries(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{Envs: map[string]string{setting.DefaultTTLName: "7200"}})
	c := s.dial()
	require.Equal(t, ":7200", c.do("EVAL", "redis.call('incr', KEYS[1]) return redis.call('ttl', KEYS[1])", "1", "k").String())
	c.script("HSET h a 1 b 2 -> :2 \n HEXPIRE h 600 FIELDS 1 a -> *[:1]")
	count := []string{"EVAL", "return {redis.call('hincrby', KEYS[1], 'a', 1), redis.call('hlen', KEYS[1])}", "1", "h"}
	require.Equal(t, "*[:2 :2]", c.do(count...).String())
	s.pass(time.Hour)
	require.Equal(t, "*[:1 :2]", c.do(count...).String())
}

func TestCallersOfOneScriptQueue(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	const callers, calls = 50, 10
	const source = `local n = (redis.call('get', KEYS[1]) or 0) + 1 redis.call('set', KEYS[1], n) return n`
	s := startRemote(t, gatetest.Options{})
	var running sync.WaitGroup
	var seen sync.Map
	for range callers {
		c := s.dial()
		running.Go(func() {
			for range calls {
				r := c.do("EVAL", source, "1", "n")
				_, twice := seen.LoadOrStore(r.text, true)
				assert.True(t, r.kind == ':' && !twice, r)
			}
		})
	}
	running.Wait()
	s.dial().script(fmt.Sprint("GET n -> $", callers*calls))
}

// Each script rewrites a large value by a small operation, so that a group of them would be beyond the limit of one.
func TestScriptsOfAGroupHaveTheirOwnLimits(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	const callers, size = 12, 1_000_000
	const source = `for i = 1, 5 do redis.call('append', KEYS[1], 'x') end return 1`
	s := start(t, gatetest.Options{})
	require.Equal(t, "+OK", s.dial().do("SET", "k", strings.Repeat("x", size)).String())
	var conns []*conn
	for range callers {
		conns = append(conns, s.dial())
	}
	for _, c := range conns {
		c.send(encode("EVAL", source, "1", "k"))
	}
	for _, c := range conns {
		require.Equal(t, ":1", c.read().String())
	}
	s.dial().script(fmt.Sprint("STRLEN k -> :", size+5*callers))
}

func TestAScriptThatHasWaitedTooLongIsRefused(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{Patience: time.Millisecond})
	in, far, running := &s.front.queues.interpreters, time.Now().Add(time.Hour), make(chan bool)
	for range interpretersPerTable() {
		go in.run(gatetest.Table, far, func() {
			running <- true
			<-t.Context().Done()
		})
		<-running
	}
	require.True(t, in.run(gatetest.Table+1, far, func() {}), "another table has its turn")
	s.dial().script("EVAL return(redis.call('incr',KEYS[1])) 1 k -> -" + string(errScriptsBusy) + "\nEXISTS k -> :0")
}

func TestTheCommandsOfAScriptCountTowardsItsDuration(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		endless, err := script.Compile([]byte("while true do redis.call('ping') end"))
		require.NoError(t, err)
		commands := 0
		_, err = endless.Run(script.Call{Command: func([][]byte, bool) ([]byte, error) {
			commands++
			time.Sleep(2 * time.Second)
			return []byte("+PONG\r\n"), nil
		}})
		require.ErrorContains(t, err, "ran for more than 5s")
		require.Equal(t, 3, commands)
	})
}

func TestScriptsInTransactions(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{})
	const double = "return(redis.call('incrby',KEYS[1],redis.call('get',KEYS[1])))"
	c, other, digest := s.dial(), s.dial(), script.Digest([]byte(double))
	c.script(`
		MULTI -> +OK
		SET k 2 -> +QUEUED
		SCRIPT LOAD ` + double + ` -> +QUEUED
		EVALSHA ` + digest + ` 1 k -> +QUEUED
		EVALSHA nothing 1 k -> +QUEUED
		INCR k -> +QUEUED
		EXEC -> *[+OK $` + digest + ` :4 -` + errNoScript + ` :5]
		MULTI -> +OK
		DEL other -> +QUEUED
		COPY k other -> +QUEUED
		EVALSHA ` + digest + ` 1 other -> +QUEUED
		EXEC -> *[:0 :1 :10]
		WATCH k -> +OK`)
	other.script("INCR k -> :6")
	watched := "MULTI -> +OK \n EVALSHA " + digest + " 1 k -> +QUEUED \n EXEC -> "
	c.script(watched + "*-1 \n WATCH k -> +OK \n" + watched + "*[:12]")
}

// The scripts are slow enough to lose every race with the plain writes, and each front has a queue of its own.
func TestScriptsOnSeveralKeysDoNotStarve(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	const fronts, callers, calls = 3, 12, 5
	const source = `local n = redis.call('get', KEYS[1]) for i = 1, 1e5 do end
		redis.call('set', KEYS[1], n - 1) return redis.call('incr', KEYS[#KEYS])`
	s := start(t, gatetest.Options{Shards: 4})
	servers := []*server{s, serveOn(t, s.Node, s.skew), serveOn(t, s.Node, s.skew)}
	s.dial().script("SET from 0 -> +OK")
	var scripts, writers sync.WaitGroup
	var over atomic.Bool
	var added atomic.Int64
	for range 3 {
		c := s.dial()
		writers.Go(func() {
			for ; !over.Load(); added.Add(1) {
				c.script("INCR from -> :...")
			}
		})
	}
	for i := range callers {
		c, keys := servers[i%fronts].dial(), [][]string{{"2", "from", "to"}, {"1", "from"}}[i%2]
		scripts.Go(func() {
			for range calls {
				r := c.do(append([]string{"EVAL", source}, keys...)...)
				assert.Equal(t, byte(':'), r.kind, r)
			}
		})
	}
	scripts.Wait()
	over.Store(true)
	writers.Wait()
	const moved = callers / 2 * calls
	s.dial().script(fmt.Sprintf("MGET from to -> *[$%d $%d]", added.Load()-moved, moved))
}

func TestRunningAScriptNeedsARight(t *testing.T) {
	t.Parallel()
	s := start(t, gatetest.Options{Rules: `{"roles": {"scripts": {"rights": "script"}}, "users": {
		"plain": {"grants": [{"role": "writer", "tables": "*"}]},
		"reader": {"grants": [{"role": "reader", "tables": "*"}, {"role": "scripts", "tables": "*"}]},
		"locker": {"grants": [{"role": "writer", "tables": "*"}, {"role": "scripts", "tables": "*", "part": "lock:*"}]},
		"part": {"grants": [{"role": "writer", "tables": "*", "part": "a*"}, {"role": "scripts", "tables": "*"}]}}}`})
	const incr, get = "return(redis.call('incr',KEYS[1]))", "return(redis.call('get',KEYS[1]))"
	s.dialAs("plain").script("EVAL return(1) 0 -> -NOPERM the user plain lacks the right script on table ...\n SCRIPT FLUSH -> -NOPERM ...")
	s.dialAs("part").script("EVAL " + incr + " 1 a -> :1 \n EVAL " + get + " 1 b -> -NOPERM ...")
	s.dialAs("locker").script("EVAL " + incr + " 1 lock:1 -> :1 \n EVAL " + incr + " 2 lock:1 b -> :2")
	s.dialAs("reader").script("EVAL " + get + " 1 a -> $1 \n EVAL " + incr + " 1 a -> -NOPERM ...")
}

func TestScriptsAreBoundedAndThoseInUseStay(t *testing.T) {
	t.Parallel()
	var g scriptGenerations
	g.add(&script.Script{Digest: "used"})
	source := strings.Repeat(" ", script.MaxSource)
	for i := range 100 {
		g.add(&script.Script{Digest: strconv.Itoa(i), Source: source})
		require.NotNil(t, g.get("used"))
	}
	require.Nil(t, g.get("0"))
	require.LessOrEqual(t, len(g.recent)+len(g.older), 2+2*maxScriptBytes/script.MaxSource)
}

func TestAScriptUsesAHashThatIsTooLargeForACopy(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	c := start(t, gatetest.Options{}).dial()
	for i := range 18 {
		require.Equal(t, ":1", c.do("HSET", "h", fmt.Sprint("large", i), strings.Repeat("x", 1_000_000)).String())
	}
	c.script("HSET h n 41 -> :1 \n HEXPIREAT h 4000000000 FIELDS 1 n -> *[:1]")
	require.Equal(t, ":41", c.do("EVAL", "return tonumber(redis.call('hget', KEYS[1], 'n'))", "1", "h").String())
	const source = `local function on(name, ...) return redis.call(name, KEYS[1], ...) end
		return {on('hincrby', 'n', 1), on('hexists', 'none'), on('hdel', 'large0'), on('hset', 'new', 'v'), on('expireat', '4100000000'), on('hlen')}`
	require.Equal(t, "*[:42 :0 :1 :1 :1 :19]", c.do("EVAL", source, "1", "h").String())
	c.script("HINCRBY h n 0 -> :42 \n HEXISTS h large0 -> :0 \n EXPIRETIME h -> :4100000000 \n HEXPIRETIME h FIELDS 1 n -> *[:4000000000]")

	const rename = `redis.call('hdel', KEYS[1], 'n') redis.call('rename', KEYS[1], KEYS[2])`
	require.Equal(t, "-"+string(errKeyTooLarge), c.do("EVAL", rename, "2", "h", "g").String())
	c.script("HGET h n -> $42")
}

func TestAParsedNaNHasTheSignOfItsText(t *testing.T) {
	t.Parallel()
	c := start(t, gatetest.Options{}).dial()
	const source = "return (tostring(tonumber('nan')) .. ' ' .. tostring(tonumber('-nan')) == 'nan -nan') and 1 or 0"
	require.Equal(t, ":1", c.do("EVAL", source, "0").String())
}
