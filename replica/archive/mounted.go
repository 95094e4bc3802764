package archive

import (
	"context"
	"errors"
	"fmt"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/wait"
)

// awaitMount returns when the location is mounted, or cannot be read, or ctx has ended. The shard
// keeps its changes meanwhile, for as long as changes.keep says.
//
// A directory counts as mounted from its first backup on. Before that backup no change could be
// restored, so nothing is lost by waiting for it.
func (r *Runner) awaitMount(ctx context.Context, t Target, at store.Store) error {
	for first := true; ; first = false {
		if err := store.CheckMount(ctx, at); !errors.Is(err, store.ErrNotMounted) {
			return err
		}
		t.Task.Report(fmt.Errorf("%s: %w", t.URL, store.ErrNotMounted))
		if first {
			r.log.WithField("table_number", t.Table).WithField("shard", t.Shard).WithField("location", t.URL).
				Warn("changes are not archived until the location has a backup; if it has one, backup.dir is not mounted on this machine")
		}
		if !wait.Sleep(ctx, soon) {
			return ctx.Err()
		}
	}
}
