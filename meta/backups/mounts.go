package backups

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/meta/catalog"
)

// If the backup volume is not mounted, its empty mount point looks like a new backup location. When all
// servers run on one machine, they even see the same empty directory. Every meta server therefore records the
// directories that have held backups, and never claims one of them as new. It records the URLs of buckets in the same
// list, so that Coverage still finds the backups of a cancelled plan.

const (
	// usedFile is a file in the meta server's directory. It contains a JSON array of the directories that have
	// held backups, newest last.
	usedFile = "backup-dirs.json"
	// maxUsed is the maximum number of directories in usedFile. The directories of existing plans are always
	// added back.
	maxUsed = 1024
	// startOver is the name of the file that an operator creates to confirm that a backup directory was emptied
	// on purpose.
	startOver = "start-over"
)

// usedDirs caches the contents of usedFile.
type usedDirs struct {
	mu     sync.Mutex
	loaded bool
	dirs   []string
	seen   *catalog.State // the last state whose plans were added
}

// usedDirsIn returns the directories that are known to have contained backups. It first updates that list from
// the backup plans in the given catalog state. A plan can be replaced or cancelled at any time, so every meta
// server calls this method regularly.
func (k *Scheduler) usedDirsIn(state *catalog.State) []string {
	u := &k.usedDirs
	u.mu.Lock()
	defer u.mu.Unlock()
	if !u.loaded {
		u.loaded = true
		if err := u.read(k.o.Dir); err != nil {
			k.o.Log.WithError(err).Warn("cannot read the list of directories that have held backups")
		}
	}
	if state == u.seen {
		return u.dirs
	}
	known := len(u.dirs)
	for _, p := range plansOf(state) {
		if dir := k.locationOf(p); p.Last.Whole != 0 && !slices.Contains(u.dirs, dir) {
			u.dirs = append(u.dirs, dir)
		}
	}
	if u.seen = state; len(u.dirs) > known {
		u.dirs = u.dirs[max(0, len(u.dirs)-maxUsed):]
		if err := u.write(k.o.Dir); err != nil {
			k.o.Log.WithError(err).Warn("cannot save the list of directories that have held backups")
		}
	}
	return u.dirs
}

// locationOf returns the absolute path of the plan's directory, or the URL of its bucket.
func (k *Scheduler) locationOf(p plan.Plan) string { return cmp.Or(k.o.Stores.DirectoryOf(p.To), p.To) }

func (u *usedDirs) read(home string) error {
	if home == "" {
		return nil
	}
	text, err := fsys.ReadFile(filepath.Join(home, usedFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return json.Unmarshal(text, &u.dirs)
}

func (u *usedDirs) write(home string) error {
	if home == "" {
		return nil
	}
	text, err := json.Marshal(u.dirs)
	if err != nil {
		return err
	}
	return durable.ReplaceFile(filepath.Join(home, usedFile), text)
}

var errMarkGone = fmt.Errorf("has held backups before, but its file %q is missing", store.Mark)

// checkUnmarked checks whether a store that has no marker file may be used as a new backup location. It returns
// an error if the store is a directory that has contained backups before, because the directory is then probably
// not mounted. An operator can override the check by creating the file whose name is given by the constant
// startOver.
func (k *Scheduler) checkUnmarked(ctx context.Context, state *catalog.State, at store.Store) error {
	dir := store.Directory(at)
	if !slices.Contains(k.usedDirsIn(state), dir) {
		return nil
	}
	if allowed, err := at.Has(ctx, startOver); allowed || err != nil {
		return err
	}
	return fmt.Errorf("%s %w: mount backup.dir on the meta servers; "+
		"if the backups were deleted on purpose, create the file %s", dir, errMarkGone, filepath.Join(dir, startOver))
}
