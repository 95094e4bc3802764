package raft

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/internal/raft/wal"
)

// A raft directory:
//
//	settings.json        the format, the owner, whether the host has been open before, and its longest promise
//	peers.json           the address book
//	host/<deployment>/
//	  log/               see package wal
//	  snapshots/         see package snapfile
//	  removed/           an empty file for each replica that must not start here again
const (
	settingsFile = "settings.json"
	hostDir      = "host"
	snapshotsDir = "snapshots"
	removedDir   = "removed"
	// LogDir is the directory of the log, below that of the deployment.
	LogDir = "log"
)

// The formats of a raft directory.
const (
	// formerFormat is that of the releases that used dragonboat. Convert reads it.
	formerFormat = 1
	// partitionsFormat is the format that commit 849759f wrote, which is the oldest in spite of its number.
	partitionsFormat = 2
	settingsFormat   = 3
)

// settings are what we know of a directory.
type settings struct {
	Format int `json:"format"`
	// Started tells that the host has been open once. From then on a missing log is damage.
	Started bool `json:"started"`
	// Owner is the host that the directory belongs to, once it has been started.
	Owner Target `json:"owner,omitempty"`
	// Converting tells that files of the former format are still to be moved or deleted.
	Converting bool `json:"converting,omitempty"`
	// PromiseMS is how long a promise not to vote may last, if that has ever exceeded the default.
	PromiseMS int64 `json:"promise_ms,omitempty"`
}

// readSettings reads settings.json. A missing file is no error, but an unreadable one is: with
// default settings, a lost log would be taken for a first start.
func readSettings(dir string) (s settings, found bool, err error) {
	path := filepath.Join(dir, settingsFile)
	raw, err := fsys.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return settings{}, false, nil
	}
	if err != nil {
		return settings{}, false, err
	}
	if err := json.Unmarshal(raw, &s); err != nil {
		return settings{}, false, fmt.Errorf("%s is damaged: %w", path, err)
	}
	switch {
	case s.Format == partitionsFormat:
		return settings{}, false, fmt.Errorf("%s was written by an earlier release; copy the data to a new cluster "+
			"as described in docs/operating/upgrading.md", path)
	case s.Format > settingsFormat:
		return settings{}, false,
			fmt.Errorf("%s has format %d, but this build supports formats up to %d: start the node with the newer release",
				path, s.Format, settingsFormat)
	case s.Format < 1, s.Format == settingsFormat && s.Started && !s.Owner.Valid():
		return settings{}, false, fmt.Errorf("%s has invalid content: %s", path, raw)
	}
	return s, true, nil
}

func writeSettings(dir string, s settings) error {
	s.Format = settingsFormat
	raw, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return durable.ReplaceFile(filepath.Join(dir, settingsFile), append(raw, '\n'))
}

// deployment is the directory below "host" that holds the data of one cluster's groups.
type deployment string

func (h *Host) deployment() deployment {
	return deployment(filepath.Join(h.o.Dir, hostDir, fmt.Sprintf("%020d", h.o.deploymentID())))
}

// deploymentsIn returns the deployments of a raft directory that hold a log.
func deploymentsIn(dir string) (found []deployment) {
	for _, path := range durable.Glob(dir, hostDir+"/*") {
		if d := deployment(path); wal.Holds(d.path(LogDir)) {
			found = append(found, d)
		}
	}
	return found
}

func (d deployment) path(name string) string { return filepath.Join(string(d), name) }

// fileStem begins the names of a replica's files.
func fileStem(id proto.ID) string { return fmt.Sprintf("%x-%d", id.ShardID, id.ReplicaID) }

// snapshotFile is the path of a replica's snapshot file with this ending.
func (d deployment) snapshotFile(id proto.ID, ending string) string {
	return filepath.Join(d.path(snapshotsDir), fileStem(id)+ending)
}

// indexedFile is snapshotFile for a snapshot that is known by its index.
func (d deployment) indexedFile(id proto.ID, index uint64, ending string) string {
	return d.snapshotFile(id, fmt.Sprintf(".%d%s", index, ending))
}

// removeSnapshots deletes a replica's snapshot files whose ending matches a pattern.
func (d deployment) removeSnapshots(id proto.ID, pattern string) (err error) {
	for _, path := range durable.Glob(d.path(snapshotsDir), fileStem(id)+pattern) {
		err = errors.Join(err, removeIfPresent(path))
	}
	return err
}

func (d deployment) marker(id proto.ID) string {
	return filepath.Join(d.path(removedDir), fileStem(id))
}

// markRemoved durably notes that replicas must not start here again.
func (d deployment) markRemoved(ids ...proto.ID) error {
	for _, id := range ids {
		if err := fsys.WriteFile(d.marker(id), nil, 0o644); err != nil {
			return err
		}
	}
	return durable.SyncDir(d.path(removedDir))
}

// makeDirs durably creates the directories beside the log. They may exist and yet not be durable,
// if a process was killed while it made them.
func (d deployment) makeDirs() error {
	for _, name := range []string{snapshotsDir, removedDir} {
		if err := durable.MkdirAll(d.path(name), 0o755); err != nil {
			return err
		}
	}
	return durable.SyncDir(string(d))
}

func removeIfPresent(path string) error {
	if err := fsys.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// openLog opens the address book and the log, and creates the directory at the first start. It
// writes nothing to a directory that it refuses for its format or its owner.
//
// The directory is marked as started only at the end, so a first start that crashes can be repeated.
func (h *Host) openLog(o wal.Options) (*wal.Store, error) {
	s, found, err := readSettings(h.o.Dir)
	if err != nil {
		return nil, fmt.Errorf("raft directory: %w", err)
	}
	if h.book, err = OpenAddressBook(h.o.Dir); err != nil {
		return nil, err
	}
	if err := h.checkDir(s, found); err != nil {
		return nil, err
	}
	if err := h.prepareDir(s, found); err != nil {
		return nil, fmt.Errorf("raft directory: %w", err)
	}
	o.Dir, o.MustExist = h.deployment().path(LogDir), s.Started
	log, err := wal.Open(o)
	if err != nil {
		return nil, fmt.Errorf("raft log in %s: %w", h.o.Dir, err)
	}
	if !s.Started {
		if err := h.markStarted(); err != nil {
			return nil, errors.Join(err, log.Close())
		}
	}
	return log, nil
}

// checkDir returns an error unless this host may use its directory, whose settings are s.
func (h *Host) checkDir(s settings, found bool) error {
	dir := h.o.Dir
	switch logs := deploymentsIn(dir); {
	case !found && len(logs) > 0:
		return fmt.Errorf("%s holds a raft log but no %s: restore that file, or move the node's directory aside and "+
			"start the node with an empty directory", dir, settingsFile)
	case s.Format == formerFormat:
		return notConverted(dir)
	case !s.Started:
		return nil
	case s.Owner != h.self:
		return fmt.Errorf("raft log in %s belongs to another server, with the raft address %s, but this server is %s: "+
			"start each server with its own directory, and each meta server with its original address", dir,
			h.book.Lookup(s.Owner), h.o.Address)
	case len(logs) > 0 && !wal.Holds(h.deployment().path(LogDir)):
		return fmt.Errorf(
			"raft log in %s belongs to a different cluster than %q: set node.cluster to its previous value", dir, h.o.Cluster)
	}
	return nil
}

// prepareDir creates what is missing of the directory, and finishes an interrupted conversion.
func (h *Host) prepareDir(s settings, found bool) error {
	if !found {
		if err := durable.MkdirAll(h.o.Dir, 0o755); err != nil {
			return err
		}
		if err := writeSettings(h.o.Dir, s); err != nil {
			return err
		}
	}
	// After a crash of the process, the settings just read may not be durable yet.
	if err := durable.SyncDir(h.o.Dir); err != nil {
		return err
	}
	if s.Converting {
		if err := resumeConversion(h.o.Dir, s); err != nil {
			return err
		}
	}
	return h.deployment().makeDirs()
}

// markStarted records the owner and that there is a log. The path to the log is made durable first.
func (h *Host) markStarted() error {
	for _, dir := range []string{string(h.deployment()), filepath.Join(h.o.Dir, hostDir), h.o.Dir} {
		if err := durable.SyncDir(dir); err != nil {
			return err
		}
	}
	return writeSettings(h.o.Dir, settings{Started: true, Owner: h.self})
}

// wasRemoved reports whether removeFiles has been called for a replica, in any life of this host.
func (h *Host) wasRemoved(id proto.ID) bool {
	_, err := fsys.Stat(h.deployment().marker(id))
	return err == nil
}

// removeFiles durably notes that a replica must never start here again, since its votes are about to
// be forgotten, and deletes its snapshot files.
func (h *Host) removeFiles(id proto.ID) error {
	if err := h.deployment().markRemoved(id); err != nil {
		return err
	}
	return h.deployment().removeSnapshots(id, ".*")
}
