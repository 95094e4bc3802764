package transfer

import (
	"fmt"
	"io"
	"os"
)

// TemporaryFile creates a file for a part of the data in transit. Where the system allows it, the file has no name, so
// that no data remains if the process is killed. The caller must pass the file to Discard.
func TemporaryFile() (*os.File, error) {
	f, err := os.CreateTemp("", "arion-spool-*")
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
	file *os.File
	tail []byte // the last bytes, which are not in the file
	size int64
}

// spoolMemory is the number of bytes that a Spool keeps in memory.
const spoolMemory = 4 << 20

func (s *Spool) Write(b []byte) (int, error) {
	if len(s.tail)+len(b) <= spoolMemory {
		s.tail = append(s.tail, b...)
	} else if err := s.flush(b); err != nil {
		return 0, fmt.Errorf("cannot keep a temporary copy of the data; TMPDIR selects another directory: %w", err)
	}
	s.size += int64(len(b))
	return len(b), nil
}

// flush writes the tail and then b to the file.
func (s *Spool) flush(b []byte) (err error) {
	if s.file == nil {
		if s.file, err = TemporaryFile(); err != nil {
			return err
		}
	}
	if _, err := s.file.WriteAt(s.tail, s.size-int64(len(s.tail))); err != nil {
		return err
	}
	s.tail = s.tail[:0]
	_, err = s.file.WriteAt(b, s.size)
	return err
}

// ReadAt implements io.ReaderAt.
func (s *Spool) ReadAt(b []byte, at int64) (n int, err error) {
	inFile := s.size - int64(len(s.tail))
	if at < inFile {
		if n, err = s.file.ReadAt(b[:min(int64(len(b)), inFile-at)], at); err != nil {
			return n, err
		}
	}
	n += copy(b[n:], s.tail[min(max(at, inFile), s.size)-inFile:])
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

// Reader returns a reader of the bytes that have been written so far.
func (s *Spool) Reader() *io.SectionReader { return io.NewSectionReader(s, 0, s.size) }

// Close removes the temporary file.
func (s *Spool) Close() error { return Discard(s.file) }
