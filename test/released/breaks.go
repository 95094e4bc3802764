package released

import (
	"slices"
	"strings"
)

// A breakingChange is an exception to the promise that the last release's manual keeps working.
type breakingChange struct {
	// step is a passage of the upgrade step in the newest section of the changelog.
	step string
	// old is the affected text in a command or an example, and replacement is what the step says to write instead.
	old, replacement string
	// members are the JSON members that the commands containing old no longer print.
	members []string
}

// breakingChanges is emptied after each release.
var breakingChanges = []breakingChange{
	{
		old: "table stat", step: "Read the totals from `table stat` without a table",
		members: []string{
			"rows[].partition", "rows[].partitions",
			"rows[].table", "rows[].shards", "rows[].led", "rows[].all_replicas_bytes", "rows[].hottest",
		},
	},
	{old: "file:/etc/shells", replacement: "- < /etc/shells", step: "Use `- < PATH`"},
	{old: "envs del owner default_ttl", replacement: "envs del default_ttl --table cases", step: envsDelStep},
	{old: "envs del old_note default_ttl", replacement: "envs del default_ttl --table cases", step: envsDelStep},
	{
		old:         "arion grant wrapper reader && arion revoke wrapper reader --table wrapped",
		replacement: "arion grant wrapper reader && arion revoke wrapper reader",
		step:        "Omit `--table` to revoke a grant on all tables",
	},
}

const envsDelStep = "Put `--table TABLE` after `envs del`"

// upgraded returns a command or a page after the upgrade steps.
func upgraded(text string) string {
	for _, b := range breakingChanges {
		if b.replacement != "" {
			text = strings.ReplaceAll(text, b.old, b.replacement)
		}
	}
	return text
}

// isRemoved reports whether an upgrade step says that a command no longer prints a JSON member.
func isRemoved(command, member string) bool {
	return slices.ContainsFunc(breakingChanges, func(b breakingChange) bool {
		return strings.Contains(command, b.old) && slices.Contains(b.members, member)
	})
}
