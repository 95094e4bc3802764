package rocks

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/lsm"
)

// RocksDB's status has neither the file nor the errno, so both are recognised by its text.
var (
	// failedRead matches the failures of tablefile.cc, and those of the copies that RocksDB makes for a checkpoint.
	failedRead = regexp.MustCompile(`While (?:reading|opening) .*/(\d+\.sst|MANIFEST-\d+|OPTIONS-\d+): `)
	// shortage matches EMFILE, ENFILE and ENOMEM in the words of glibc and musl. They say nothing about a file.
	shortage = regexp.MustCompile(`(?i)too many open files|no file descriptors|cannot allocate memory|out of memory`)
)

// unreadFile returns the name of the file whose read has failed with err, or "".
func unreadFile(err error) string {
	if err == nil || shortage.MatchString(err.Error()) {
		return ""
	}
	if failure, ok := errors.AsType[*fs.PathError](err); ok {
		return filepath.Base(failure.Path)
	}
	if found := failedRead.FindStringSubmatch(err.Error()); found != nil {
		return found[1]
	}
	return ""
}

// classify returns err, as an *engine.ReadError if it is a failed read. It tells the engine's owner of damage.
func (s *store) classify(err error) error {
	if !errors.Is(err, engine.ErrCorruption) {
		name := unreadFile(err)
		if name == "" {
			return err
		}
		err = &engine.ReadError{Err: err, Persists: func() bool { return s.unreadable(name) }}
	}
	if s.damaged != nil {
		s.damaged(err)
	}
	return err
}

// unreadable reads a whole file of the database, and reports whether that fails. Whether the file is still needed
// is asked afterwards, since a merge may delete it at any time.
func (s *store) unreadable(name string) bool {
	path := filepath.Join(s.dir, name)
	if filepath.Ext(name) != ".sst" {
		_, err := os.ReadFile(path)
		return unreadFile(err) != "" && !errors.Is(err, fs.ErrNotExist)
	}
	err := VerifyFile(path)
	return (errors.Is(err, engine.ErrCorruption) || unreadFile(err) != "") && s.needsTable(name)
}

// needsTable reports whether a table is live. In a closed database, all that exist are.
func (s *store) needsTable(name string) bool {
	if s.enter() != nil {
		_, err := os.Stat(filepath.Join(s.dir, name))
		return !errors.Is(err, fs.ErrNotExist)
	}
	defer s.leave()
	named := func(t *lsm.Table) bool { return fmt.Sprintf("%06d.sst", t.Number) == name }
	return slices.ContainsFunc(s.liveTables(), named)
}
