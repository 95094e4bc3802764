package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command"
)

// The headings that `arion help all` shows in addition to the groups of the shell.
const (
	startGroup   = "Getting started"
	serverGroup  = "Servers and tools"
	pegasusGroup = cli.InheritedTitle
)

// ownGroups maps a help heading to the commands that are listed under it instead of under their group.
var ownGroups = map[string][]string{
	startGroup:   {"onebox", "shell"},
	pegasusGroup: cli.Inherited,
}

// groupByTask assigns every subcommand of root to a help heading. Call it after all commands have been added.
func groupByTask(root *cobra.Command) {
	titles, groupOf := []string{startGroup}, map[string]string{}
	command.Each(func(group, name, _, _, _ string) {
		if first, _, _ := strings.Cut(name, " "); groupOf[first] == "" {
			groupOf[first] = group
		}
		titles = append(titles, group)
	})
	for group, names := range ownGroups {
		for _, name := range names {
			groupOf[name] = group
		}
	}
	for _, title := range append(slices.Compact(titles), serverGroup, pegasusGroup) {
		root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
	}
	for _, c := range root.Commands() {
		if c.GroupID = groupOf[c.Name()]; c.GroupID == "" {
			c.GroupID = serverGroup
		}
	}
}
