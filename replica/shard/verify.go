package shard

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/replica/engine"
)

// Verify reads a file of the copy, and returns engine.ErrCorruption or an *engine.ReadError if it is damaged. The
// replica then counts as damaged too, since it shares the file.
func (c *Copy) Verify(name string) error {
	if c.m == nil {
		return nil // no replica has made it
	}
	return c.m.verify(filepath.Join(c.Dir, name))
}

// verify checks a file of a checkpoint, if the engine can.
func (m *machine) verify(path string) error {
	h, err := m.engines.acquire()
	if err != nil {
		return err
	}
	defer h.Release()
	if v, ok := h.Engine.(engine.Verifier); ok {
		err = v.VerifyFile(path)
	}
	m.noteDamage(err)
	return err
}

// checkSent keeps a damaged file out of a snapshot, so that a sound replica sends it instead. The last
// replica sends what it has: the checksums travel along, and the copy fails the same reads.
func (m *machine) checkSent(path string) error {
	err := m.verify(path)
	if errors.Is(err, engine.ErrCorruption) && !m.yields() {
		return nil
	}
	return err
}

// Flaw returns why a server would refuse to open the replica, as far as the small files of its
// directory tell, or nil.
func (i Inspection) Flaw() error {
	id, err := readIdentity(i.Dir)
	if err != nil {
		return err
	}
	if i.Engine == "" && id.Started {
		return fmt.Errorf("%w: %s is missing", ErrDataLost, filepath.Join(i.Dir, currentFile))
	}
	return (&dataDir{dir: i.Dir}).damaged()
}

// Bases returns the databases that the replica keeps for the child of a split.
func (i Inspection) Bases() (dirs []string) {
	for _, dir := range durable.Glob(i.Dir, basePrefix+"*") {
		if !strings.HasSuffix(dir, tmpSuffix) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// StagedTables returns the files that the replica has prepared for bulk loads.
func (i Inspection) StagedTables() []string { return durable.Glob(i.Dir, stagedPrefix+"*/*.sst") }

// Nameless reports whether dir holds a database and lacks the file that says whose it is.
func Nameless(dir string) bool {
	_, err := fsys.Stat(filepath.Join(dir, currentFile))
	_, missing := fsys.Stat(filepath.Join(dir, identityFile))
	return err == nil && errors.Is(missing, os.ErrNotExist)
}
