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

// RocksDB's status includes neither the file name nor the errno as fields, so both are parsed from its
// message.
var (
	// failedRead matches read errors from tablefile.cc, and from the file copies that RocksDB makes for a
	// checkpoint.
	failedRead = regexp.MustCompile(`While (?:reading|opening) .*/(\d+\.sst|MANIFEST-\d+|OPTIONS-\d+): `)
	// shortage matches the glibc and musl messages for EMFILE, ENFILE and ENOMEM. These errors do not indicate
	// a problem with the file.
	shortage = regexp.MustCompile(`(?i)too many open files|no file descriptors|cannot allocate memory|out of memory`)
)

// unreadFile returns the name of the file that could not be read, or "" if err is not a read failure.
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

// classify wraps err in an *engine.ReadError if it is a read failure, and otherwise returns it unchanged. It
// reports read failures and corruption to the Damaged callback.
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

// unreadable reads a whole database file, and reports whether the read fails and the file is still needed.
// The second check comes after the read, because a merge may delete the file at any time.
func (s *store) unreadable(name string) bool {
	path := filepath.Join(s.dir, name)
	if filepath.Ext(name) != ".sst" {
		_, err := os.ReadFile(path)
		return unreadFile(err) != "" && !errors.Is(err, fs.ErrNotExist)
	}
	err := VerifyFile(path)
	return (errors.Is(err, engine.ErrCorruption) || unreadFile(err) != "") && s.needsTable(name)
}

// needsTable reports whether a table file is live. If the database is closed, every existing file counts as
// live.
func (s *store) needsTable(name string) bool {
	if s.enter() != nil {
		_, err := os.Stat(filepath.Join(s.dir, name))
		return !errors.Is(err, fs.ErrNotExist)
	}
	defer s.leave()
	named := func(t *lsm.Table) bool { return fmt.Sprintf("%06d.sst", t.Number) == name }
	return slices.ContainsFunc(s.liveTables(), named)
}
