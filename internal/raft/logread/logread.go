// Package logread reads the raft logs of a stopped node. Nothing is written.
package logread

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/internal/raft/wal"
)

// Entry is one entry of a log.
type Entry struct {
	Shard, Replica uint64
	Index, Term    uint64
	// Kind is "command", "membership" or "empty".
	Kind    string
	Payload []byte // of a command, as proposed
}

// followed makes a walk enter dir even if that is a symbolic link, as it is with replica.log_dir.
func followed(dir string) string { return dir + string(filepath.Separator) }

// stores finds the logs below the raft directory of a node.
func stores(raftDir string) ([]string, error) {
	var found []string
	err := fsys.WalkDir(followed(raftDir), func(path string, d os.DirEntry, err error) error {
		if err == nil && d.IsDir() && wal.Holds(path) {
			found = append(found, path)
			return filepath.SkipDir
		}
		return err
	})
	if err == nil && len(found) == 0 {
		err = fmt.Errorf("%s holds no raft log", raftDir)
	}
	return found, err
}

// Each hands the entries of all logs to f, in order of shard, replica and index,
// for each log of the directory. want limits them to one shard, 0 = all; from is
// the first index. f ends the walk with an error.
func Each(raftDir string, want, from uint64, f func(Entry) error) error {
	dirs, err := stores(raftDir)
	if err != nil {
		return err
	}
	for _, dir := range dirs {
		if err := eachIn(dir, want, from, f); err != nil {
			return err
		}
	}
	return nil
}

func eachIn(dir string, want, from uint64, f func(Entry) error) (err error) {
	s, err := wal.OpenReadOnly(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	for _, id := range s.Replicas() {
		if want != 0 && id.ShardID != want {
			continue
		}
		if err := s.Scan(id.ShardID, id.ReplicaID, from, func(e *proto.Entry) error { return f(describe(id, e)) }); err != nil {
			return err
		}
	}
	return nil
}

func describe(id proto.ID, raw *proto.Entry) Entry {
	e := Entry{Shard: id.ShardID, Replica: id.ReplicaID, Index: raw.Index, Term: raw.Term}
	switch raw.Kind {
	case proto.EntryChange:
		e.Kind = "membership"
	case proto.EntryEmpty:
		e.Kind = "empty"
	case proto.EntryCommand:
		e.Kind, e.Payload = "command", bytes.Clone(raw.Cmd)
	}
	return e
}
