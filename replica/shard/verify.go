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

// Verify reads one file of the copy, and returns engine.ErrCorruption or an *engine.ReadError if it is
// damaged. In that case the replica is also marked as damaged, because it shares the file.
func (c *Copy) Verify(name string) error {
	if c.m == nil {
		return nil // the copy was not made from an open replica
	}
	return c.m.verify(filepath.Join(c.Dir, name))
}

// verify checks one file of a checkpoint, if the engine supports verification.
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

// checkSent verifies a file before it is sent in a snapshot. If the file is damaged, checkSent returns an error,
// so that a healthy replica sends the snapshot instead. If this is the last remaining replica, the file is sent
// anyway. The file's checksums are sent too, so the receiver detects the same damage when it reads that data.
func (m *machine) checkSent(path string) error {
	err := m.verify(path)
	if errors.Is(err, engine.ErrCorruption) && !m.yields() {
		return nil
	}
	return err
}

// Flaw returns the error with which a server would refuse to open the replica, or nil. It checks only the
// small metadata files in the replica's directory.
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

// Bases returns the directories of the checkpoints that the replica keeps for the child of a split.
func (i Inspection) Bases() (dirs []string) {
	for _, dir := range durable.Glob(i.Dir, basePrefix+"*") {
		if !strings.HasSuffix(dir, tmpSuffix) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// StagedTables returns the SST files that the replica has staged for bulk loads.
func (i Inspection) StagedTables() []string { return durable.Glob(i.Dir, stagedPrefix+"*/*.sst") }

// Nameless reports whether dir contains a database but lacks the identity file that names its replica.
func Nameless(dir string) bool {
	_, err := fsys.Stat(filepath.Join(dir, currentFile))
	_, missing := fsys.Stat(filepath.Join(dir, identityFile))
	return err == nil && errors.Is(missing, os.ErrNotExist)
}
