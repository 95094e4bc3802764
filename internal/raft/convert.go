package raft

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/internal/raft/snapfile"
	"github.com/arionkv/arion/internal/raft/wal"
)

// A directory in the legacy format is converted in place, without rewriting its log:
//
//  1. All data that is still needed is read and verified. A failure in this step changes nothing.
//  2. settings.json is rewritten in the current format, with Converting set. This is the point of no return:
//     from here on, earlier releases refuse to open the directory.
//  3. Non-empty snapshot files and the markers of removed replicas are moved to their new locations, the
//     other legacy files are deleted, and Converting is cleared. This step is repeated after a crash. The log
//     is not opened for writing until the step is complete.
//
// installFormer reads a moved snapshot file when its replica next starts.

// ErrNotConverted means that a raft directory has the format of an earlier release.
var ErrNotConverted = errors.New("its raft log has the format of an earlier release and must be converted")

func notConverted(dir string) error {
	return fmt.Errorf("%s: %w. Nothing was changed. Servers of the two releases cannot work together, and the "+
		"earlier release cannot open a converted directory. To upgrade: (1) stop every server of the cluster, (2) copy "+
		"each server's directories if you want to be able to roll back, (3) start every server of this release once "+
		"with --convert. To postpone the upgrade, start the earlier release again. See docs/operating/upgrading.md",
		dir, ErrNotConverted)
}

// NeedsConversion reports whether a raft directory has the format of an earlier release. It modifies nothing.
// It returns false for a missing or damaged directory; that problem is reported when the directory is opened.
func NeedsConversion(dir string) bool {
	s, _, err := readSettings(dir)
	return err == nil && s.Format == formerFormat
}

// CheckConverted returns an error if dir needs conversion. The error wraps ErrNotConverted and lists the
// upgrade steps.
func CheckConverted(dir string) error {
	if NeedsConversion(dir) {
		return notConverted(dir)
	}
	return nil
}

// Convert converts raft directories of an earlier release to the current format, and skips all other
// directories. It verifies all directories before it changes any. They must not be in use. Convert is
// crash-safe: each directory is either unchanged, or its conversion is completed by the next Open.
func Convert(dirs ...string) error {
	type verified struct {
		dir      string
		settings settings
		files    []formerFile
	}
	var todo []verified
	for _, dir := range dirs {
		s, _, err := readSettings(dir)
		if err != nil {
			return err
		}
		if s.Format != formerFormat {
			continue
		}
		s, files, err := verifyFormer(dir, s)
		if err != nil {
			return fmt.Errorf("%s cannot be converted, and is unchanged: %w", dir, err)
		}
		s.Converting = true
		todo = append(todo, verified{dir, s, files})
	}
	for _, v := range todo {
		if err := writeSettings(v.dir, v.settings); err != nil {
			return fmt.Errorf("convert %s: %w", v.dir, err)
		}
		if err := finishConversion(v.dir, v.settings, v.files); err != nil {
			return err
		}
	}
	return nil
}

// verifyFormer reads and verifies everything that the conversion depends on. It returns s with Owner filled
// in, and the snapshot files to keep.
func verifyFormer(dir string, s settings) (_ settings, files []formerFile, err error) {
	if !s.Started { // the first startup never completed, so there are no replicas
		return s, nil, nil
	}
	if s.Owner, err = formerOwner(dir); err != nil {
		return s, nil, err
	}
	if files, err = neededFormerFiles(dir, s); err != nil {
		return s, nil, err
	}
	for _, f := range files {
		if err := snapfile.CheckFormer(f.from); err != nil {
			return s, nil, err
		}
	}
	return s, files, nil
}

// resumeConversion finishes a conversion that was interrupted after its point of no return.
func resumeConversion(dir string, s settings) error {
	files, err := neededFormerFiles(dir, s)
	if err != nil {
		return err
	}
	return finishConversion(dir, s, files)
}

// formerFile holds the old and the new path of a non-empty legacy snapshot file.
type formerFile struct{ from, to string }

// neededFormerFiles returns the legacy files that contain the data of the log's snapshots and have not been
// moved yet.
func neededFormerFiles(dir string, s settings) (files []formerFile, err error) {
	if !s.Started {
		return nil, nil
	}
	deployments := deploymentsIn(dir)
	if len(deployments) == 0 {
		return nil,
			&wal.DamageError{Dir: dir, File: hostDir, Offset: -1, Found: "the log is missing, although it existed before"}
	}
	// Only meta servers are identified by address rather than node id. The catalog is stored only in its
	// snapshot file, whereas a shard's data is in its engine unless the snapshot file is non-empty.
	_, hasShards := s.Owner.NodeID()
	for _, d := range deployments {
		indexes, err := d.snapshotIndexes()
		if err != nil {
			return nil, err
		}
		replicaDirs, err := d.formerReplicaDirs()
		if err != nil {
			return nil, err
		}
		for id, index := range indexes {
			f := formerFile{to: d.indexedFile(id, index, snapfile.FormerExt)}
			size := int64(0)
			if replicaDir, found := replicaDirs[id]; found {
				f.from = formerSnapshotFile(replicaDir, index)
				if size, err = sizeOf(f.from); err != nil {
					return nil, err
				}
			}
			switch {
			case size > snapfile.EmptyFormerSize:
				files = append(files, f)
			case !hasShards && !s.Converting:
				return nil, fmt.Errorf("the snapshot of the catalog at index %d is missing from %s, or is truncated", index, d)
			}
		}
	}
	return files, nil
}

// snapshotIndexes returns the index of the snapshot of each replica that has one.
func (d deployment) snapshotIndexes() (map[proto.ID]uint64, error) {
	log, err := wal.OpenReadOnly(d.path(LogDir))
	if err != nil {
		return nil, err
	}
	indexes := map[proto.ID]uint64{}
	for _, id := range log.Replicas() {
		if stored, _ := log.Describe(id.ShardID, id.ReplicaID); stored.Snapshot.Index > 0 {
			indexes[id] = stored.Snapshot.Index
		}
	}
	return indexes, log.Close()
}

// sizeOf returns the size of a file, or 0 if it does not exist.
func sizeOf(path string) (int64, error) {
	info, err := fsys.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// finishConversion performs the third step of converting a raft directory: it moves the snapshot files that are
// still needed to their new locations, and deletes the remaining legacy files. Nothing is deleted until the
// moves are durable.
func finishConversion(dir string, s settings, files []formerFile) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("the conversion of %s is not finished, and will resume at the next start: %w", dir, err)
		}
	}()
	deployments := deploymentsIn(dir)
	for _, d := range deployments {
		if err := errors.Join(d.makeDirs(), d.carryOverMarkers()); err != nil {
			return err
		}
	}
	for _, f := range files {
		if err := errors.Join(fsys.Rename(f.from, f.to), durable.SyncDir(filepath.Dir(f.from))); err != nil {
			return err
		}
	}
	for _, d := range deployments {
		if err := durable.SyncDir(d.path(snapshotsDir)); err != nil {
			return err
		}
		if err := d.removeFormerDirs(); err != nil {
			return err
		}
	}
	if err := removeFormerFiles(dir); err != nil {
		return err
	}
	s.Converting = false
	return writeSettings(dir, s)
}

// installFormer runs when a replica starts, and handles a snapshot file that an earlier release wrote for
// snapshot s. If the file exists and state machine m does not have its data yet, installFormer loads the data
// into the state machine. It then deletes the file.
func (h *Host) installFormer(id proto.ID, s proto.Snapshot, m Machine) error {
	path := h.deployment().indexedFile(id, s.Index, snapfile.FormerExt)
	if size, err := sizeOf(path); size == 0 {
		return err
	}
	if m.Applied() < s.DataIndex {
		if err := snapfile.ReadFormer(path, func(r io.Reader) error { return m.Receive(s.Index, r) }); err != nil {
			return err
		}
		if err := m.Install(s.Index); err != nil {
			return err
		}
	} else if err := m.Sync(); err != nil { // after a process crash, m's state may not be durable yet
		return err
	}
	return errors.Join(fsys.Remove(path), durable.SyncDir(filepath.Dir(path)))
}
