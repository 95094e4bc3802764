package tables

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/cli"
)

// mentionTroubles prints a note, on a terminal only, that names the tables with unhealthy shards. The listing
// itself shows only the configured replica counts, which would hide the problem.
func mentionTroubles(ctx context.Context, c *cli.Run, a *admin.Admin, tables ...admin.Table) {
	if p := c.Session.Printer; !p.People() || p.Screen == nil {
		return
	}
	repairs, _ := a.Repairs(ctx) // the note is optional, so ignore errors
	var names []string
	for _, t := range tables {
		prefix := strconv.Itoa(int(t.ID)) + "."
		if slices.ContainsFunc(repairs, func(r admin.Repair) bool { return strings.HasPrefix(r.Shard, prefix) }) {
			names = append(names, t.Name)
		}
	}
	if len(names) > 0 {
		c.Say("some shards of %s are not healthy; run cluster status for details", strings.Join(names, ", "))
	}
}
