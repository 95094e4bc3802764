package shard

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/kv/key"
)

// Inspection is what the directory of a replica says about it.
type Inspection struct {
	TableID, Shard     int32
	ReplicaID          uint64
	TableNumber, Group int64
	Slots              key.Slots // that the shard was made with
	Dir                string    // of the replica
	Engine             string    // directory of the live engine; empty before the first
}

// Inspect reads the directory of a replica that is not running. It changes
// nothing.
func Inspect(dir string) (Inspection, error) {
	id, err := readIdentity(dir)
	if err != nil {
		return Inspection{}, err
	}
	i := Inspection{TableID: id.TableID, Shard: id.Shard, ReplicaID: id.ReplicaID, TableNumber: id.TableNumber, Group: id.Group, Slots: id.Slots, Dir: dir}
	live, err := readCurrent(dir)
	if live != "" {
		i.Engine = filepath.Join(dir, live)
	}
	return i, err
}

// LoggedCommand gives the command inside a log entry of a shard. It aliases b.
func LoggedCommand(b []byte) ([]byte, error) {
	_, command, err := openEnvelope(b)
	return command, err
}

// HasData reports whether a replica's directory has a live database. If that cannot be determined
// it returns true, so that callers do not create one in its place.
func HasData(dir string) bool {
	_, err := fsys.Stat(filepath.Join(dir, currentFile))
	return !errors.Is(err, os.ErrNotExist)
}

// Temporary reports whether a name in the directory of a replica is one that the next start deletes
// anyway.
func Temporary(name string) bool {
	return filepath.Dir(name) == "." && (strings.HasPrefix(name, pinPrefix) || strings.HasSuffix(name, tmpSuffix))
}
