package storage

import (
	"path/filepath"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
)

// disputedFile marks a replica whose committed entries contradict its leader's. The others have then forgotten what
// they had acknowledged, and it may be the only copy of those writes. It is replaced like any failed replica, but does
// not age in the trash until an operator has removed the file.
const disputedFile = "DISPUTED"

// MarkDisputed records that the replica in dir contradicts its leader.
func MarkDisputed(dir string, reason error) error {
	return durable.ReplaceFile(filepath.Join(dir, disputedFile), []byte(reason.Error()+"\n"))
}

func isDisputed(dir string) bool {
	_, err := fsys.Stat(filepath.Join(dir, disputedFile))
	return err == nil
}

// Disputed returns the directories that MarkDisputed has marked, also those in the trash.
func (s *Set) Disputed() (dirs []string) {
	for _, d := range s.WorkingDisks() {
		for _, dir := range append(durable.Glob(d.dir, shardsDir+"/*"), trashed(d.dir)...) {
			if isDisputed(dir) {
				dirs = append(dirs, dir)
			}
		}
	}
	return dirs
}
