// Command arion is the whole of Arion in one binary: the servers, the onebox,
// the shell and the load generator.
//
// This package mostly parses flags and wires things together. The servers are assembled in package
// server, and onebox, bench and offline implement the commands of those names. Every command of the
// shell is also mounted as a subcommand (shell.go), so that `arion table list` runs the same code
// as `table list` at the prompt.
//
// Commands return errors and never exit by themselves. exitCode turns the error into the status:
//
//	0      success
//	1      the command ran and failed
//	2      the command line or the settings are wrong (usageError)
//	other  chosen by the shell (exitStatus); see arion shell --help
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/shell/cli"
)

func main() { os.Exit(execute(os.Args[1:])) }

// execute runs a command line and gives the exit status.
func execute(args []string) int {
	root, explain := newRoot()
	cli.AddTreeFlags(root, func(word string) bool { return slices.Contains(args, word) })
	if err := checkMissingValues(root, args); err != nil {
		return exitCode(usageError{err})
	}
	root.SetArgs(args)
	// Cobra's own errors have no type, so they are recognized by when they occur: whatever fails
	// before a command runs is a mistake on the command line. Cobra checks mutually exclusive flags
	// only after this hook, which therefore has to check them too.
	began := false
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		if cmd != root && root.Flags().NArg() > 0 { // cobra has passed over it, and would drop it
			return fmt.Errorf("unexpected argument %q before the command; it is not the value of any flag", root.Flags().Arg(0))
		}
		began = cmd.ValidateFlagGroups() == nil
		return nil
	}
	var unknown error
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) { unknown = explain(cmd, args) })
	err := root.Execute()
	switch {
	case unknown != nil:
		err = unknown
	case err != nil && !began:
		err = usageError{err}
	}
	return exitCode(err)
}

// untilSignal returns a context that ends at the first SIGINT, SIGTERM or SIGHUP, which asks for a
// clean stop. It then restores the default handling, so that a second signal ends a process whose
// clean stop hangs.
func untilSignal() context.Context {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	context.AfterFunc(ctx, stop)
	return ctx
}

// newRoot builds the command tree. It also returns the help handler, explain, which fails for an
// unknown command. Cobra's help functions cannot return errors, so execute installs explain itself
// and turns its error into the exit status.
func newRoot() (root *cobra.Command, explain func(*cobra.Command, []string) error) {
	root = &cobra.Command{
		Use:   "arion",
		Short: "A replicated hash-key/sort-key store that also serves Redis, Apache Pegasus, Aerospike, Oxia and IKV clients",
		Example: "  arion onebox --dir data/onebox\n  arion shell\n  arion --table temp set user1 name Ada\n" +
			"  arion table list -o json\n  source <(arion completion bash)",
		Version:       version.Line(),
		SilenceUsage:  true,
		SilenceErrors: true,
		// The shell's flags are local to the root and parsed on the way to a subcommand. As
		// persistent flags they would clash with --table of the onebox and --yes of the recovery
		// commands, which mean something else.
		TraverseChildren: true,
	}
	root.SetVersionTemplate("{{.Version}}\n")
	var flags shellFlags
	flags.add(root.Flags())
	root.AddCommand(newOnebox(), newMeta(), newReplica(), newShell(&flags), newBench(), newFollow(), newCert(), newOffline(), newVersion(), newManual(), newKubernetesZone())
	// Cobra would add this command only in Execute, too late to change it.
	root.InitDefaultCompletionCmd()
	completeBashAlone(root)
	run := addVerbs(root, &flags)
	root.Args = cobra.ArbitraryArgs
	root.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return cmd.Help()
		}
		return run(args) // an unknown name: the shell has advice
	}
	help := func(words []string) error {
		if page, found := ownPage(root, words); found {
			_, err := fmt.Fprint(root.OutOrStdout(), page)
			return err
		}
		return run(append([]string{"help"}, words...))
	}
	usual := root.HelpFunc()
	explain = func(cmd *cobra.Command, _ []string) error {
		if cmd == root {
			return help(cmd.Flags().Args())
		}
		// Cobra answers a mistyped subcommand of a group with the group's help and status 0, which
		// a script would take for success.
		if words := cmd.Flags().Args(); !cmd.Runnable() && len(words) > 0 {
			return usageError{fmt.Errorf("%s has no command %q: --help lists the commands", cmd.CommandPath(), words[0])}
		}
		usual(cmd, nil)
		return nil
	}
	root.SetHelpCommand(&cobra.Command{
		Use: "help [command]", Short: "Help about any command",
		ValidArgsFunction: func(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			return commandNames(root, args), cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(_ *cobra.Command, args []string) error {
			cmd, _, err := root.Find(args)
			if err != nil || cmd == root {
				return help(args)
			}
			return cmd.Help()
		},
	})
	root.InitDefaultHelpCmd()
	groupByTask(root)
	hideBoolValues(root)
	return root, explain
}

// commandNames lists the visible subcommands of the command that words name, and the topics, for completion.
func commandNames(root *cobra.Command, words []string) []string {
	cmd, rest, err := root.Find(words)
	if err != nil || len(rest) > 0 {
		return nil
	}
	var names []string
	if cmd == root {
		names = append(cli.TopicNames(), serversTopic, flagsTopic)
	}
	for _, c := range cmd.Commands() {
		if !c.Hidden {
			names = append(names, c.Name())
		}
	}
	return names
}

// exitStatus is an error that was already shown and only sets the status.
type exitStatus int

func (e exitStatus) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

const (
	statusFailed = 1
	statusUsage  = 2
)

// usageError marks a mistake on the command line: nothing was done.
type usageError struct{ error }

// exitCode maps an error to the exit status of the process and prints it, unless it is an
// exitStatus.
func exitCode(err error) int {
	var status exitStatus
	var usage usageError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &status):
		return int(status)
	}
	fmt.Fprintf(os.Stderr, "error: %v\n", err)
	if errors.As(err, &usage) {
		return statusUsage
	}
	return statusFailed
}
