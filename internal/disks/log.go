package disks

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/identity"
)

// PlaceLog creates a symbolic link from the node's raft directory to the raft directory in logDir. It creates no
// link if logDir is "". The link keeps all paths the same wherever the log is stored, including the paths that
// are recorded inside the log.
//
// The "used" argument is true if the node has run before. In that case the log must already exist, and PlaceLog
// never moves the log.
func PlaceLog(home, logDir string, used bool) error {
	target, err := logTarget(home, logDir, used)
	if err != nil || target == "" {
		return err
	}
	link := filepath.Join(home, identity.RaftDir)
	if err := durable.MkdirAll(target, 0o755); err != nil {
		return err
	}
	if err := fsys.Remove(link); err != nil && !errors.Is(err, fs.ErrNotExist) { // an old link, or an empty directory
		return err
	}
	if err := fsys.Symlink(target, link); err != nil {
		return err
	}
	return durable.SyncDir(home)
}

// logTarget returns the directory that PlaceLog must link to, or "" if no new link is needed.
func logTarget(home, logDir string, used bool) (string, error) {
	link := filepath.Join(home, identity.RaftDir)
	linked, notLink := fsys.Readlink(link)
	if logDir == "" || sameDir(home, logDir) {
		if notLink == nil && used && !holdsFiles(link) {
			return "", fmt.Errorf("%s is a link to %s, which contains no raft log: mount that disk, or set replica.log_dir "+
				"to the location of the log", link, linked)
		}
		return "", nil
	}
	logDir, err := filepath.Abs(logDir)
	if err != nil {
		return "", err
	}
	target := filepath.Join(logDir, identity.RaftDir)
	switch _, missing := fsys.Stat(logDir); {
	case holdsFiles(link) && fsys.SameFile(link, target):
		return "", nil
	case holdsFiles(link) && notLink == nil:
		link = linked
		fallthrough
	case holdsFiles(link):
		return "", fmt.Errorf(
			"replica.log_dir is %s, but the raft log is in %s: stop the server and move that directory to %s", logDir, link,
			target)
	case used && !holdsFiles(target):
		return "", fmt.Errorf("replica.log_dir: there is no raft log in %s. Mount the disk. If the disk is lost, empty "+
			"all of this server's directories, start the server, and run `node replace` with its address", target)
	case !used && holdsFiles(target):
		return "", fmt.Errorf("replica.log_dir: %s holds a raft log, but the node in %s is new: check that node.dir is "+
			"correct and mounted, or remove that log", target, home)
	case errors.Is(missing, fs.ErrNotExist):
		return "", fmt.Errorf("replica.log_dir: %s does not exist: mount the disk and create the directory", logDir)
	}
	return target, nil
}

// LogHome returns the parent of a node's raft directory, following the link that PlaceLog creates.
func LogHome(home string) string {
	if target, err := fsys.Readlink(filepath.Join(home, identity.RaftDir)); err == nil && filepath.IsAbs(target) && filepath.Base(target) == identity.RaftDir {
		return filepath.Dir(target)
	}
	return home
}

func holdsFiles(dir string) bool {
	entries, _ := fsys.ReadDir(dir) // treat an unreadable directory as empty
	return len(entries) > 0
}
