package raft

import (
	"crypto/md5"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/lni/dragonboat/v4/raftpb"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
)

// A raft directory:
//
//	settings.json    whether the host has been open before, by us
//	peers.json       the address book, by us
//	dragonboat.ds    the same by dragonboat, with the host name blanked by us
//	NODEHOST.ID      our own target
//	LOCK             held while open
//	host/<deployment>/…  log and snapshots
//	<host name>      link to host
//
// dragonboat names a directory after the machine and refuses to start on a
// machine of another name. A container that restarts has a new name and its old
// volume, so both are undone: see linkHostDir and adaptFlags.
const (
	settingsFile   = "settings.json"
	settingsFormat = 1
	flagFile       = "dragonboat.ds"
	hostIDFile     = "NODEHOST.ID"
	stableHostDir  = "host"
)

// partitionsFormat is the format that commit 849759f wrote, which is older than settingsFormat in spite of its
// number. The next format must therefore be 3.
const partitionsFormat = 2

// settings are what we know of a directory.
type settings struct {
	Format int `json:"format"`
	// Started tells that the host has been open once. Before that, a torn file
	// of dragonboat is the trace of a crash during the first start, not damage.
	Started bool `json:"started"`
}

// readSettings reads settings.json. A missing file is no error, but an unreadable one is: with
// default settings, a lost log would be taken for a first start.
func readSettings(dir string) (s settings, found bool, err error) {
	path := filepath.Join(dir, settingsFile)
	raw, err := fsys.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return settings{}, false, nil
	}
	if err != nil {
		return settings{}, false, err
	}
	if err := json.Unmarshal(raw, &s); err != nil {
		return settings{}, false, fmt.Errorf("%s is damaged: %w", path, err)
	}
	switch {
	case s.Format == partitionsFormat:
		return settings{}, false, fmt.Errorf("%s was written by an earlier release, whose data must be copied: see docs/upgrading.md", path)
	case s.Format > settingsFormat:
		return settings{}, false, fmt.Errorf("%s has format %d, this build knows up to %d: start the node with the newer release",
			path, s.Format, settingsFormat)
	case s.Format < 1:
		return settings{}, false, fmt.Errorf("%s makes no sense: %s", path, raw)
	}
	return s, true, nil
}

func writeSettings(dir string, s settings) error {
	s.Format = settingsFormat
	raw, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return durable.ReplaceFile(filepath.Join(dir, settingsFile), append(raw, '\n'))
}

// prepareDir makes dir ready for dragonboat, which will have so many step workers, and
// reports whether the host has been open before.
func prepareDir(dir string, workers int) (started bool, err error) {
	if err := durable.MkdirAll(dir, 0o755); err != nil {
		return false, err
	}
	s, found, err := readSettings(dir)
	if err != nil {
		return false, err
	}
	if !found {
		if _, err := fsys.Stat(filepath.Join(dir, flagFile)); err == nil {
			return false, fmt.Errorf("%s holds a raft log but no %s: restore that file, or move the node's directory away and start it empty", dir, settingsFile)
		}
		if err := writeSettings(dir, s); err != nil {
			return false, err
		}
	}
	if !s.Started {
		if err := dropTornFiles(dir); err != nil {
			return false, err
		}
	}
	return s.Started, errors.Join(adaptFlags(dir, uint64(workers)), linkHostDir(dir))
}

// checkOwner returns an error if dir belongs to another host. dragonboat would refuse it too, but
// without naming the owner's address.
func checkOwner(dir string, self Target, book *AddressBook) error {
	id, err := readFlag(filepath.Join(dir, hostIDFile))
	if err != nil || len(id) != 16 {
		return nil // there is none yet, or dragonboat says what is wrong with it
	}
	owner := Target(fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:]))
	if owner == self {
		return nil
	}
	return fmt.Errorf("raft log in %s is that of another server, with the raft address %s, and this is %s: "+
		"give each server its own directory back, and a meta server the address that it had", dir, book.Lookup(owner), book.Lookup(self))
}

// dropTornFiles removes flag files that a crash during the first start left
// half written. dragonboat would panic on them for ever.
func dropTornFiles(dir string) error {
	for _, name := range []string{flagFile, hostIDFile} {
		path := filepath.Join(dir, name)
		_, err := readFlag(path)
		if errors.Is(err, errTornFlag) {
			err = fsys.Remove(path)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

var errTornFlag = errors.New("damaged flag file")

// readFlag returns the body of a flag file, which follows 8 bytes of its MD5.
func readFlag(path string) ([]byte, error) {
	raw, err := fsys.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if len(raw) < 8 || string(raw[:8]) != string(flagSum(raw[8:])) {
		return nil, fmt.Errorf("%s: %w", path, errTornFlag)
	}
	return raw[8:], nil
}

func flagSum(body []byte) []byte {
	sum := md5.Sum(body)
	return sum[8:]
}

// adaptFlags rewrites dragonboat's flag file so that its startup checks pass. It blanks the host
// name, which disables that check, and stores the new number of step workers, which may change
// because they share one log. The file is replaced atomically.
func adaptFlags(dir string, workers uint64) error {
	path := filepath.Join(dir, flagFile)
	body, err := readFlag(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var status raftpb.RaftDataStatus
	if err := status.Unmarshal(body); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	if status.Hostname == "" && status.StepWorkerCount == workers {
		return nil
	}
	status.Hostname, status.StepWorkerCount = "", workers
	body = raftpb.MustMarshal(&status)
	return durable.ReplaceFile(path, append(flagSum(body), body...))
}

// linkHostDir makes the directory that dragonboat names after the machine a link
// to one that always has the same name. Links of former names stay: records in
// the log name files through them. (A file system of our own that maps the name
// would be simpler, but dragonboat takes only its own ones.)
func linkHostDir(dir string) error {
	name, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("host name: %w", err)
	}
	if err := fsys.MkdirAll(filepath.Join(dir, stableHostDir), 0o755); err != nil {
		return err
	}
	if name == stableHostDir {
		return nil
	}
	link := filepath.Join(dir, name)
	if to, err := fsys.Readlink(link); err == nil && to == stableHostDir {
		return nil
	}
	if err := fsys.Symlink(stableHostDir, link); err != nil {
		return err
	}
	return durable.SyncDir(dir)
}

// strayFiles are dragonboat's tuning files. It reads them from the working
// directory when the process starts, before any of our code can object.
var strayFiles = []string{"dragonboat-hard-settings.json", "dragonboat-soft-settings.json"}

// checkWorkingDir refuses to run under tuning files: they change the format of
// the log and timings this package relies on, from a place nobody looks at.
func checkWorkingDir() error {
	for _, name := range strayFiles {
		if _, err := fsys.Stat(name); err == nil {
			wd, _ := os.Getwd()
			return fmt.Errorf("%s in the working directory %s changes how raft stores data: remove it", name, wd)
		}
	}
	return nil
}
