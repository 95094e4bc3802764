package archive

import (
	"context"
	"fmt"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/wait"
)

// awaitMount blocks until the backup location is mounted. It returns an error if the check for the mount fails,
// or if ctx is done. During the wait, the shard retains its changes for as long as the changes.keep setting
// allows.
//
// A location counts as mounted once a backup has claimed it. Changes cannot be restored without a backup to start
// from, so waiting for the first backup loses nothing. That applies to a bucket too: until it is claimed, nothing shows
// whether this server has the right key.
func (r *Runner) awaitMount(ctx context.Context, t Target, at store.Store) error {
	for first := true; ; first = false {
		if claimed, err := at.Has(ctx, store.Mark); claimed || err != nil {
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
