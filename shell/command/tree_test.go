package command

import (
	"bytes"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/cli"
)

// `arion table list -o json` must reach the shell word for word: cobra only finds the verb.
func TestCommandLinePassesWordsOn(t *testing.T) {
	var got []string
	root := &cobra.Command{Use: "arion"}
	root.AddCommand(cli.Tree(func(words []string) error { got = words; return nil }, nil)...)
	for _, name := range cli.Names() {
		words := append(strings.Fields(name), "x y", "-h", "prefix", "--unknown", "-5", "")
		root.SetArgs(words)
		require.NoError(t, root.Execute(), name)
		require.Equal(t, words, got)
	}
}

// Help and completion go by the synopsis, the check of a command by min and max.
func TestSynopsisAgreesWithTheBounds(t *testing.T) {
	optional, flagged := regexp.MustCompile(`\[.*\]`), regexp.MustCompile(` -\w <\w+>`)
	for _, name := range cli.Names() {
		v, _ := cli.Find(strings.Fields(name))
		required := optional.ReplaceAllString(flagged.ReplaceAllString(v.Use, ""), "")
		assert.Equal(t, strings.Count(required, "<"), v.Min, v.Use)
		assert.Equal(t, strings.Contains(v.Use, "...") || v.Name() == "help", v.Max < v.Min, v.Use)
	}
}

// On the command line, package shell removes --literal before a verb sees it.
func TestNoVerbHasAFlagNamedLiteral(t *testing.T) {
	for _, name := range cli.Names() {
		v, _ := cli.Find(strings.Fields(name))
		flags := pflag.NewFlagSet(name, pflag.ContinueOnError)
		v.AddFlags(flags)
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

// Cobra removes the name of a command from its arguments, but help and completion need all words.
func TestCommandLineAsksTheShellForHelpAndCompletion(t *testing.T) {
	var ran []string
	var out bytes.Buffer
	root := &cobra.Command{Use: "arion"}
	root.SetOut(&out)
	root.SetErr(io.Discard)
	root.AddCommand(cli.Tree(
		func(words []string) error { ran = words; return nil },
		func(words []string, last string) []string { return []string{fmt.Sprint(words, last)} },
	)...)

	root.SetArgs([]string{"help", "bins", "get"})
	require.NoError(t, root.Execute())
	require.Equal(t, []string{"help", "bins", "get"}, ran)

	root.SetArgs([]string{cobra.ShellCompRequestCmd, "bins", "get", "users", "ad"})
	require.NoError(t, root.Execute())
	require.Contains(t, out.String(), "[bins get users]ad\n")
}

// A value with an unquoted blank arrives as two words. No part of such a command may be written.
func TestMalformedWritesSendNothing(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.rejects(map[string]string{
			"set k":                                    "2 arguments are missing",
			"set k s a 1 b":                            "1 argument is too many",
			"set k s two words":                        "ttl_in_seconds",
			"set k s v -o xml":                         "the choices are table",
			"set k s v --like '('":                     "--like",
			"set k s v --dry-run":                      "unknown flag",
			"set k s v --if_version ''":                "whole number",
			"multi_set k a 1 b":                        "has no value",
			"multi_set k a 1 hex:61 2":                 `"a" is given twice`,
			"batch_set k s v l s":                      "incomplete",
			"batch_del k s l":                          "incomplete",
			"check_and_set k -c s -t exists -s s -v v": "the choices are not_exist",
			"check_and_set k -t not_exist -s s -v v":   "--check_sort_key is missing",
			"check_and_set k -c s -t not_exist -s s":   "--set_value is missing",
			"check_and_set k -c s -t not_exist -v v":   "--set_sort_key is missing",
			"copy_data":                                "--target_app_name is missing",
			"import x -F xml":                          "--format",
			"import -":                                 "standard input",
		})
		require.Zero(t, s.kv.Len("temp"))
		require.Zero(t, s.kv.Count("REMOVE"))
	})
}
