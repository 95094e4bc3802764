package shard

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/headroom"
)

// A snapshot on its way from one replica to another: the files of an engine
// checkpoint.
//
//	header  "ARSN" | version u8 | 0 0 0
//	file    0x01 | name length u8 | size u64 BE | name | content | CRC-32C u32 BE
//	…
//	end     0xff | files u32 BE | content bytes u64 BE
//
// Each CRC covers the file's head and content. Names are plain file names.
const (
	streamMagic   = "ARSN"
	streamVersion = 1
	streamHeader  = 8
	fileMark      = 0x01
	endMark       = 0xff
	fileHeadLen   = 10
	endLen        = 13
	crcLen        = 4

	copyBuffer = 256 << 10
	// spaceRetry is the pause before a write that found the disk full is tried
	// again. Failing instead would stop the replica.
	spaceRetry = time.Second
)

var (
	errStream  = errors.New("damaged snapshot stream")
	errStopped = errors.New("snapshot stopped")
)

var crcTable = crc32.MakeTable(crc32.Castagnoli)

// throttle is called before each piece of a transfer. It blocks as the rate limit requires, and
// returns false to abort.
type throttle func(bytes int) bool

// writeStream encodes the files of dir in name order. dir must contain only regular files, which
// must not change meanwhile. It returns errStopped if more aborts the transfer.
// check sees each file before it is sent, and ends the stream with its error. It may remove earlier files.
func writeStream(w io.Writer, dir string, more throttle, check func(path string) error) error {
	files, err := fsys.ReadDir(dir)
	if err != nil {
		return err
	}
	head := append([]byte(streamMagic), streamVersion, 0, 0, 0)
	if _, err := w.Write(head); err != nil {
		return err
	}
	var total uint64
	buf := make([]byte, copyBuffer)
	for _, f := range files {
		if !f.Type().IsRegular() || !validName(f.Name()) {
			return fmt.Errorf("checkpoint %s contains %q, which is not a regular file", dir, f.Name())
		}
		if err := check(filepath.Join(dir, f.Name())); err != nil {
			return err
		}
		n, err := writeFile(w, filepath.Join(dir, f.Name()), f.Name(), buf, more)
		if err != nil {
			return err
		}
		total += n
	}
	end := binary.BigEndian.AppendUint32([]byte{endMark}, uint32(len(files)))
	_, err = w.Write(binary.BigEndian.AppendUint64(end, total))
	return err
}

// writeFile encodes one file and returns the size of its content. The CRC protects only the
// transfer.
func writeFile(w io.Writer, path, name string, buf []byte, more throttle) (uint64, error) {
	f, err := fsys.Open(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	st, err := f.Stat()
	if err != nil {
		return 0, err
	}
	size := uint64(st.Size())
	head := binary.BigEndian.AppendUint64([]byte{fileMark, byte(len(name))}, size)
	head = append(head, name...)
	sum := crc32.Checksum(head, crcTable)
	if _, err := w.Write(head); err != nil {
		return 0, err
	}
	for left := size; left > 0; {
		piece := buf[:min(left, uint64(len(buf)))]
		if !more(len(piece)) {
			return 0, errStopped
		}
		if _, err := io.ReadFull(f, piece); err != nil {
			return 0, fmt.Errorf("read %s: %w", path, err)
		}
		sum = crc32.Update(sum, crcTable, piece)
		if _, err := w.Write(piece); err != nil {
			return 0, err
		}
		left -= uint64(len(piece))
	}
	_, err = w.Write(binary.BigEndian.AppendUint32(nil, sum))
	return size, err
}

// validName reports whether name fits the one-byte length field and cannot lead out of the
// directory that receives the snapshot.
func validName(name string) bool {
	return name != "" && len(name) <= 255 && !strings.ContainsAny(name, "/\\\x00") && name[0] != '.'
}

// readStream writes a stream into dir, which it creates, and makes it durable.
// stopped is asked between pieces.
//
// A truncated or corrupt stream gives an error that wraps errStream. After any error dir may be
// left partly written.
func readStream(r io.Reader, dir string, stopped func() bool) error {
	var head [streamHeader]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return fmt.Errorf("%w: header: %w", errStream, err)
	}
	if string(head[:4]) != streamMagic || head[4] < streamVersion {
		return fmt.Errorf("%w: header %x", errStream, head)
	}
	if head[4] > streamVersion {
		return fmt.Errorf(
			"%w: version %d, but this build supports versions up to %d: start the node with the newer release", errStream,
			head[4], streamVersion)
	}
	if err := fsys.Mkdir(dir, 0o755); err != nil {
		return err
	}
	in := &streamReader{r: r, dir: dir, stopped: stopped, buf: make([]byte, copyBuffer)}
	for {
		done, err := in.next()
		if err != nil {
			return err
		}
		if done {
			return durable.SyncDir(dir)
		}
	}
}

// streamReader is the state of readStream. It counts files and bytes for comparison with the end
// record, which detects a missing file where the per-file checksums cannot.
type streamReader struct {
	r       io.Reader
	dir     string
	stopped func() bool
	buf     []byte
	files   uint32
	total   uint64
}

// next reads one file, or the end.
func (s *streamReader) next() (done bool, err error) {
	var mark [1]byte
	if _, err := io.ReadFull(s.r, mark[:]); err != nil {
		return false, fmt.Errorf("%w: %w", errStream, err)
	}
	switch mark[0] {
	case fileMark:
		return false, s.file()
	case endMark:
		return true, s.end()
	}
	return false, fmt.Errorf("%w: unknown marker %#x", errStream, mark[0])
}

func (s *streamReader) end() error {
	var rest [endLen - 1]byte
	if _, err := io.ReadFull(s.r, rest[:]); err != nil {
		return fmt.Errorf("%w: end: %w", errStream, err)
	}
	files, total := binary.BigEndian.Uint32(rest[:]), binary.BigEndian.Uint64(rest[4:])
	if files != s.files || total != s.total {
		return fmt.Errorf("%w: expected %d files with %d bytes, got %d with %d", errStream, files, total, s.files, s.total)
	}
	return nil
}

// file receives and syncs one file, whose mark has been consumed. The checksum follows the content,
// so a corrupt file is already on disk when it is detected. A repeated name is an error.
func (s *streamReader) file() error {
	head := make([]byte, fileHeadLen, fileHeadLen+255)
	head[0] = fileMark
	if _, err := io.ReadFull(s.r, head[1:]); err != nil {
		return fmt.Errorf("%w: file header: %w", errStream, err)
	}
	head = head[:fileHeadLen+int(head[1])]
	if _, err := io.ReadFull(s.r, head[fileHeadLen:]); err != nil {
		return fmt.Errorf("%w: file name: %w", errStream, err)
	}
	name := string(head[fileHeadLen:])
	if !validName(name) {
		return fmt.Errorf("%w: invalid file name %q", errStream, name)
	}
	f, err := fsys.OpenFile(filepath.Join(s.dir, name), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	sum, err := s.content(f, binary.BigEndian.Uint64(head[2:]), crc32.Checksum(head, crcTable))
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	var want [crcLen]byte
	if _, err := io.ReadFull(s.r, want[:]); err != nil {
		return fmt.Errorf("%w: checksum: %w", errStream, err)
	}
	if sum != binary.BigEndian.Uint32(want[:]) {
		return fmt.Errorf("%w: checksum mismatch in %s", errStream, name)
	}
	s.files++
	return nil
}

// content copies size bytes to f and returns the CRC, continued from sum. size has not been
// verified yet, so nothing is allocated by it.
func (s *streamReader) content(f fsys.File, size uint64, sum uint32) (uint32, error) {
	for left := size; left > 0; {
		piece := s.buf[:min(left, uint64(len(s.buf)))]
		if s.stopped() {
			return 0, errStopped
		}
		if _, err := io.ReadFull(s.r, piece); err != nil {
			return 0, fmt.Errorf("%w: content: %w", errStream, err)
		}
		sum = crc32.Update(sum, crcTable, piece)
		if err := s.write(f, piece); err != nil {
			return 0, err
		}
		left -= uint64(len(piece))
		s.total += uint64(len(piece))
	}
	return sum, nil
}

// write writes all of b. If the disk is full, it retries until there is space or the transfer is
// stopped.
func (s *streamReader) write(f fsys.File, b []byte) error {
	for {
		n, err := f.Write(b)
		b = b[n:]
		if !headroom.Exhausted(err) {
			return err
		}
		if s.stopped() {
			return errStopped
		}
		time.Sleep(spaceRetry)
	}
}
