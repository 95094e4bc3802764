package disks

import (
	"path/filepath"
	"slices"

	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/identity"
)

// Check validates a node's directories without writing anything. It fails with the same error as PlaceLog or
// Open would. On success, it returns the listed directories that Open would add as new disks. A known disk that
// has failed is not an error, because the node can start without it.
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
	if err := l.addListed(l.now.Load(), listed); err != nil {
		return nil, err
	}
	for _, d := range l.Disks() {
		if !slices.ContainsFunc(known, func(k Disk) bool { return k.ID == d.ID }) {
			added = append(added, d.Dir)
		}
	}
	return added, nil
}

// sameDir reports whether two paths refer to the same directory. The directory does not have to exist yet.
func sameDir(a, b string) bool {
	absA, errA := filepath.Abs(a)
	absB, errB := filepath.Abs(b)
	return errA == nil && errB == nil && absA == absB || fsys.SameFile(a, b)
}
