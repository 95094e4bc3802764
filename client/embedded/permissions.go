//go:build unix

package embedded

import (
	"os"
	"path/filepath"
)

// A copy holds a whole table, whatever the table's grants, so other users must not read it. A directory that the
// writer creates is its owner's alone. In a directory that was prepared for a group, that group can read the files too.
const (
	directoryMode = 0o700
	fileMode      = 0o640
)

// makeDirectory creates dir, unless it exists. Its parents stay open, since they may lead to other users' copies.
func makeDirectory(dir string) error {
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	return os.MkdirAll(dir, directoryMode)
}

// restrict takes the rights of other users from the files that the writer has found in its directory. It ignores
// failures, because only a file's owner may change its mode.
func (w *writer) restrict() {
	for _, path := range []string{
		w.lock.Name(), filepath.Join(w.dir, "current"), logPath(w.dir, w.gen.number), indexPath(w.dir, w.gen.number),
	} {
		if info, err := os.Stat(path); err == nil {
			_ = os.Chmod(path, info.Mode()&^0o007)
		}
	}
}
