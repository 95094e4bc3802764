package rdb

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHashTemplatesAreNamed(t *testing.T) {
	for _, start := range []string{"\xf2", "\x1d", "\x1e", "\x1f", "\x20"} {
		_, err := contents(strings.NewReader(file(start + short("k"))))
		require.ErrorIs(t, err, errHashTemplates)
		_, _, err = ParseDump(dump(start), 100)
		require.ErrorIs(t, err, errHashTemplates)
	}
	for _, other := range []string{file("\x21" + short("k")), sealed("VALKEY080\x1d" + short("k") + "\xff")} {
		_, err := contents(strings.NewReader(other))
		require.ErrorContains(t, err, "which is not supported; copy_redis")
	}
}

func TestTheBaseOfAnAppendOnlyDirectoryIsRefused(t *testing.T) {
	key := "\x00" + short("k") + short("v")
	for _, one := range []string{"\xc0\x01", short("1")} {
		got, err := contents(strings.NewReader(file("\xfa" + short("aof-base") + one + key)))
		require.ErrorIs(t, err, errAppendOnlyBase)
		require.Empty(t, got)
	}
	for _, property := range []string{short("aof-base") + "\xc0\x00", short("repl-offset") + "\xc0\x01"} {
		got, err := contents(strings.NewReader(file("\xfa" + property + key)))
		require.NoError(t, err)
		require.Equal(t, []string{"0 string k@0", "=v@0"}, got)
	}
}
