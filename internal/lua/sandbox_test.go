package lua

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// comparing returns a function that runs a script in the sandbox and in plain Lua. Both must give
// the same values, or both must fail.
func comparing(t *testing.T) func(source string) {
	plain, err := open(small, evaluator)
	require.NoError(t, err)
	t.Cleanup(plain.Close)
	boxed := sandboxed(t, small)
	return func(source string) {
		want, wantErr := plain.Call("eval", []byte(source))
		got, err := boxed.Call("eval", []byte(source))
		assert.True(t, (wantErr == nil) == (err == nil) && bytes.Equal(want, got), "%s\nLua: %q, %v\nsandbox: %q, %v", source, want, wantErr, got, err)
	}
}

func sandboxed(t *testing.T, l Limits, chunks ...Chunk) *State {
	s, err := Open(l, slices.Concat(evaluator, chunks))
	require.NoError(t, err)
	t.Cleanup(s.Close)
	return s
}

func TestTableFunctionsAtEveryPosition(t *testing.T) {
	same := comparing(t)
	for _, list := range []string{"", "7", "7, 8, 9"} {
		after := func(format string, args ...any) {
			same(fmt.Sprintf("local t = {%s} local r = %s return r == t or r, table.unpack(t, -1, 7)", list, fmt.Sprintf(format, args...)))
		}
		after("table.insert(t)")
		after("table.insert(t, 1, 2, 3)")
		for _, at := range []string{"-1", "0", "1", "2", "3", "4", "5", "2.0", "1.5", "'1'", "nil"} {
			after("table.insert(t, %s, 'new')", at)
			after("table.remove(t, %s)", at)
			after("table.move(t, 1, 3, %s)", at)
			after("table.move(t, %s, 3, 2)", at)
			after("table.move({4, 5, 6}, 2, %s, 1, t)", at)
		}
	}
}

func TestUnusualPatternsAndArguments(t *testing.T) {
	same := comparing(t)
	for _, pattern := range []string{"%", "[a", "[^", "[]", "[a%", "(a", "a.)", "%b", "%ba", "%baa", "%fa", "%1", "%0", "(a)%2", "()%1", `\0`, `[\0-\255]+`, `%f[\0]`, "[a-]"} {
		same(`return ("aab-\0\200"):find("` + pattern + `")`)
	}
	for _, by := range []string{`"%"`, `"%2"`, `"%x"`, `7`, `true`, `nil`, `{a = false}`, `{a = {}}`, `{a = 1.5}`, `function() end`, `function() return true end`} {
		same(`return ("aab"):gsub("a", ` + by + `)`)
	}
	for _, n := range []string{"0", "-1", "2.0", "1.5", "'2'", "'x'", "{}", "math.mininteger", "math.maxinteger"} {
		same(`return ("aab"):gsub("a", "x", ` + n + `)`)
		same(`return ("aab"):find("a", ` + n + `)`)
		same(`return ("aab"):match("()a?", ` + n + `)`)
	}
	same(`return string.find(1234, 3), string.gsub(1234, 3, 0)`)
	same(`return (""):rep(3, ","), ("a"):rep(0), ("a"):rep(-1), ("a"):rep(2, "")`)
}

func TestMetamethodsWorkThroughTheirStandIn(t *testing.T) {
	same := comparing(t)
	for event, use := range map[string]string{
		"add": "o + 1", "sub": "1 - o", "mul": "o * 1", "div": "o / 1", "mod": "o % 1", "pow": "o ^ 1", "unm": "-o", "idiv": "o // 1",
		"band": "o & 1", "bor": "o | 1", "bxor": "o ~ 1", "shl": "o << 1", "shr": "o >> 1", "bnot": "~o", "concat": "o .. 1", "len": "#o",
		"eq": "o == {}", "lt": "o < 1", "le": "o <= 1", "call": "o(1, nil)", "tostring": "o", "pairs": "pairs(o)", "index": "o.x",
	} {
		same(fmt.Sprintf(`local o = setmetatable({}, {__%s = function(...) return "got " .. select("#", ...) end}) return %s`, event, use))
	}
	same(`local to = {} local o = setmetatable({a = 1}, {__newindex = to}) o.a, o.b = 2, 3 return o.a, o.b, to.a, to.b`)
	same(`local o = setmetatable({}, {__newindex = function(t, k, v) rawset(t, k, 2 * v) end}) o.a = 2 return o.a`)
	same(`local o = setmetatable(setmetatable({}, {__index = {a = 1}}), nil) return o.a, getmetatable(o)`)
	same(`local closed do local o <close> = setmetatable({}, {__close = function() closed = true end}) end return closed`)
	same(`return setmetatable("text", {})`)
	same(`return setmetatable({}, 1)`)
	same(`return xpcall(function(...) return ... end, error, 1, nil, 3)`)
}

// A name that a new release of Lua adds has to be reviewed before scripts get it.
func TestScriptsSeeOnlyReviewedGlobals(t *testing.T) {
	got, err := eval(t, small, `local all = {} for name in pairs(_G) do all[#all + 1] = name end return table.concat(all, " ")`)
	require.NoError(t, err)
	require.ElementsMatch(t, strings.Fields(`_G _VERSION assert collectgarbage error getmetatable ipairs math next pairs pcall print
		rawequal rawget rawlen rawset select setmetatable string table tonumber tostring type utf8 xpcall`), strings.Fields(got))
}

func TestRealMetatablesAreOutOfReach(t *testing.T) {
	const collect = ` for i = 1, 100 do local garbage = ("x"):rep(100):rep(1000) end ` // more than the state may hold
	for _, source := range []string{
		`local t = setmetatable({{}}, {__mode = "v"})` + collect + `return t[1] ~= nil`,
		`local ran setmetatable({}, {__gc = function() ran = true end})` + collect + `return not ran`,
		`getmetatable("").__call = print return not pcall("")`,
	} {
		got, err := eval(t, small, source)
		require.NoError(t, err, source)
		require.Equal(t, "true", got, source)
	}
}

func TestStateServesOnAfterAnyFailure(t *testing.T) {
	l := small
	l.Bytes, l.StringBytes = 1<<20, 1<<16
	for source, want := range map[string]string{
		`while true do end`: ErrSteps.Error(),
		`local t, s = {}, ("x"):rep(1e4) for i = 1, 1e3 do t[i] = s .. i end`: ErrMemory.Error(),
		`local s = ("x"):rep(1 << 16)`:                                        ErrMemory.Error(),
		`error(("x"):rep(5000), 0)`:                                           strings.Repeat("x", maxMessage),
		"\n\nerror('mine')":                                                   "test:3: mine",
	} {
		s := sandboxed(t, l)
		_, err := s.Call("eval", []byte(source))
		require.EqualError(t, err, want)
		// This takes more than half of the steps and of the memory. It avoids long results of
		// string.rep, for which Lua does not collect garbage first; see Limits.Bytes.
		_, err = s.Call("eval", []byte(`for i = 1, 120000 do end local t, s = {}, ("x"):rep(500) for i = 1, 1024 do t[i] = s .. i end`))
		require.NoError(t, err, "after %s", source)
	}
}

// A failed allocation outside of a protected call would abort the process.
func TestOpenWithAnyAmountOfMemory(t *testing.T) {
	l := small
	for l.Bytes = 0; l.Bytes < small.Bytes; l.Bytes += 256 {
		s, err := Open(l, evaluator)
		if err == nil {
			s.Close()
			s.Close()
			return
		}
		require.ErrorIs(t, err, ErrMemory, "%d bytes", l.Bytes)
	}
	t.Fatal("no amount was enough")
}

func TestBytesCrossUnchangedAndAreCopied(t *testing.T) {
	s := sandboxed(t, small, MustCompile(`local host = ...
function host.echo(s) return (host.unwrap(host.wrap({}, s))) end`)...)
	var got [][]byte
	want := [][]byte{{}, {0, 255, 0}, bytes.Repeat([]byte{1}, 1<<16)}
	for _, arg := range want {
		result, err := s.Call("echo", arg)
		require.NoError(t, err)
		got = append(got, result)
	}
	_, err := s.Call("echo", make([]byte, small.StringBytes+1))
	require.ErrorIs(t, err, ErrMemory)
	_, err = s.Call("missing", nil)
	require.Error(t, err)
	s.Close()
	require.Equal(t, want, got)
}

func TestConcatThatGrowsTheStack(t *testing.T) {
	got, err := sandboxed(t, small).Call("eval", []byte(`
		local function deep(n) return n == 0 and "<" or deep(n - 1) .. "" end
		local t = setmetatable({}, {__concat = function(_, b) return deep(150) .. b end})
		return "a" .. "b" .. t .. "c" .. "d"`))
	require.NoError(t, err)
	require.Contains(t, string(got), "ab<cd")
}
