package storage

import (
	"path/filepath"
	"sync"
	"time"

	"github.com/arionkv/arion/internal/env/fsys"
)

// trashSizes caches the size of each entry in the trash, so that a scrape of the metrics does not have to visit
// every file of every trashed replica.
type trashSizes struct {
	mu     sync.Mutex
	byPath map[string]trashSize // only the entries that the last call of TrashBytes found
}

type trashSize struct {
	// modified is the modification time of the entry. A trashed replica changes only by being deleted, and the first
	// step of that, the removal of its database, changes this time.
	modified time.Time
	bytes    int64
}

// TrashBytes returns the total size of the files in the trash.
func (s *Set) TrashBytes() (bytes int64) {
	s.trashSizes.mu.Lock()
	defer s.trashSizes.mu.Unlock()
	found := map[string]trashSize{}
	for _, d := range s.WorkingDisks() {
		trash := filepath.Join(d.dir, trashDir)
		entries, _ := fsys.ReadDir(trash) // there may be no trash yet
		for _, entry := range entries {
			info, err := entry.Info()
			if err != nil {
				continue // deleted in the meantime
			}
			path := filepath.Join(trash, entry.Name())
			size, known := s.trashSizes.byPath[path]
			if !known || !size.modified.Equal(info.ModTime()) {
				size = trashSize{modified: info.ModTime(), bytes: DirBytes(path)}
			}
			found[path] = size
			bytes += size.bytes
		}
	}
	s.trashSizes.byPath = found
	return bytes
}
