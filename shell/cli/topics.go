package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// Topic is a help page that lists the commands of one or more groups.
type Topic struct {
	Name    string   // the word after "help"; must not be the name of a command
	Summary string   // shown on the first help page
	Groups  []string // titles of the groups
}

// AllTopics is the name of the help topic that lists every command.
const AllTopics = "all"

// Topics returns the help topics, in the order in which the first help page lists them.
func Topics() []Topic {
	return []Topic{
		{"records", "get, set, del, incr, their batch forms, transactions", []string{"Records"}},
		{"scans", "list, count and query records; indexes", []string{"Scans"}},
		{"data", "import, export, copy from other stores, follow changes", []string{"Bulk data"}},
		{"models", "tables with the bins or ordered model", []string{"Tables with the bins model", "Ordered tables"}},
		{"tables", "create and drop tables; their settings, load and shards", []string{"Tables", "Shards"}},
		{"backups", "back up, restore, and duplicate to other clusters", []string{"Backups", "Other clusters"}},
		{"operations", "drain, add and remove nodes; jobs; upgrades", []string{"Cluster"}},
		{"access", "users, roles and tokens", []string{"Access"}},
		{"diagnosis", "doctor, top and remote commands", []string{"Diagnosis"}},
		{"prompt", "saved connections and the settings of the shell", []string{"Session"}},
	}
}

// TopicNames returns the names of all help topics, including AllTopics.
func TopicNames() []string {
	names := []string{AllTopics}
	for _, t := range Topics() {
		names = append(names, t.Name)
	}
	return names
}

// TopicList returns the list of topics for the first help page, one per line. A program that has additional
// commands can pass their topics as arguments.
func TopicList(further ...Topic) string {
	var list strings.Builder
	for _, t := range slices.Concat(Topics(), further, []Topic{{Name: AllTopics, Summary: "every command"}}) {
		_, _ = fmt.Fprintf(&list, "  %-11s %s\n", t.Name, t.Summary)
	}
	return list.String()
}

// groupsOfTopic returns the command groups of the topic that words name, or nil if there is no such topic.
func groupsOfTopic(words []string) []Group {
	name := strings.ToLower(strings.Join(words, " "))
	if name == AllTopics {
		return Groups()
	}
	for _, t := range Topics() {
		if t.Name == name {
			return slices.DeleteFunc(slices.Clone(Groups()), func(g Group) bool { return !slices.Contains(t.Groups, g.Title) })
		}
	}
	return nil
}

// InheritedTitle is the last heading of "help all".
const InheritedTitle = "Pegasus shell commands (their aliases, such as ls and create, also work)"

// Inherited lists the commands that exist for users of the Pegasus shell.
var Inherited = []string{
	"multi_get_sortkeys", "hash_scan", "full_scan", "enable_atomic_idempotent", "disable_atomic_idempotent",
	"balance", "propose", "ddd_diagnose", "detect_hotkey", "flush_log", "server_info", "server_stat",
}

// withInheritedLast moves the Inherited commands into a group of their own, after all other groups.
func withInheritedLast(groups []Group) (moved []Group) {
	last := Group{Title: InheritedTitle}
	for _, g := range groups {
		rest := Group{Title: g.Title}
		for _, v := range g.Verbs {
			if slices.Contains(Inherited, v.Name()) {
				last.Verbs = append(last.Verbs, v)
			} else {
				rest.Verbs = append(rest.Verbs, v)
			}
		}
		moved = append(moved, rest)
	}
	return append(moved, last)
}

// firstPage prints the page that help shows without arguments.
func firstPage(out io.Writer) {
	_, _ = fmt.Fprint(out, `  table list             show the tables
  use temp               choose one
  set user1 name Ada     write a record: hash key, sort key, value
  get user1 name         read it
  enable                 allow commands that change the cluster
  exit

help TOPIC lists commands, and help COMMAND explains one:
`+TopicList())
}
