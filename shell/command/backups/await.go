package backups

import (
	"context"
	"slices"
	"time"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/cli"
)

const (
	// archiveLag is a generous upper bound on how far a healthy change archive lags behind its table.
	archiveLag = 15 * time.Second
	// archivePoll is the interval at which awaitArchive checks how far the archives have advanced.
	archivePoll = 500 * time.Millisecond
)

// awaitArchive waits for the change archives to reach o.Until, which may be only seconds in the past. It
// returns silently if they do not catch up, because planning the restore then reports the reason.
func awaitArchive(ctx context.Context, c *cli.Run, o admin.RestoreOptions) {
	deadline := o.Until.Add(archiveLag)
	if o.Until.After(time.Now().Add(time.Second)) { // allow one second, because the time may have been rounded up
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

// archiveIsBehind reports whether the restore cannot be planned and at least one table's change archive ends
// before o.Until.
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
