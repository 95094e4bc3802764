// Package restore provides the initial data for the replicas of a restored table.
//
// Each initial replica fetches the backup independently, so the data passes through neither raft nor the meta
// servers. In the replica's directory, a restore goes through three stages, and after a restart it continues
// from the stage that it finds:
//  1. restored/ is being filled, by copyFiles or, for an Apache Pegasus backup, by convert.
//  2. shard.RestoreDir holds the complete database. Only archived changes remain to be read.
//  3. The shard has replayed those changes, if any, and made the database its live engine (shard.HasData).
package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/pegasus"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/shard"
)

// restoringDir is the subdirectory into which a backup is downloaded.
const restoringDir = "restored"

// A Restorer performs the restores on one node. It is safe for concurrent use.
type Restorer struct {
	Stores store.Options
	// Engines and OpenForeign are used for restores from Apache Pegasus. OpenForeign opens the Pegasus
	// database, and Engines creates the new database that receives its records.
	Engines     engine.Opener
	OpenForeign func(dir string) (engine.Foreign, error)
	Log         *logrus.Entry

	// searches maps each setting.Source to a func() (txn.Incomplete, error). A search for incomplete
	// transactions reads the archive of the whole table, so the replicas share its result.
	searches sync.Map
}

// A Target is a replica whose initial data comes from a backup.
type Target struct {
	Name  string // the shard's name
	Dir   string // the replica's directory
	Slots key.Slots
	From  setting.Source
	// Progress is called periodically with a status message for operators.
	Progress func(string)
	// AwaitSpace is called before each write, and blocks until the disk has enough space. If it returns an
	// error, the restore stops.
	AwaitSpace func() error
}

// A spaceAwareWriter waits for disk space before each write; see Target.AwaitSpace.
type spaceAwareWriter struct {
	w          io.Writer
	awaitSpace func() error
}

func (p spaceAwareWriter) Write(b []byte) (int, error) {
	if err := p.awaitSpace(); err != nil {
		return 0, err
	}
	return p.w.Write(b)
}

func (t Target) progress(ctx context.Context, done, total int64, of string) {
	jobs.Progress(ctx, done, total)
	t.Progress(fmt.Sprintf("restoring from a backup: %d %% of %s", 100*done/max(total, 1), of))
}

// Fetch downloads the backup into the replica's directory, which is the first stage of a restore.
func (r *Restorer) Fetch(ctx context.Context, to Target) error {
	fetch := r.copyFiles
	if pegasus.Is(to.From.Backup) {
		fetch = r.convert
	}
	if err := fetch(ctx, to); err != nil {
		return fmt.Errorf("restore from %s: %w", to.From, err)
	}
	return whole(filepath.Join(to.Dir, restoringDir), to.Dir)
}

// Replay returns the steps that a replica applies to the downloaded files in the third stage of a restore:
// the commit decisions for transactions and, for a point-in-time restore, the archived changes.
func (r *Restorer) Replay(ctx context.Context, from setting.Source, slots key.Slots, model setting.Model, progress Progress) shard.Replay {
	steps := &shard.ReplaySteps{OwnVersions: from.Whole, Level: from.Level, Expiries: from.Expiries}
	if from.Whole && model != setting.ModelOrdered {
		steps.Committed = func() ([]uint64, bool, error) {
			src, err := r.sourceOf(ctx, from, slots)
			if err != nil || src.table.Cut == nil {
				return nil, false, err
			}
			return src.table.Cut.Committed, true, nil
		}
	}
	if from.UntilMS == 0 {
		return steps
	}
	steps.Changes = func(after feed.Position, to shard.Replayer) error {
		src, err := r.sourceOf(ctx, from, slots)
		if err != nil {
			return err
		}
		left, err := r.incomplete(ctx, from, src, progress)
		if err != nil {
			return err
		}
		reached := progress.between(src.UntilMS, from.UntilMS, "replayed")
		if err := reached(src.UntilMS); err != nil {
			return err
		}
		visit := replaying(to, left, from.Level)
		return src.Changes(ctx, src.store, src.table.Number, after, from.UntilMS, func(version uint64, batch []byte) error {
			return cmp.Or(visit(version, batch), reached(feed.Stamp(batch)))
		})
	}
	return steps
}

// filesAtOnce is the number of files downloaded in parallel, which hides the latency of a remote store. Disk
// writes are still paced by the budget for background work.
const filesAtOnce = 4

// copyFiles downloads the replica's shard of an Arion backup. The temporary directory survives a
// failure, so the next attempt fetches only the missing files.
func (r *Restorer) copyFiles(ctx context.Context, to Target) error {
	from, dir := to.From, to.Dir
	src, err := r.sourceOf(ctx, from, to.Slots)
	if err != nil {
		return err
	}
	log := r.Log.WithField("shard", to.Name).WithField("backup", from.Backup)
	log.WithField("files", len(src.Files)).Info("restoring replica from a backup")
	tmp := filepath.Join(dir, restoringDir)
	if err := durable.MkdirAll(tmp, 0o700); err != nil {
		return err
	}
	total := int64(0)
	for _, f := range src.Files {
		total += f.Size
	}
	var mu sync.Mutex
	done := int64(0)
	err = store.Each(ctx, filesAtOnce, src.Files, func(_ int, f backup.File) error {
		if err := r.fetch(ctx, f, src.store, filepath.Join(tmp, f.Name), to); err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		done += f.Size
		to.progress(ctx, done, total, fmt.Sprintf("%d MB", (total+1<<20-1)>>20))
		return nil
	})
	if err != nil {
		return err
	}
	log.WithField("bytes", total).Info("downloaded the backup's files")
	return nil
}

// whole marks a download as complete by durably renaming tmp to the replica's restore directory.
func whole(tmp, dir string) error {
	if err := durable.SyncDir(tmp); err != nil {
		return err
	}
	if err := fsys.Rename(tmp, shard.RestoreDir(dir)); err != nil {
		return err
	}
	return durable.SyncDir(dir)
}

// A source is the shard of a backup from which a replica is restored.
type source struct {
	*backup.Shard
	table *backup.Table
	store store.Store
}

// sourceOf reads the backup's manifest, and finds the backed-up shard that contains the whole of the given slot
// range. Shards are matched by their slots, because the restored table may number its shards differently from
// the original table.
func (r *Restorer) sourceOf(ctx context.Context, from setting.Source, slots key.Slots) (*source, error) {
	st, err := r.Stores.Open(from.URL)
	if err != nil {
		return nil, err
	}
	m, err := backup.Read(ctx, st, from.Backup)
	if err != nil {
		return nil, err
	}
	t := m.Table(from.Table)
	if t == nil {
		return nil, fmt.Errorf("backup %s has no table %q", from.Backup, from.Table)
	}
	held := t.Holding(slots)
	if held == nil {
		return nil, fmt.Errorf("no shard of table %q had the slots %v", from.Table, slots)
	}
	return &source{held, t, st}, nil
}

// fetch downloads a file unless path already exists with the right size. A file gets its final name only
// after it has been verified and synced, so an existing file does not need to be checked again.
func (r *Restorer) fetch(ctx context.Context, f backup.File, from store.Store, path string, to Target) error {
	if st, err := fsys.Stat(path); err == nil && st.Size() == f.Size {
		return nil
	}
	if f.Name != filepath.Base(f.Name) {
		return fmt.Errorf("%w: file name %q", backup.ErrDamaged, f.Name)
	}
	in, err := f.Open(ctx, from, r.Stores.Key)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := fsys.Create(path + durable.TmpSuffix)
	if err != nil {
		return err
	}
	_, err = io.Copy(spaceAwareWriter{jobs.Writer(ctx, store.Steady(out)), to.AwaitSpace}, in)
	if err = errors.Join(err, out.Sync(), out.Close()); err != nil {
		return err
	}
	return fsys.Rename(out.Name(), path)
}
