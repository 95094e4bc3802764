package backups

import (
	"context"
	"slices"
	"time"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/cli"
)

const (
	// archiveLag is generously more than a working archive is behind its table.
	archiveLag = 15 * time.Second
	// archivePoll is the pause between two looks at the end of an archive.
	archivePoll = 500 * time.Millisecond
)

// awaitArchive waits until the archives reach a moment that has just passed. It gives up silently
// if they cannot or do not, since planning the restore then explains why.
func awaitArchive(ctx context.Context, c *cli.Run, o admin.RestoreOptions) {
	deadline := o.Until.Add(archiveLag)
	if o.Until.After(time.Now().Add(time.Second)) { // a time in whole seconds may have been rounded up
		return
	}
	for said := false; time.Now().Before(deadline) && archiveIsBehind(ctx, c, o); said = true {
		if !said {
			c.Say("waiting until the archive reaches %s", momentText(o.Until))
		}
		select {
		case <-time.After(archivePoll):
		case <-ctx.Done():
			return
		}
	}
}

// archiveIsBehind reports whether the restore is refused, and one to the end of the archives would
// stop short of its moment.
func archiveIsBehind(ctx context.Context, c *cli.Run, o admin.RestoreOptions) (behind bool) {
	err := c.Administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		if _, err := a.PlanRestore(ctx, o); err == nil {
			return nil
		}
		latest := o
		latest.Until, latest.Latest = time.Time{}, true
		p, err := a.PlanRestore(ctx, latest)
		behind = err == nil && slices.ContainsFunc(p.Tables, func(t admin.RestoredTable) bool { return t.Until.Before(o.Until) })
		return err
	})
	return err == nil && behind
}
