package main

import (
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/arionkv/arion/shell"
	"github.com/arionkv/arion/shell/cli"
)

// checkMissingValues returns an error if a global flag is followed by another flag instead of its value, as
// in "--table $UNSET --ctx=trial". Shell commands check their own flags.
func checkMissingValues(root *cobra.Command, args []string) error {
	cmd := root
	for i := 0; i+1 < len(args) && args[i] != "--" && args[i] != shell.Literal; i++ {
		if cmd == root && !strings.HasPrefix(args[i], "-") {
			cmd, _, _ = root.Find(args[i : i+1]) // an unknown command is reported later
			continue
		}
		owner := root
		if cmd.Name() == "shell" {
			owner = cmd
		} else if cmd != root && !slices.Contains(cli.ClusterFlags, args[i]) {
			continue
		}
		// use a copy, so that the command's own flag set stays unparsed
		trial := pflag.NewFlagSet("", pflag.ContinueOnError)
		trial.SetOutput(io.Discard)
		trial.AddFlagSet(owner.Flags())
		if taker := cli.AwaitsValue(trial, args[i]); taker != nil {
			i++
			if isFlag(root, args[i]) {
				return cli.MissingValue(taker, args[i])
			}
		}
	}
	return nil
}

// isFlag reports whether word is a flag of any command.
func isFlag(root *cobra.Command, word string) bool {
	if !strings.HasPrefix(word, "-") {
		return false
	}
	addAllFlags(root)
	return hasFlag(root, word)
}

// hasFlag reports whether word is a flag of cmd or of any of its subcommands.
func hasFlag(cmd *cobra.Command, word string) bool {
	return cli.FlagIn(cmd.Flags(), word) != nil ||
		slices.ContainsFunc(cmd.Commands(), func(below *cobra.Command) bool { return hasFlag(below, word) })
}
