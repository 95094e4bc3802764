package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/arionkv/arion/shell/command"
)

// Headings of arion help all. The others are those of the shell's own help.
const (
	startGroup   = "Getting started"
	serverGroup  = "Servers and tools"
	pegasusGroup = "Pegasus shell commands (their aliases, such as ls and create, also work)"
)

// ownGroups places the commands that are not listed where the shell's help has them.
var ownGroups = map[string][]string{
	startGroup:   {"onebox", "shell"},
	pegasusGroup: {"balance", "propose", "ddd_diagnose", "detect_hotkey", "flush_log", "server_info", "server_stat"},
}

// groupByTask puts every command of root under a heading. It must be called after they are all added.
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
