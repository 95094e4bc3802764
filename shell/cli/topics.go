package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// Topic is one page of the help, which lists the commands of some groups.
type Topic struct {
	Name    string   // what follows "help"; no command may have this name
	Summary string   // for the first page
	Groups  []string // by their titles
}

// AllTopics is the name under which the help lists every command.
const AllTopics = "all"

// Topics returns the pages of the help, in the order of the first page.
func Topics() []Topic {
	return []Topic{
		{"records", "get, set, del, incr, their batch forms, transactions", []string{"Records"}},
		{"scans", "list, count and query records; indexes", []string{"Scans"}},
		{"data", "import, export, copy from other stores, follow changes", []string{"Data in bulk"}},
		{"models", "tables of the models bins and ordered", []string{"Tables of the model bins", "Ordered tables"}},
		{"tables", "create and drop tables; their settings, load and shards", []string{"Tables", "Shards"}},
		{"backups", "back up, restore, and duplicate to other clusters", []string{"Backups", "Other clusters"}},
		{"operations", "drain, add and remove nodes; jobs; upgrades", []string{"Cluster"}},
		{"access", "users, roles and tokens", []string{"Access"}},
		{"diagnosis", "doctor, top and remote commands", []string{"Diagnosis"}},
		{"prompt", "saved connections and the settings of the shell", []string{"Session"}},
	}
}

// TopicNames returns the words that may follow "help" besides the names of commands.
func TopicNames() []string {
	names := []string{AllTopics}
	for _, t := range Topics() {
		names = append(names, t.Name)
	}
	return names
}

// TopicList returns the end of the first page: a line for each topic, and for those of a program
// that has further commands.
func TopicList(further ...Topic) string {
	var list strings.Builder
	for _, t := range slices.Concat(Topics(), further, []Topic{{Name: AllTopics, Summary: "every command"}}) {
		_, _ = fmt.Fprintf(&list, "  %-11s %s\n", t.Name, t.Summary)
	}
	return list.String()
}

// groupsOfTopic returns the groups that words ask for, or none if they name no topic.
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

// firstPage is the help at the prompt.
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
