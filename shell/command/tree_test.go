package command

import (
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// `arion table list -o json` must reach the shell word for word: cobra only finds the verb.
func TestCommandLinePassesWordsOn(t *testing.T) {
	var got []string
	root := &cobra.Command{Use: "arion"}
	root.AddCommand(Tree(func(words []string) error { got = words; return nil }, nil)...)
	for _, name := range Names() {
		words := append(strings.Fields(name), "x y", "-h", "prefix", "--unknown", "-5", "")
		root.SetArgs(words)
		require.NoError(t, root.Execute(), name)
		require.Equal(t, words, got)
	}
}

// Help and completion go by the synopsis, the check of a command by min and max.
func TestSynopsisAgreesWithTheBounds(t *testing.T) {
	optional, flagged := regexp.MustCompile(`\[.*\]`), regexp.MustCompile(` -\w <\w+>`)
	for _, name := range Names() {
		v, _ := find(strings.Fields(name))
		required := optional.ReplaceAllString(flagged.ReplaceAllString(v.use, ""), "")
		assert.Equal(t, strings.Count(required, "<"), v.min, v.use)
		assert.Equal(t, strings.Contains(v.use, "...") || v.name() == "help", v.max < v.min, v.use)
	}
}

// On the command line, package shell removes --literal before a verb sees it.
func TestNoVerbHasAFlagNamedLiteral(t *testing.T) {
	for _, name := range Names() {
		v, _ := find(strings.Fields(name))
		flags := pflag.NewFlagSet(name, pflag.ContinueOnError)
		v.addFlags(flags)
		assert.Nil(t, flags.Lookup("literal"), name)
	}
}

// Help ends with status 0, which a script would take for a completed write.
func TestWordThatBeginsLikeTheHelpFlagIsAMistake(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ends(ExitUsage, "set k s -hello")
		s.ends(ExitUsage, "multi_del_range k a z -h prefix -x k")
		require.Equal(t, s.ok("help set"), s.ok("set -h"), "help needs no arguments")
	})
}
