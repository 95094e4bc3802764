package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/arionkv/arion/internal/durable"
)

// StdStream is the name of standard input or output.
const StdStream = "-"

// OpenOutput opens a file for reading and writing. A regular file is refused while another command writes it, since
// cutting it back would leave zeros in the place of that command's lines.
func OpenOutput(path string, flag int) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|flag, 0o600)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err == nil && info.Mode().IsRegular() && (!tryLock(f) || wasReplaced(path, info)) {
		err = fmt.Errorf("another process is writing %s; wait for it to finish, or use another file", path)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// wasReplaced reports whether the last holder of the lock has put another file at path since it was opened.
func wasReplaced(path string, opened os.FileInfo) bool {
	current, err := os.Stat(path)
	return err == nil && !strings.HasPrefix(path, "/dev/") && !os.SameFile(opened, current)
}

// ReopenAt opens a file to write behind its first size bytes, and discards the rest. It refuses a
// shorter file, which has lost data that a checkpoint counts as written.
func ReopenAt(path string, flag int, size int64) (*os.File, error) {
	f, err := OpenOutput(path, flag)
	if err != nil {
		return nil, err
	}
	end, err := f.Seek(0, io.SeekEnd)
	if err == nil && end < size {
		err = fmt.Errorf("%s is shorter than it was: %d bytes instead of %d; start again with another file", path, end, size)
	}
	if err == nil {
		_, err = f.Seek(size, io.SeekStart)
		err = cmp.Or(err, f.Truncate(size), durable.SyncName(path))
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// ReadCursor decodes a JSON checkpoint into to. If path is empty or the file does not exist, it
// succeeds and leaves to unchanged.
func ReadCursor(path string, to any) error {
	if path == "" {
		return nil
	}
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		d := json.NewDecoder(bytes.NewReader(text))
		d.DisallowUnknownFields() // or any JSON file would pass for a new cursor, and be overwritten
		err = d.Decode(to)
	}
	if err != nil {
		return fmt.Errorf("cursor of an earlier run: %w; use another file, or delete %s to start from scratch", err, path)
	}
	return nil
}

// WriteCursor saves a checkpoint as JSON, atomically and durably. It does nothing if path is empty.
func WriteCursor(path string, v any) error {
	if path == "" {
		return nil
	}
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return durable.ReplaceFile(path, text)
}
