package archive

import (
	"context"
	"errors"
	"fmt"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/wait"
)

// awaitMount blocks until the backup location is mounted, checking it fails, or ctx is done. In the meantime
// the shard retains its changes for up to changes.keep.
//
// A directory counts as mounted once it contains a backup. Changes cannot be restored without a backup to
// start from, so waiting for the first backup loses nothing.
func (r *Runner) awaitMount(ctx context.Context, t Target, at store.Store) error {
	for first := true; ; first = false {
		if err := store.CheckMount(ctx, at); !errors.Is(err, store.ErrNotMounted) {
			return err
		}
		t.Task.Report(fmt.Errorf("%s: %w", t.URL, store.ErrNotMounted))
		if first {
			r.log.WithField("table_number", t.Table).WithField("shard", t.Shard).WithField("location", t.URL).
				Warn("changes are not archived until the location contains a backup; if it already contains one, backup.dir " +
					"is not mounted on this machine")
		}
		if !wait.Sleep(ctx, soon) {
			return ctx.Err()
		}
	}
}
