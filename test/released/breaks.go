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
	{step: "use the step `upsert`", old: "update promotion spring", replacement: "upsert promotion spring"},
	{
		step:        "`--set settings.tls.mode=accept`",
		old:         "helm install arion deploy/helm/arion",
		replacement: "helm install arion deploy/helm/arion --set settings.tls.mode=accept",
	},
}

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
