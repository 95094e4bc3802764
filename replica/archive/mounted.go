package archive

import (
	"context"
	"strings"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/wait"
)

// mounted reports whether at is the location that the cluster shares. If a mount is missing, the same
// path leads to this machine's own disk, which would take the changes where no restore finds them.
//
// The shared directory is recognised by the mark that its first backup has left. Before that backup
// no change could be restored, so nothing is lost by waiting for it.
func (t Target) mounted(ctx context.Context, at store.Store) (bool, error) {
	if !strings.HasPrefix(t.URL, "file:") {
		return true, nil
	}
	owner, err := backup.Owner(ctx, at)
	return owner != "", err
}

// awaitMount returns when the location is mounted, or cannot be read, or ctx has ended. The shard
// keeps its changes meanwhile, for as long as changes.keep says.
func (r *Runner) awaitMount(ctx context.Context, t Target, at store.Store) error {
	for first := true; ; first = false {
		if ok, err := t.mounted(ctx, at); ok || err != nil {
			return err
		}
		if first {
			r.log.WithField("table_number", t.Table).WithField("shard", t.Shard).WithField("location", t.URL).
				Warn("changes are not archived until the location has a backup; if it has one, backup.dir is not mounted on this machine")
		}
		if !wait.Sleep(ctx, soon) {
			return ctx.Err()
		}
	}
}
