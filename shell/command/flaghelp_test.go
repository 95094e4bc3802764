package command

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/cli"
)

func TestHelpShowsAFlagWithTwoNamesOnce(t *testing.T) {
	help := newShell(t).ok("table create --help")
	require.Regexp(t, `(?m)^  -p, --partitions int .*\(default 256, or 1 .*; also --partition_count$`, help)
	require.Regexp(t, `(?m)^  -r, --replicas int .*; also --replica_count$`, help)
	require.Equal(t, 1, strings.Count(help, "256"))
}

func TestHelpStatesEachDefaultOnce(t *testing.T) {
	eachForm(func(v *cli.Verb, _ *pflag.FlagSet) {
		own, _ := v.FlagsInHelp()
		for line := range strings.Lines(own.FlagUsages()) {
			assert.LessOrEqual(t, strings.Count(line, "(default "), 1, "%s: %s", v.Name(), line)
			assert.NotContains(t, line, "[=true|false]", v.Name())
		}
	})
}

func TestHelpAllListsInheritedCommandsLast(t *testing.T) {
	s := newShell(t)
	before, last, found := strings.Cut(s.ok("help all"), cli.InheritedTitle)
	require.True(t, found)
	for _, name := range cli.Inherited {
		assert.Contains(t, last, "\n  "+name+" ")
		assert.NotContains(t, before, "\n  "+name+" ")
	}
	require.Equal(t, len(cli.Inherited), strings.Count(last, "\n  "))
	require.Contains(t, s.ok("help scans"), "hash_scan")
}
