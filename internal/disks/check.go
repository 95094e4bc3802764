package disks

import (
	"path/filepath"
	"slices"

	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/identity"
)

// Check returns the error with which PlaceLog or Open would refuse the directories of a node, and
// otherwise the listed directories that are new to it. It writes nothing. A known disk that has failed
// is no error, since the node starts without it.
func Check(home, logDir string, listed []string) (added []string, _ error) {
	id, err := identity.Peek(home)
	if err != nil {
		return nil, err
	}
	if _, err := logTarget(home, logDir, len(id.Lives) > 0); err != nil {
		return nil, err
	}
	l, err := Read(home)
	if err != nil {
		return nil, err
	}
	l.node, l.dryRun = id.NodeID, true
	known := l.Disks()
	if err := l.enlist(l.now.Load(), listed); err != nil {
		return nil, err
	}
	for _, d := range l.Disks() {
		if !slices.ContainsFunc(known, func(k Disk) bool { return k.ID == d.ID }) {
			added = append(added, d.Dir)
		}
	}
	return added, nil
}

// sameDir reports whether two paths lead to one directory, or will once that has been created.
func sameDir(a, b string) bool {
	absA, errA := filepath.Abs(a)
	absB, errB := filepath.Abs(b)
	return errA == nil && errB == nil && absA == absB || fsys.SameFile(a, b)
}
