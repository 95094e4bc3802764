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

// A grant, a password, a token or a network creates its user, and a grant may name a table that is
// yet to be made. A typing error therefore succeeds, and only a warning can point it out.

// doubts returns the warnings about a change that is about to be made. What the caller may not see
// gives none.
func doubts(ctx context.Context, a *admin.Admin, change acl.Change) (warnings []string) {
	if change.Do == acl.DoDropUser && !acl.ValidExternal(change.User) && change.User != acl.Anonymous {
		return []string{"a certificate or Kerberos principal for " + change.User +
			" remains valid, and will get the rights of any future user with that name"}
	}
	if !slices.Contains([]string{acl.DoGrant, acl.DoPassword, acl.DoAddToken, acl.DoFrom}, change.Do) {
		return nil
	}
	if rules, err := a.Rules(ctx); err == nil {
		warnings = newUser(change.User, rules)
		if role, _ := rules.Role(change.Role); change.Part != "" && role.Rights.LostOnPart() != 0 {
			warnings = append(warnings, fmt.Sprintf(
				"with --part the grant does not include %v, because these rights apply only to whole tables",
				role.Rights.LostOnPart()))
		}
	}
	if change.Tables == "" || strings.HasSuffix(change.Tables, "*") {
		return warnings
	}
	tables, _ := a.ListTables(ctx, admin.StatusAvailable)
	names := make([]string, len(tables))
	for i := range tables {
		names[i] = tables[i].Name
	}
	if near := cli.Nearest([]string{change.Tables}, names); len(near) > 0 && !slices.Contains(names, change.Tables) {
		warnings = append(warnings, fmt.Sprintf("there is no table %s; did you mean %s?", change.Tables, strings.Join(near, ", ")))
	}
	return warnings
}

// newUser warns if there is no such user yet. Names that are not Arion's to make, such as those of a
// provider, get a warning only if they look like a slip.
func newUser(name string, rules *acl.Rules) []string {
	if _, known := rules.Users[name]; known || name == acl.Anonymous {
		return nil
	}
	text := fmt.Sprintf("the user %s is new", name)
	if near := cli.Nearest([]string{name}, slices.Sorted(maps.Keys(rules.Users))); len(near) > 0 {
		return []string{fmt.Sprintf("%s; if you meant %s, undo this with: user drop %s", text, strings.Join(near, " or "), name)}
	}
	if strings.Contains(name, ":") {
		return nil
	}
	return []string{text}
}
