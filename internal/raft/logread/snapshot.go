package logread

import (
	"errors"
	"io/fs"
	"path/filepath"
	"regexp"

	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/raft/snapfile"
)

// snapshotDir matches the directories of completed snapshots, in both the current and the legacy layout.
// Other directories are left over from a crash, and are deleted at the next start.
var snapshotDir = regexp.MustCompile(`^(snapshots|snapshot-[0-9A-F]+)$`)

// CheckSnapshots verifies the snapshot files in a node's raft directory. On a meta server, these files hold
// the state of the catalog before the first log entry.
func CheckSnapshots(raftDir string) error {
	var damaged []error
	err := fsys.WalkDir(followed(raftDir), func(path string, _ fs.DirEntry, err error) error {
		if err == nil && snapshotDir.MatchString(filepath.Base(filepath.Dir(path))) {
			damaged = append(damaged, checkSnapshot(path))
		}
		return err
	})
	return errors.Join(append(damaged, err)...)
}

func checkSnapshot(path string) (err error) {
	switch filepath.Ext(path) {
	case snapfile.FormerExt:
		err = snapfile.CheckFormer(path)
	case snapfile.StateExt, snapfile.StagedExt:
		_, _, err = snapfile.ReadState(path)
	}
	return err
}
