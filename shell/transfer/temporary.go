package transfer

import (
	"bytes"
	"fmt"
	"io"
	"os"
)

// TemporaryFile creates a file for a part of the data in transit. Where the system allows it, the file has no name, so
// that no data remains if the process is killed. The caller must pass the file to Discard.
func TemporaryFile() (*os.File, error) {
	f, err := os.CreateTemp("", "arion-import-*")
	if err == nil {
		_ = os.Remove(f.Name()) // Windows refuses this while the file is open
	}
	return f, err
}

// Discard closes and removes a file that TemporaryFile has created. It does nothing if f is nil.
func Discard(f *os.File) error {
	if f == nil {
		return nil
	}
	err := f.Close()
	_ = os.Remove(f.Name()) // usually already removed
	return err
}

// Spool keeps the bytes that are written to it, in a temporary file if they are many. The zero value is ready to use,
// and must be closed.
type Spool struct {
	memory []byte
	file   *os.File
	size   int64
}

// spoolMemory is the number of bytes that a Spool keeps in memory.
const spoolMemory = 4 << 20

func (s *Spool) Write(b []byte) (_ int, err error) {
	if s.file == nil && len(s.memory)+len(b) > spoolMemory {
		if s.file, err = TemporaryFile(); err == nil {
			_, err = s.file.Write(s.memory)
			s.memory = nil
		}
	}
	switch {
	case err != nil:
	case s.file != nil:
		_, err = s.file.WriteAt(b, s.size)
	default:
		s.memory = append(s.memory, b...)
	}
	if err != nil {
		return 0, fmt.Errorf("cannot keep a temporary copy of the data; TMPDIR selects another directory: %w", err)
	}
	s.size += int64(len(b))
	return len(b), nil
}

// Reader returns a reader of the bytes that have been written so far.
func (s *Spool) Reader() *io.SectionReader {
	if s.file != nil {
		return io.NewSectionReader(s.file, 0, s.size)
	}
	return io.NewSectionReader(bytes.NewReader(s.memory), 0, s.size)
}

// Close removes the temporary file.
func (s *Spool) Close() error { return Discard(s.file) }
