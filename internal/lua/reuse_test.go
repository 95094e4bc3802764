package lua

import (
	"errors"
	"fmt"
	"sort"
	"testing"

	"github.com/stretchr/testify/require"
)

func reusable(t *testing.T, l Limits) *State {
	s, err := OpenReusable(l, evaluator)
	require.NoError(t, err)
	t.Cleanup(s.Close)
	return s
}

func TestResetUndoesEverything(t *testing.T) {
	const probe = `local n = 0 for _ in pairs(_G) do n = n + 1 end
		return n, seen, string.seen, getmetatable("").seen, getmetatable(_G), ("x"):rep(2), tostring(_G), math.random(0)`
	s := reusable(t, small)
	want, err := s.Call("eval", []byte(probe))
	require.NoError(t, err)
	for _, source := range []string{
		`seen, string.seen, getmetatable("").seen, string.rep = 1, 1, 1, nil setmetatable(_G, {}) math.randomseed(1)`,
		`local G, next = _G, next for name in next, G do G[name] = nil end`,
		`for i = 1, 1e4 do _G["g" .. i] = {} end`, // the globals and the strings leave the arena
		`local function f(n) return f(n + 1) + 1 end f(1)`,
		`seen = 1 while true do end`,
		`seen = "x" while true do seen = seen .. seen end`,
		`seen = (`,
	} {
		require.True(t, s.Reset())
		_, _ = s.Call("eval", []byte(source)) // most of them fail
		require.True(t, s.Reset())
		got, err := s.Call("eval", []byte(probe))
		require.NoError(t, err, source)
		require.Equal(t, string(want), string(got), source)
	}
	require.False(t, sandboxed(t, small).Reset())
}

// The second run in a reusable state loads bytecode.
func TestReusedStateHasTheSameLimits(t *testing.T) {
	least := func(source string, limit func(*Limits, int), reached error, reuse bool) int {
		return sort.Search(1<<20, func(n int) bool {
			l := small
			limit(&l, n)
			open := Open
			if reuse {
				open = OpenReusable
			}
			s, err := open(l, evaluator)
			if err != nil {
				return false
			}
			defer s.Close()
			_, err = s.Call("eval", []byte(source))
			if s.Reset() {
				_, err = s.Call("eval", []byte(source))
			}
			return !errors.Is(err, reached)
		})
	}
	steps := func(l *Limits, n int) { l.Steps = int64(n) }
	for loops := 3000; loops < 3100; loops += 11 { // instructions are counted in hundreds
		source := fmt.Sprintf(`for i = 1, %d do end return ("a b"):match("%%a+")`, loops)
		require.Equal(t, least(source, steps, ErrSteps, false), least(source, steps, ErrSteps, true), source)
	}
	const grow = `local all for i = 1, 5000 do all = {all} end`
	bytes := func(l *Limits, n int) { l.Bytes = n }
	require.Equal(t, least(grow, bytes, ErrMemory, false), least(grow, bytes, ErrMemory, true))
}

func TestReusedStateRunsTheSourceThatItIsGiven(t *testing.T) {
	s := reusable(t, small)
	for _, tc := range [][2]string{
		{"return 1", "1"}, {"return 2", "2"}, {"\nerror('x')", "test:2: x"}, {"return (", "test:1: unexpected symbol"},
		{string(evaluator[0]), "binary chunk"}, {"return 1", "1"},
	} {
		for range 2 {
			got, err := s.Call("eval", []byte(tc[0]))
			if err != nil {
				got = []byte(err.Error())
			}
			require.Contains(t, string(got), tc[1])
			require.True(t, s.Reset())
		}
	}
}

func TestReusableStatesAreBounded(t *testing.T) {
	LimitMemory(6 << 20)
	defer LimitMemory(0)
	for range 2 { // closed states give their memory back
		var all []*State
		for i := range 5 {
			s := reusable(t, small)
			_, err := s.Call("eval", []byte("return 1"))
			require.NoError(t, err)
			require.Equal(t, i < 3, s.Reset(), "state %d", i)
			all = append(all, s)
		}
		for _, s := range all {
			s.Close()
		}
	}
}
