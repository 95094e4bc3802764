package logread

import (
	"errors"
	"io/fs"
	"path/filepath"
	"regexp"

	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/raft/snapfile"
)

// snapshotDir matches the directories of finished snapshots, in a converted raft directory and in
// one of an earlier release. Others are left by a crash, and deleted at the next start.
var snapshotDir = regexp.MustCompile(`^(snapshots|snapshot-[0-9A-F]+)$`)

// CheckSnapshots verifies the snapshot files below the raft directory of a node. Those of a meta
// server hold the catalog as it was before the first entry of the log.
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
