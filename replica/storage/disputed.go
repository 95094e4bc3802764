package storage

import (
	"path/filepath"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
)

// disputedFile marks a replica whose committed log entries conflict with its leader's. This means that the
// other replicas have lost writes that they had acknowledged, and this replica may hold the only copy. It is
// replaced like any failed replica, but does not age in the trash until an operator deletes this file.
const disputedFile = "DISPUTED"

// MarkDisputed records that the log of the replica in dir conflicts with its leader's.
func MarkDisputed(dir string, reason error) error {
	return durable.ReplaceFile(filepath.Join(dir, disputedFile), []byte(reason.Error()+"\n"))
}

func isDisputed(dir string) bool {
	_, err := fsys.Stat(filepath.Join(dir, disputedFile))
	return err == nil
}

// Disputed returns the directories marked by MarkDisputed, including those in the trash.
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
