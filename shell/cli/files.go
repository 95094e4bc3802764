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

// StdStream is the file name that stands for standard input or output.
const StdStream = "-"

// OpenOutput opens a file for reading and writing. It fails if the file is a regular file that another
// command is writing, because truncating the file would replace that command's output with zeros.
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

// wasReplaced reports whether path no longer refers to the opened file. The previous holder of the lock may
// have replaced the file.
func wasReplaced(path string, opened os.FileInfo) bool {
	current, err := os.Stat(path)
	return err == nil && !strings.HasPrefix(path, "/dev/") && !os.SameFile(opened, current)
}

// ReopenAt opens a file, truncates it to size bytes, and positions it for appending. It fails if the file is
// shorter than size, because data that a checkpoint recorded as written has then been lost.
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

// ReadCursor decodes the JSON checkpoint file at path into the given value. If path is empty or the file does
// not exist, it returns nil and does not modify the value.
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
		d.DisallowUnknownFields() // otherwise any JSON file would be accepted as an empty cursor and overwritten
		err = d.Decode(to)
	}
	if err != nil {
		return fmt.Errorf("cannot read the cursor of an earlier run: %w; use another file, or delete %s to start from scratch", err, path)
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
