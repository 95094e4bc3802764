package shard

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/kv/key"
)

// DirOf is where a replica lives under the directory of them all. The number of its
// group is in the name: the rest may be the same in a table of a lost catalog.
func DirOf(parent string, table, shard int32, replica, group int64) string {
	return filepath.Join(parent, fmt.Sprintf("%d.%d.%d-%x", table, shard, replica, group))
}

// The directory of a replica:
//
//	replica.json   which replica this is, and that raft has run it, by us
//	CURRENT        name of the live engine directory
//	db-000001/     the first engine
//	db-000002.tmp/ a snapshot being received
//	db-at-5000/    a complete snapshot of log index 5000, and once it is installed the engine
//	pin-000001/    a checkpoint being streamed to another replica
//	load-…/        staged files of a bulk load, see Staging
//	DAMAGED        why the replica must not be opened any more
//	DISPUTED       that it has committed entries which its leader lacks, see storage.MarkDisputed
//	PURGED         slot from which on records left by splits are gone
//	base-8000-1/   a checkpoint for the shard that a split at slot 8000 (hex) makes, of
//	               attempt 1, until that shard's replica takes it away
//
// Everything that is neither named by CURRENT, nor a base, nor staged, nor one of the two
// files is left over from a crash and swept when the replica opens. Complete snapshots stay until
// raft has said whether it needs one; see snapshot.go.
const (
	identityFile   = "replica.json"
	identityFormat = 1
	currentFile    = "CURRENT"
	damagedFile    = "DAMAGED"
	dbPrefix       = "db-"
	snapshotPrefix = dbPrefix + "at-"
	pinPrefix      = "pin-"
	tmpSuffix      = durable.TmpSuffix
)

// identity is the content of replica.json.
type identity struct {
	Format      int    `json:"format"`
	TableID     int32  `json:"table_id"`
	TableNumber int64  `json:"table_number"`
	Shard       int32  `json:"shard"`
	Group       int64  `json:"group"`
	ReplicaID   uint64 `json:"replica_id"`
	// Slots are those that the shard was made with.
	Slots key.Slots `json:"slots"`
	// Join tells that the replica was added to a running group. raft must be
	// told the same at every start.
	Join bool `json:"join"`
	// Rooted tells that the shard was made by a split: its log does not hold
	// all of its data, so an empty replica must begin with a snapshot.
	Rooted bool `json:"rooted,omitempty"`
	// Started tells that raft has run the replica: from then on its log exists.
	// The applied index cannot tell, it is 0 until the engine flushes.
	Started bool `json:"started,omitempty"`
}

// dataDir manages the directory of an open replica. Its live engine changes only before raft starts
// the replica, and in calls that raft serialises.
type dataDir struct {
	dir  string
	id   identity
	live string // content of CURRENT, "" before the first engine

	mu   sync.Mutex // backups take checkpoints concurrently with raft's calls
	next int        // number of the next db- or pin- directory
}

// openDataDir prepares dir for the replica. A directory of another replica is
// refused.
func openDataDir(dir string, want identity) (*dataDir, error) {
	if err := errors.Join(durable.MkdirAll(filepath.Dir(dir), 0o755), fsys.MkdirAll(dir, 0o755)); err != nil {
		return nil, err
	}
	p := &dataDir{dir: dir}
	var err error
	// A process that was killed may have left names that are visible and not yet durable. Nothing may be
	// deleted or acknowledged on the strength of them, so dir and its parent are synced in any case. But
	// only once: after a split, requests wait for this.
	if p.id, err = readIdentity(dir); errors.Is(err, fs.ErrNotExist) {
		want.Format = identityFormat
		p.id, err = want, p.writeIdentity(want)
	} else if err == nil {
		err = durable.SyncDir(dir)
	}
	if err != nil {
		return nil, err
	}
	if p.id.TableID != want.TableID || p.id.Shard != want.Shard || p.id.ReplicaID != want.ReplicaID || p.id.Group != want.Group {
		return nil, fmt.Errorf("%s belongs to replica %d of %d.%d, group %x", dir, p.id.ReplicaID, p.id.TableID, p.id.Shard, p.id.Group)
	}
	if p.live, err = readCurrent(dir); err != nil {
		return nil, err
	}
	if err := durable.SyncDir(filepath.Dir(dir)); err != nil {
		return nil, err
	}
	return p, p.sweep()
}

func readIdentity(dir string) (identity, error) {
	raw, err := fsys.ReadFile(filepath.Join(dir, identityFile))
	if err != nil {
		return identity{}, err
	}
	var id identity
	if err := json.Unmarshal(raw, &id); err != nil {
		return identity{}, fmt.Errorf("%s is damaged: %w", identityFile, err)
	}
	switch {
	case id.Format > identityFormat:
		return identity{},
			fmt.Errorf("%s has format %d, but this build supports formats up to %d: start the node with the newer release",
				filepath.Join(dir, identityFile), id.Format, identityFormat)
	case id.Format < 1:
		return identity{},
			fmt.Errorf("%s has invalid format %d (the minimum is 1)", filepath.Join(dir, identityFile), id.Format)
	}
	return id, nil
}

// markStarted records that raft has run the replica.
func (p *dataDir) markStarted() error {
	if p.id.Started {
		return nil
	}
	p.id.Started = true
	return p.writeIdentity(p.id)
}

// writeIdentity also syncs the directory.
func (p *dataDir) writeIdentity(id identity) error {
	raw, err := json.Marshal(id)
	if err != nil {
		return err
	}
	return durable.ReplaceFile(p.path(identityFile), append(raw, '\n'))
}

func (p *dataDir) path(name string) string { return filepath.Join(p.dir, name) }

// sweep removes what a crash left behind and finds the next free number.
func (p *dataDir) sweep() error {
	entries, err := fsys.ReadDir(p.dir)
	if err != nil {
		return err
	}
	p.next = 1
	if p.id.Rooted && !p.id.Join {
		p.next = 2 // the first is adoptedDir
	}
	unsure := p.lostTrack(entries)
	for _, e := range entries {
		name := e.Name()
		p.next = max(p.next, numberOf(name)+1)
		switch {
		case unsure, name == p.live, isSnapshot(name):
			continue
		case p.live == "" && p.id.Rooted && name == adoptedDir:
			continue // a base that was moved here, see adopt
		case strings.HasPrefix(name, dbPrefix), strings.HasPrefix(name, pinPrefix), strings.HasSuffix(name, tmpSuffix):
			if err := fsys.RemoveAll(p.path(name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// lostTrack reports whether CURRENT has gone, or names a directory that is not there. No crash does
// that. What looks like a leftover may then be the only copy of the data, and is kept for an operator.
func (p *dataDir) lostTrack(entries []os.DirEntry) bool {
	if p.live == "" {
		return p.id.Started
	}
	return !slices.ContainsFunc(entries, func(e os.DirEntry) bool { return e.Name() == p.live })
}

// readCurrent returns the name of the live engine in dir, or "" if there is none yet.
func readCurrent(dir string) (string, error) {
	raw, err := fsys.ReadFile(filepath.Join(dir, currentFile))
	live := strings.TrimSpace(string(raw))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", nil
	case err != nil:
		return "", err
	case !strings.HasPrefix(live, dbPrefix) || strings.ContainsRune(live, filepath.Separator):
		return "", fmt.Errorf("%s in %s is damaged: %q", currentFile, dir, raw)
	}
	return live, nil
}

// numberOf returns the number of a db- or pin- directory, 0 for other names.
func numberOf(name string) int {
	for _, prefix := range []string{dbPrefix, pinPrefix} {
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			n, err := strconv.Atoi(strings.TrimSuffix(rest, tmpSuffix))
			if err == nil && n > 0 {
				return n
			}
		}
	}
	return 0
}

func snapshotName(index uint64) string { return snapshotPrefix + strconv.FormatUint(index, 10) }

func isSnapshot(name string) bool { return strings.HasPrefix(name, snapshotPrefix) }

// fresh returns an unused name. It creates nothing.
func (p *dataDir) fresh(prefix string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	name := fmt.Sprintf("%s%06d", prefix, p.next)
	p.next++
	return name
}

// setLive makes the engine directory name the live one. After a crash either
// the old or the new one is live.
func (p *dataDir) setLive(name string) error {
	if err := durable.ReplaceFile(p.path(currentFile), []byte(name+"\n")); err != nil {
		return fmt.Errorf("switch %s to %s: %w", p.dir, name, err)
	}
	p.live = name
	return nil
}

// complete durably renames a directory that was written under name with tmpSuffix. Until then a
// crash leaves something that sweep removes.
func (p *dataDir) complete(name string) error {
	if err := fsys.Rename(p.path(name+tmpSuffix), p.path(name)); err != nil {
		return err
	}
	return durable.SyncDir(p.dir)
}
