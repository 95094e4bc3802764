package bins

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// nameRole stands in for a compiler: it replaces a text with a string that names the text and its role.
var nameRole SourceCompiler = func(text []byte, role SourceRole) ([]byte, error) {
	if string(text) == "wrong" {
		return nil, errors.ErrUnsupported
	}
	return pack(fmt.Sprintf("%s %d", text, role)), nil
}

func TestSource(t *testing.T) {
	for _, e := range []string{"\x92\xcc\x80\xc4\x01a", "\x92\xcc\x80\xa1a", "\x92\xd1\x00\x80\xda\x00\x01a"} {
		text, ok := Source([]byte(e))
		require.True(t, ok)
		require.Equal(t, "a", string(text))
	}
	for _, e := range []string{
		"", "\x91\xcc\x80", "\x92\xcc\x80\x01", "\x92\xcc\x80\xa2a", "\x92\xcc\x80\xa1ab", "\x92\x7e\xa1a",
	} {
		_, ok := Source([]byte(e))
		require.False(t, ok, "%q", e)
	}
}

func TestSourcesAreCompiledWhereWholeExpressionsStand(t *testing.T) {
	source := func(text string) any { return list(128, plain(text)) }
	selection := func(step, change any) any { return list(254, list(0x22, source("key"), 4, step), 4, change) }
	before, after := selection(source("a"), source("b")), selection("a 1", "b 2")
	called := func(request any) any { return list(127, 4, 0, request, binOf(typeList, "l")) }
	appended := func(item any) any { return called(list(255, list(), list(1, item))) }
	for _, c := range []struct {
		code          byte
		before, after any
	}{
		{OpExpRead, list(source("a"), 16), list("a 0", 16)},
		{OpCDTModify, before, after},
		{OpExpWrite, list(list(18, called(before)), 0), list(list(18, called(after)), 0)},
		{OpExpRead, list(appended(called(before))), list(appended(called(after)))},
		{OpExpRead, list(list(18, source("part"))), nil},
		{OpExpRead, list(list(126, called(before))), nil},
		{OpCDTModify, list(1, called(before)), nil},
		{OpWrite, before, nil},
	} {
		if c.after == nil {
			c.after = c.before
		}
		got, err := nameRole.Op(&Op{Code: c.code, Value: pack(c.before)})
		require.NoError(t, err)
		require.Equal(t, pack(c.after), got, "%v", c.before)
	}
	_, err := nameRole.Expression(pack(called(selection(source("wrong"), source("b")))))
	require.ErrorIs(t, err, errors.ErrUnsupported)
}

func TestWholeSourceNeedsNoAllocation(t *testing.T) {
	cached := SourceCompiler(func([]byte, SourceRole) ([]byte, error) { return packedNil, nil })
	e := pack(list(128, plain("a")))
	var got []byte
	var err error
	require.Zero(t, testing.AllocsPerRun(10, func() { got, err = cached.Expression(e) }))
	require.NoError(t, err)
	require.Equal(t, packedNil, got)
}

func FuzzSourceCompiler(f *testing.F) {
	f.Add(pack(list(127, 4, 0, list(254, list(4, list(128, plain("a"))), 4, list(128, plain("b"))), 1)))
	f.Fuzz(func(t *testing.T, e []byte) {
		keep := SourceCompiler(func([]byte, SourceRole) ([]byte, error) { return packedNil, nil })
		got, err := keep.Expression(e)
		require.NoError(t, err)
		require.LessOrEqual(t, len(got), len(e))
	})
}
