package access

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/cli"
)

// Adding a grant, password, token or network creates the user if necessary, and a grant may name a table that
// does not exist yet. A command with a misspelt name therefore succeeds, so this file points out likely
// typos.

// changeNotes returns notes about a change before it is applied. Checks are skipped if the caller lacks the
// right to read the rules or tables that they need.
func changeNotes(ctx context.Context, a *admin.Admin, change acl.Change) (notes []string) {
	if change.Do == acl.DoDropUser && !acl.ValidExternal(change.User) && change.User != acl.Anonymous {
		return []string{"a certificate or Kerberos principal for " + change.User +
			" remains valid, and will get the rights of any future user with that name"}
	}
	if !slices.Contains([]string{acl.DoGrant, acl.DoPassword, acl.DoAddToken, acl.DoFrom}, change.Do) {
		return nil
	}
	if rules, err := a.Rules(ctx); err == nil {
		notes = newUser(change.User, rules)
		if role, _ := rules.Role(change.Role); change.Part != "" && role.Rights.LostOnPart() != 0 {
			notes = append(notes, fmt.Sprintf(
				"with --part the grant does not include %v, because these rights apply only to whole tables",
				role.Rights.LostOnPart()))
		}
	}
	if change.Tables == "" || strings.HasSuffix(change.Tables, "*") {
		return notes
	}
	tables, _ := a.ListTables(ctx, admin.StatusAvailable)
	names := make([]string, len(tables))
	for i := range tables {
		names[i] = tables[i].Name
	}
	if near := cli.Nearest([]string{change.Tables}, names); len(near) > 0 && !slices.Contains(names, change.Tables) {
		notes = append(notes, fmt.Sprintf(
			"there is no table %s; did you mean %s?", change.Tables, strings.Join(near, ", ")))
	}
	return notes
}

// newUser returns a note if the named user does not exist yet. External names, such as those from an
// OpenID Connect provider, produce a note only if they look like a typo of an existing name.
func newUser(name string, rules *acl.Rules) []string {
	if _, known := rules.Users[name]; known || name == acl.Anonymous {
		return nil
	}
	text := fmt.Sprintf("the user %s is new", name)
	if near := cli.Nearest([]string{name}, slices.Sorted(maps.Keys(rules.Users))); len(near) > 0 {
		return []string{fmt.Sprintf(
			"%s; if you meant %s, undo this with: user drop %s", text, strings.Join(near, " or "), name)}
	}
	if strings.Contains(name, ":") {
		return nil
	}
	return []string{text}
}
