package host

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/pegasus"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/shard"
)

// Each founding replica of a restored table fetches the backup by itself, so the data passes
// through neither raft nor the meta servers. Within the replica's directory it goes through three
// stages, and a restart continues from the one that it finds:
//  1. restored/ is being filled, by copyFiles or, for a backup of Apache Pegasus, by convert.
//  2. shard.RestoreDir holds the complete database. Only archived changes are still to be read.
//  3. The shard has replayed those, if any, and made the database its live engine (shard.HasData).

// restoringDir is the directory of the first stage.
const restoringDir = "restored"

// maxRestoring limits the concurrent restores on a node.
const maxRestoring = 2

// aside runs work that may take hours without holding up other replicas. The caller must hold a
// token of openQueue. aside trades it for one of longQueue, and takes it back before returning.
func (h *Host) aside(work func() error) error {
	<-h.openQueue
	defer func() { h.openQueue <- struct{}{} }()
	select {
	case h.longQueue <- struct{}{}:
	case <-h.ctx.Done():
		return h.ctx.Err()
	}
	defer func() { <-h.longQueue }()
	return work()
}

// restore downloads the initial data of a replica whose table is created from a backup. It does
// nothing if the replica joins an existing group, is formed from another one, or already has data
// or a complete download.
func (h *Host) restore(s *slot) error {
	a := s.assignment
	dir := h.dirOf(a)
	if !a.Restored || a.Join || a.FormedFrom != 0 || shard.HasData(dir) || exists(shard.RestoreDir(dir)) {
		return nil
	}
	h.mu.Lock()
	t := h.tables[a.TableID]
	h.mu.Unlock()
	if t == nil || t.Settings.Source == (setting.Source{}) {
		return errors.New("it is not known yet which backup the table begins with")
	}
	from := t.Settings.Source
	return h.aside(func() error {
		if pegasus.Is(from.Backup) {
			return h.convert(s, from, dir)
		}
		return h.copyFiles(s, from, dir)
	})
}

// copyFiles downloads the replica's shard of an Arion backup. The temporary directory survives a
// failure, so the next attempt fetches only the missing files.
func (h *Host) copyFiles(s *slot, from setting.Source, dir string) error {
	src, err := h.sourceOf(from, slotsOf(s.assignment))
	if err != nil {
		return fmt.Errorf("restore from %s: %w", from, err)
	}
	log := h.log.WithField("shard", s.id.String()).WithField("backup", from.Backup)
	log.WithField("files", len(src.Files)).Info("replica begins with a backup")
	tmp := filepath.Join(dir, restoringDir)
	if err := durable.MkdirAll(tmp, 0o700); err != nil {
		return err
	}
	total := int64(0)
	for _, f := range src.Files {
		total += f.Size
	}
	done := int64(0)
	for _, f := range src.Files {
		if err := h.fetch(f, src.store, filepath.Join(tmp, f.Name)); err != nil {
			return fmt.Errorf("restore from %s: %w", from, err)
		}
		done += f.Size
		s.progress.Store(new(fmt.Sprintf("restores from a backup: %d %% of %d MB", 100*done/max(total, 1), total>>20)))
	}
	log.WithField("bytes", total).Info("files of the backup are here")
	return whole(tmp, dir)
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

// source is the shard of a backup that a replica begins with.
type source struct {
	*backup.Shard
	table *backup.Table
	store store.Store
}

// sourceOf reads the manifest and finds the one shard of the backup that held all of slots. It is
// matched by slots because shard numbers of the new table need not be those of the old one.
func (h *Host) sourceOf(from setting.Source, slots key.Slots) (*source, error) {
	st, err := h.o.Stores.Open(from.URL)
	if err != nil {
		return nil, err
	}
	m, err := backup.Read(h.ctx, st, from.Backup)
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

// replay returns what a replica that begins with a backup applies to its files: the decisions about
// transactions, and for a point-in-time restore the archived changes.
func (h *Host) replay(s *slot) shard.Replay {
	h.mu.Lock()
	t := h.tables[s.assignment.TableID]
	h.mu.Unlock()
	if t == nil || !s.assignment.Restored || t.Settings.Source.UntilMS == 0 && !t.Settings.Source.Whole {
		return nil
	}
	from, slots := t.Settings.Source, slotsOf(s.assignment)
	r := &shard.ReplaySteps{OwnVersions: from.Whole}
	if from.Whole && t.Settings.Model == setting.ModelBins {
		r.Committed = func() ([]uint64, bool, error) {
			src, err := h.sourceOf(from, slots)
			if err != nil || src.table.Cut == nil {
				return nil, false, err
			}
			return src.table.Cut.Committed, true, nil
		}
	}
	if from.UntilMS == 0 {
		return r
	}
	r.Changes = func(after feed.Position, visit func(uint64, []byte) error) error {
		src, err := h.sourceOf(from, slots)
		if err != nil {
			return err
		}
		left, err := h.incomplete(from, src)
		if err != nil {
			return err
		}
		return src.Changes(h.ctx, src.store, src.table.Number, after, from.UntilMS, backup.Without(left, visit))
	}
	return r
}

// slotsOf returns the slots that a replica had when it was created, before any later split.
func slotsOf(a *arion.ReplicaAssignment) key.Slots {
	return key.Slots{From: uint32(a.FirstSlot), To: uint32(a.MadeEnd)}
}

// fetch downloads a file unless path exists with the right size. A file gets its final name only
// after it was verified and synced, so an existing one need not be checked again.
func (h *Host) fetch(f backup.File, from store.Store, path string) error {
	if st, err := fsys.Stat(path); err == nil && st.Size() == f.Size {
		return nil
	}
	if f.Name != filepath.Base(f.Name) {
		return fmt.Errorf("%w: file name %q", backup.ErrDamaged, f.Name)
	}
	r, err := f.Open(h.ctx, from, h.o.Stores.Key)
	if err != nil {
		return err
	}
	defer r.Close()
	out, err := fsys.Create(path + durable.TmpSuffix)
	if err != nil {
		return err
	}
	_, err = io.Copy(store.SteadyFile(out), store.Stoppable(h.ctx, r))
	if err = errors.Join(err, out.Sync(), out.Close()); err != nil {
		return err
	}
	return fsys.Rename(out.Name(), path)
}

// restoring adds the progress of a restore to the report of a replica that is still opening. The
// text travels in the Error field.
func (s *slot) restoring(r *arion.ReplicaReport) {
	if p := s.progress.Load(); p != nil && r.State == arion.ReplicaState_OPENING {
		r.Error = *p
	}
}
