package snapfile

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/arionkv/arion/internal/env/fsys"
)

// Layout of a legacy snapshot file, as written by dragonboat:
//
//	┌──────────────┬──────────────────────────────────────┬────────────────────────────┬───────────┐
//	│ header, 1 KB │ blocks: up to 2 MB, CRC-32 u32 BE, … │ bytes of the blocks u64 LE │ magic u64 │
//	└──────────────┴──────────────────────────────────────┴────────────────────────────┴───────────┘
//
// The header contains only settings that Arion never varied. The blocks contain an empty table of client
// sessions, followed by the state machine's data.
const (
	formerHeader   = 1 << 10
	formerBlock    = 2<<20 + crc32.Size
	formerTail     = 8 + 8
	formerSessions = 16

	// EmptyFormerSize is the size of a legacy snapshot file that contains no state. The files of shards were
	// always empty, except between their arrival from a leader and their installation.
	EmptyFormerSize = formerHeader + formerSessions + crc32.Size + formerTail
)

// ReadFormer calls the given function with a reader for the state in a legacy snapshot file. Each block's
// checksum is verified before any of its bytes are delivered.
func ReadFormer(path string, read func(io.Reader) error) error {
	file, err := fsys.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // the file was only read
	info, err := file.Stat()
	if err != nil {
		return err
	}
	blocks := info.Size() - formerHeader - formerTail
	var tail [formerTail]byte
	if info.Size() >= EmptyFormerSize {
		if _, err := file.ReadAt(tail[:], formerHeader+blocks); err != nil {
			return err
		}
	}
	if info.Size() < EmptyFormerSize || binary.LittleEndian.Uint64(tail[:]) != uint64(blocks) {
		return fmt.Errorf("snapshot %s is truncated, or its end is damaged", path)
	}
	r := &blockReader{path: path, file: file, next: formerHeader, end: formerHeader + blocks, buf: make([]byte, min(blocks, formerBlock))}
	if _, err := io.CopyN(io.Discard, r, formerSessions); err != nil {
		return err
	}
	return read(r)
}

// CheckFormer verifies all checksums in a legacy snapshot file.
func CheckFormer(path string) error {
	return ReadFormer(path, func(r io.Reader) error {
		_, err := io.Copy(io.Discard, r)
		return err
	})
}

// blockReader reads the blocks between two offsets of a file, and verifies and strips their checksums.
type blockReader struct {
	path        string
	file        io.ReaderAt
	next, end   int64
	buf, unread []byte
}

func (r *blockReader) Read(p []byte) (int, error) {
	if len(r.unread) == 0 {
		if r.next == r.end {
			return 0, io.EOF
		}
		block := r.buf[:min(r.end-r.next, formerBlock)]
		if _, err := r.file.ReadAt(block, r.next); err != nil {
			return 0, fmt.Errorf("snapshot %s: %w", r.path, err)
		}
		n := len(block) - crc32.Size
		if n <= 0 || crc32.ChecksumIEEE(block[:n]) != binary.BigEndian.Uint32(block[n:]) {
			return 0, fmt.Errorf("snapshot %s is damaged", r.path)
		}
		r.next, r.unread = r.next+int64(len(block)), block[:n]
	}
	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}
