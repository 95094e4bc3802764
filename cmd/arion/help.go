package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/arionkv/arion/shell/cli"
)

// Help topics that exist only on the command line, not in the interactive shell.
const (
	serversTopic = "servers"
	flagsTopic   = "flags"
)

// firstPage returns the output of arion --help. It must fit in a terminal of 24 lines and 80 columns.
func firstPage() string {
	return `Arion is a replicated hash-key/sort-key store.
usage: arion [--meta HOST:PORT] [--table TABLE] [-o json] COMMAND [ARGUMENTS]

  arion onebox --dir data --table temp    run a whole cluster on this machine
  arion --table temp set user1 name Ada   write a record
  arion shell                             start the interactive shell
  arion doctor                            diagnose cluster problems

arion help TOPIC lists commands, and arion help COMMAND explains one:
` + cli.TopicList(
		cli.Topic{Name: serversTopic, Summary: "run servers, create certificates, generate load"},
		cli.Topic{Name: flagsTopic, Summary: "choose the cluster, the user and the output format"},
	)
}

// ownPage returns the help page for a topic, which is given as a list of words. The found result is false if the
// topic must be passed on to the shell's help.
func ownPage(root *cobra.Command, words []string) (page string, found bool) {
	switch strings.ToLower(strings.Join(words, " ")) {
	case "":
		return firstPage(), true
	case cli.AllTopics:
		return root.UsageString(), true
	case flagsTopic:
		cli.HideBoolValues(root.Flags())
		return "Flags that can precede any shell command:\n" + root.Flags().FlagUsages(), true
	case serversTopic:
		lines := []string{serverGroup}
		for _, c := range root.Commands() {
			if !c.Hidden && (c.GroupID == startGroup || c.GroupID == serverGroup) {
				lines = append(lines, fmt.Sprintf("  %-22s %s", c.Name(), c.Short))
			}
		}
		return strings.Join(lines, "\n") + "\n", true
	}
	return "", false
}

// hideBoolValues applies cli.HideBoolValues to the usage text of root and of all its subcommands.
func hideBoolValues(root *cobra.Command) {
	usage := root.UsageFunc()
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		cli.HideBoolValues(cmd.LocalFlags())
		cli.HideBoolValues(cmd.InheritedFlags())
		return usage(cmd)
	})
}
