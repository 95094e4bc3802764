package lua

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/skip"
)

func TestCompilingObeysTheTimeLimit(t *testing.T) {
	skip.IfShort(t)
	chain := func(terms int) []byte { return []byte("local x = false return x" + strings.Repeat(" or x", terms)) }
	checker := MustCompile(`local host = ...
		function host.check(source) host.load(source, "test") end`)
	limits := Limits{Steps: 1 << 40, CPU: 200 * time.Millisecond, Bytes: 64 << 20, StringBytes: 4 << 20}
	for name, open := range map[string]func(Limits, []Chunk) (*State, error){"plain": Open, "reusable": OpenReusable} {
		s, err := open(limits, checker)
		require.NoError(t, err)
		_, err = s.Call("check", chain(400_000)) // would take minutes
		require.ErrorIs(t, err, ErrTime, name)
		_, err = s.Call("check", chain(200))
		require.NoError(t, err, name)
		s.Close()
	}
}

func TestSearchingDoesNotCopyTheString(t *testing.T) {
	text := strings.Repeat("word ", 400_000) + "end"
	s, err := Open(Limits{Steps: 1e6, CPU: time.Hour, Bytes: len(text) * 3 / 2, StringBytes: 4 << 20}, MustCompile(`
		(...).search_all = function(s)
			return s:find(" ", 6, true) .. "," .. s:find("%s") .. "," .. s:match("%a+", -3) .. "," .. string.find(123, 2)
		end`))
	require.NoError(t, err)
	defer s.Close()
	found, err := s.Call("search_all", []byte(text))
	require.NoError(t, err, "there is no room for a copy")
	require.Equal(t, "10,5,end,2", string(found))
}
