package bulk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/shell/cli"
)

// output is a file that a command writes. If it replaces an existing file, it is written under a temporary
// name, and the existing file is not modified until commit.
type output struct {
	*os.File
	path string // final path of the file
	// staged is the path of the temporary file, or empty if path is written directly.
	staged string
	// earlier holds the lock on the file that is being replaced.
	earlier *os.File
	// keep prevents close from removing the file.
	keep bool
}

// createOutput creates an output file at path. It fails with os.ErrExist if the file exists and overwrite is
// false.
func createOutput(path string, overwrite bool) (*output, error) {
	flags := os.O_CREATE
	if !overwrite {
		flags |= os.O_EXCL
	}
	replaces := isRegular(path) && !isDescriptor(path)
	if !replaces {
		flags |= os.O_TRUNC
	}
	file, err := cli.OpenOutput(path, flags)
	if err != nil {
		return nil, err
	}
	if !replaces {
		return &output{File: file, path: path}, nil
	}
	staged, err := createBeside(path)
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &output{File: staged, path: path, staged: staged.Name(), earlier: file}, nil
}

// hasMode reports whether the file at path exists, and has one of the given mode bits.
func hasMode(path string, bits os.FileMode) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode()&bits != 0
}

// pipePoll is how often openPipe checks for a reader.
const pipePoll = 20 * time.Millisecond

// openPipe opens a pipe once it has a reader. It polls, because a blocked open could not be interrupted.
func openPipe(ctx context.Context, path string) (*output, error) {
	probe, err := os.OpenFile(path, os.O_WRONLY|syscall.O_NONBLOCK, 0)
	for errors.Is(err, syscall.ENXIO) {
		if err = cli.Sleep(ctx, pipePoll); err == nil {
			probe, err = os.OpenFile(path, os.O_WRONLY|syscall.O_NONBLOCK, 0)
		}
	}
	if err != nil {
		return nil, err
	}
	defer probe.Close()
	file, err := os.OpenFile(path, os.O_WRONLY, 0) // on macOS, writes to the probe would fail when the pipe is full
	if err != nil {
		return nil, err
	}
	return &output{File: file, path: path}, nil
}

// createBeside creates a temporary file, in the same directory as path if possible.
func createBeside(path string) (*os.File, error) {
	target, err := resolve(path)
	if err != nil {
		return nil, err
	}
	pattern := fmt.Sprintf("%.50s.*.partial", filepath.Base(target))
	file, err := os.CreateTemp(filepath.Dir(target), pattern)
	if err != nil { // the user may have write access to the file but not to its directory
		return os.CreateTemp("", pattern)
	}
	return file, nil
}

// reopenOutput reopens the output file of an interrupted command, so that writing continues at the byte offset
// given by size. The "staged" parameter is the file's temporary name, or empty if it has none.
func reopenOutput(path, staged string, size int64) (o *output, err error) {
	o = &output{path: path, staged: staged, keep: true}
	if staged != "" && isRegular(path) {
		if o.earlier, err = cli.OpenOutput(path, 0); err != nil {
			return nil, err
		}
	}
	if o.File, err = cli.ReopenAt(cmp.Or(staged, path), 0, size); err != nil {
		o.earlier.Close() // Close is safe on a nil file
		return nil, err
	}
	return o, nil
}

// isDescriptor reports whether path refers to an open file descriptor, as /dev/stdout does.
func isDescriptor(path string) bool {
	return strings.HasPrefix(path, "/dev/std") || strings.HasPrefix(path, "/dev/fd/") || strings.HasPrefix(path, "/proc/")
}

// resolve returns the absolute form of path, with all symbolic links resolved.
func resolve(path string) (string, error) {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return "", err
	}
	return filepath.Abs(path)
}

// commit syncs the file and, if it has a temporary name, moves it to its final path.
func (o *output) commit() error {
	if err := durable.Commit(o.File, o.Name()); err != nil {
		return err
	}
	o.keep = true
	if o.staged == "" {
		return nil
	}
	if runtime.GOOS == "windows" { // Windows holds no lock here, and cannot replace an open file
		o.earlier.Close()
	}
	if o.rename() {
		return durable.SyncName(o.path)
	}
	if err := copyOver(o.path, o.staged); err != nil {
		return fmt.Errorf("%w; the complete result is in %s", err, o.staged)
	}
	return os.Remove(o.staged)
}

// rename atomically replaces the existing file with the temporary file, preserving the owner and permissions.
// It returns false if that is not possible.
func (o *output) rename() bool {
	target, err := resolve(o.path)
	if err != nil {
		return false
	}
	earlier, err := os.Stat(target)
	if err != nil || !inheritOwner(o.staged, earlier) {
		return false
	}
	return os.Chmod(o.staged, earlier.Mode().Perm()) == nil && os.Rename(o.staged, target) == nil
}

func copyOver(target, source string) error {
	from, err := os.Open(source)
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := os.OpenFile(target, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(to, from)
	return errors.Join(err, durable.Commit(to, target))
}

// close closes the output and removes it if it is incomplete, since it could be mistaken for a complete file.
// Devices, pipes and symbolic links are never removed.
func (o *output) close() {
	defer o.earlier.Close()
	_ = o.Close() // commit has already reported any relevant error
	if info, err := os.Lstat(o.Name()); err == nil && info.Mode().IsRegular() && !o.keep {
		_ = os.Remove(o.Name()) // the command's own error is more useful than this one
	}
}
