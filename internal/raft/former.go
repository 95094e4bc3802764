package raft

import (
	"bytes"
	"crypto/md5"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/internal/raft/snapfile"
)

// Earlier releases used the raft library dragonboat, which kept these files in a raft directory alongside
// Arion's own:
//
//	NODEHOST.ID            the owner of the directory
//	dragonboat.ds, LOCK    dragonboat's settings and lock file
//	<host name>            a link to host, for each name that the machine has had
//	host/<deployment>/snapshot-part-<n>/snapshot-<shard>-<replica>/
//	  DELETED.dragonboat   marks a replica that must not start again
//	  snapshot-<index>/snapshot-<index>.gbsnap
const (
	formerOwnerFile  = "NODEHOST.ID"
	formerMarkerFile = "DELETED.dragonboat"
	formerPartPrefix = "snapshot-part-"
)

// formerOwner reads the directory's owner from dragonboat's NODEHOST.ID. The file contains the second half of
// the target's MD5 sum, followed by the 16 bytes of the target.
func formerOwner(dir string) (Target, error) {
	path := filepath.Join(dir, formerOwnerFile)
	raw, err := fsys.ReadFile(path)
	if err != nil {
		return "", err
	}
	if len(raw) == 8+16 {
		id := raw[8:]
		owner := Target(fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:]))
		if sum := md5.Sum(id); bytes.Equal(raw[:8], sum[8:]) && owner.Valid() {
			return owner, nil
		}
	}
	return "", fmt.Errorf("%s is damaged", path)
}

func formerSnapshotFile(replicaDir string, index uint64) string {
	name := fmt.Sprintf("snapshot-%016X", index)
	return filepath.Join(replicaDir, name, name+snapfile.FormerExt)
}

// formerParts returns dragonboat's snapshot-part directories, which contain the per-replica directories.
func (d deployment) formerParts() (parts []string, err error) {
	entries, err := fsys.ReadDir(string(d))
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), formerPartPrefix) {
			parts = append(parts, d.path(e.Name()))
		}
	}
	return parts, err
}

// formerReplicaDirs returns the legacy directory of every replica that has ever been started. Unlike
// durable.Glob, it fails on an unreadable directory, whose contents would otherwise be lost.
func (d deployment) formerReplicaDirs() (map[proto.ID]string, error) {
	parts, err := d.formerParts()
	if err != nil {
		return nil, err
	}
	dirs := map[proto.ID]string{}
	for _, part := range parts {
		entries, err := fsys.ReadDir(part)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			var id proto.ID
			if n, _ := fmt.Sscanf(e.Name(), "snapshot-%d-%d", &id.ShardID, &id.ReplicaID); n == 2 {
				dirs[id] = filepath.Join(part, e.Name())
			}
		}
	}
	return dirs, nil
}

// carryOverMarkers marks as removed every replica that has a legacy deletion marker.
func (d deployment) carryOverMarkers() error {
	dirs, err := d.formerReplicaDirs()
	if err != nil {
		return err
	}
	var removed []proto.ID
	for id, dir := range dirs {
		entries, err := fsys.ReadDir(dir)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if e.Name() == formerMarkerFile {
				removed = append(removed, id)
			}
		}
	}
	return d.markRemoved(removed...)
}

// removeFormerDirs durably deletes the legacy directories of all replicas.
func (d deployment) removeFormerDirs() error {
	parts, err := d.formerParts()
	if err != nil {
		return err
	}
	for _, part := range parts {
		if err := fsys.RemoveAll(part); err != nil {
			return err
		}
	}
	return durable.SyncDir(string(d))
}

// removeFormerFiles durably deletes the legacy files and links at the top level of a raft directory.
func removeFormerFiles(dir string) error {
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		former := false
		switch strings.TrimSuffix(e.Name(), durable.TmpSuffix) {
		case formerOwnerFile, "dragonboat.ds", "LOCK":
			former = true
		}
		if e.Type()&fs.ModeSymlink != 0 {
			to, _ := fsys.Readlink(path) // an unreadable link is kept
			former = to == hostDir
		}
		if former {
			if err := fsys.Remove(path); err != nil {
				return err
			}
		}
	}
	return durable.SyncDir(dir)
}
