package shard

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
)

// A group that lost its majority for good can be formed anew from one replica.
// That one is closed, and a replica under a new id, alone in a new group, begins
// with its engine. As after a split, the data is not in the new group's log, so
// every replica of it is rooted.

// adoptFrom makes the engine of the closed replica in dir the first one here. A
// crash at any point is repeated from where it got to.
func (m *machine) adoptFrom(dir string) error {
	to := m.dataDir.path(adoptedDir)
	if _, err := fsys.Stat(to); errors.Is(err, fs.ErrNotExist) {
		live, err := readCurrent(dir)
		if live == "" {
			return cmp.Or(err, ErrBaseLost)
		}
		if err := moveBase(filepath.Join(dir, live), to); err != nil {
			return err
		}
	}
	return m.beginWith(func(_ engine.Engine, st apply.State) (apply.State, error) {
		return st.Reformed(m.dataDir.id.Group), nil
	})
}
