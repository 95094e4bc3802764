package rocks

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/arionkv/arion/replica/engine/lsm"
)

// checkpoints tracks the directories of a store's checkpoints until they are removed or renamed.
type checkpoints struct {
	mu   sync.Mutex
	dirs []string
}

func (c *checkpoints) add(dir string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dirs = append(c.dirs, dir)
}

// present returns a new slice of the checkpoint directories that still exist.
func (c *checkpoints) present() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dirs = slices.DeleteFunc(c.dirs, func(dir string) bool {
		_, err := os.Stat(dir)
		return errors.Is(err, fs.ErrNotExist)
	})
	return slices.Clone(c.dirs)
}

// heldBytes computes lsm.View.HeldBytes, the size of the table files that are not live. Files can be deleted
// concurrently, so any that cannot be read are ignored.
func (s *store) heldBytes(live []*lsm.Table) (bytes uint64) {
	counted := make(map[uint64]bool, len(live))
	for _, t := range live {
		counted[t.Number] = true
	}
	for _, dir := range append(s.checkpoints.present(), s.dir) {
		files, _ := os.ReadDir(dir)
		for _, f := range files {
			number, err := strconv.ParseUint(strings.TrimSuffix(f.Name(), ".sst"), 10, 64)
			if err != nil || counted[number] {
				continue
			}
			if info, err := f.Info(); err == nil {
				counted[number], bytes = true, bytes+uint64(info.Size())
			}
		}
	}
	return bytes
}
