package lua

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/skip"
)

var small = Limits{Steps: 200_000, CPU: time.Hour, Bytes: 4 << 20, StringBytes: 1 << 20}

// evaluator works with and without the sandbox.
var evaluator = MustCompile(`local host = ...
function host.eval(source)
  local all = table.pack((host.load or load)(source, "test")())
  for i = 1, all.n do all[i] = tostring(all[i]) end
  return table.concat(all, ",")
end`)

func eval(t *testing.T, l Limits, source string) (string, error) {
	s, err := Open(l, evaluator)
	require.NoError(t, err)
	defer s.Close()
	out, err := s.Call("eval", []byte(source))
	return string(out), err
}

func TestRunawayScripts(t *testing.T) {
	const huge = `local t = setmetatable({}, {__len = function() return 1 << 60 end}) `
	for source, want := range map[string]error{
		`while true do end`: ErrSteps,
		`while true do pcall(function() while true do end end) end`:                                       ErrSteps,
		`local function f() while true do end end xpcall(f, f)`:                                           ErrSteps,
		`local function f() while true do end end local x <close> = setmetatable({}, {__close = f}); f()`: ErrSteps,
		`("a"):rep(50):find(("a*"):rep(50) .. "b")`:                                                       ErrSteps,
		`("a"):rep(1e5):gsub(".-b", "")`:                                                                  ErrSteps,
		`table.move({}, 1, 1 << 60, 2)`:                                                                   ErrSteps,
		huge + `table.insert(t, 1, 0)`:                                                                    ErrSteps,
		huge + `table.remove(t, 1)`:                                                                       ErrSteps,
		`table.concat(setmetatable({}, {__index = function() return "" end}), "", 1, 1 << 60)`:            ErrSteps,
		`local t = {} setmetatable(t, {__call = t})()`:                                                    ErrSteps,
		`local s = "x" while true do s = s .. s end`:                                                      ErrMemory,
		`local s = ("x"):rep(1 << 30)`:                                                                    ErrMemory,
		`local t = {} for i = 1, 1e9 do t[i] = ("x"):rep(1e4) end`:                                        ErrMemory,
		`local s = (""):rep(1 << 60)`:                                                                     nil,
		`setmetatable({}, {__gc = function() while true do end end})`:                                     nil,
	} {
		l := small
		l.Steps = 20_000
		_, err := eval(t, l, source)
		require.Equal(t, want, err, source)
	}
}

func TestCostlySteps(t *testing.T) {
	l := small
	l.Steps, l.CPU = 1<<60, 100*time.Millisecond
	_, err := eval(t, l, `local s = ("x"):rep(5e5) while s <= s do end`)
	require.ErrorIs(t, err, ErrTime)
}

func TestNoWayOut(t *testing.T) {
	got, err := eval(t, small, `return io or os or package or require or debug or coroutine or load or loadfile or dofile or string.dump or host`)
	require.NoError(t, err)
	require.Equal(t, "nil", got)
	for source, want := range map[string]string{
		string(evaluator[0]): "binary chunk",
		`error({})`:          "not a string",
		`local t = {} return setmetatable(t, {__index = t}).x`: "overflow",
	} {
		_, err = eval(t, small, source)
		require.ErrorContains(t, err, want)
	}
}

// TestSameAsLua compares what the sandbox replaces with Lua's own library.
func TestSameAsLua(t *testing.T) {
	skip.IfShort(t)
	plain, err := open(small, evaluator)
	require.NoError(t, err)
	defer plain.Close()
	boxed, err := Open(small, evaluator)
	require.NoError(t, err)
	defer boxed.Close()
	same := func(source string) {
		want, err := plain.Call("eval", []byte(source))
		require.NoError(t, err, source)
		got, err := boxed.Call("eval", []byte(source))
		require.NoError(t, err, source)
		require.Equal(t, string(want), string(got), source)
	}
	same(`local t = {3, 1} table.insert(t, 2) table.insert(t, 1, 9) table.sort(t) return table.remove(t, 2), table.remove(t), table.remove({}), table.unpack(t)`)
	same(`return table.unpack(table.move(table.move({1, 2, 3}, 1, 3, 2), 3, 4, 1))`)
	same(`local class = {n = 1, __add = rawequal} local o = setmetatable({}, class) class.__index = class o.m = 2 return o.n, o.m, o + o, getmetatable(o) == class`)
	same(`return xpcall(error, string.upper, "x", 0)`)
	same(`return ("ab"):gsub(".", {a = 1}), ("ab"):gsub(".", string.upper, 1), ("a.b"):find(".", 1, true), ("abab"):match("(..)%1")`)

	r := rand.New(rand.NewPCG(1, 2))
	some := func(most int, of ...string) (s string) {
		for range r.IntN(most + 1) {
			s += of[r.IntN(len(of))]
		}
		return s
	}
	for range 3000 {
		text := some(8, "a", "a", "b", "1", " ", "(", ")", "]", "^", "-")
		pattern := some(4, "a", "b", ".", "%d", "%A", "[^a]", "[]a-b]", "[%]1]", "*", "+", "-", "?", "^", "$", "()", "(a*)", "((.)b?)", "%b()", "%f[%w]", "%(")
		head := fmt.Sprintf("local s, p, i = %q, %q, %d ", text, pattern, r.IntN(8)-3)
		same(head + `return s:find(p, i)`)
		same(head + `return s:match(p, i)`)
		same(head + `return s:gsub(p, "<%0%%%1>")`)
		same(head + `local all = "" for m in s:gmatch(p, i) do all = all .. "|" .. m end return all`)
	}
}

func TestElapsedTimeEndsAScriptThatNeverCallsOut(t *testing.T) {
	l := small
	l.Steps = 1 << 60
	s := sandboxed(t, l)
	s.EndAfter(time.Millisecond)
	_, err := s.Call("eval", []byte(`while true do pcall(function() while true do end end) end`))
	require.ErrorIs(t, err, ErrElapsed)
}

func TestStatesShareALimitThatSparesSmallOnes(t *testing.T) {
	LimitMemory(3 << 20)
	defer LimitMemory(0)
	const grow = `all = {} for i = 1, %d do all[i] = ("x"):rep(1000) end`
	runaway := sandboxed(t, small)
	_, err := runaway.Call("eval", fmt.Appendf(nil, grow, 1<<30))
	require.ErrorIs(t, err, ErrSharedMemory)
	_, err = eval(t, small, fmt.Sprintf(grow, 10))
	require.NoError(t, err)
	_, err = eval(t, small, fmt.Sprintf(grow, 2000))
	require.ErrorIs(t, err, ErrSharedMemory)
	runaway.Close()
	_, err = eval(t, small, fmt.Sprintf(grow, 2000))
	require.NoError(t, err)
}
