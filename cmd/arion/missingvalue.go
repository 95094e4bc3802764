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

// checkMissingValues refuses a flag of the shell in the place of a value of the program's flags, as in
// "--table $UNSET --ctx=trial". The shell's commands check their own flags.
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
		} else if cmd != root && !slices.Contains(clusterFlags, args[i]) {
			continue
		}
		trial := pflag.NewFlagSet("", pflag.ContinueOnError) // the command's own set must stay unparsed
		trial.SetOutput(io.Discard)
		trial.AddFlagSet(owner.Flags())
		if taker := cli.AwaitsValue(trial, args[i]); taker != nil {
			i++
			if hasFlag(root, args[i]) {
				return cli.MissingValue(taker, args[i])
			}
		}
	}
	return nil
}

// hasFlag reports whether a word spells a flag of a command, or of one below it.
func hasFlag(cmd *cobra.Command, word string) bool {
	return cli.FlagIn(cmd.Flags(), word) != nil ||
		slices.ContainsFunc(cmd.Commands(), func(below *cobra.Command) bool { return hasFlag(below, word) })
}
