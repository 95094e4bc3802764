package rocks

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/arionkv/arion/replica/engine"
)

// The manifest lists the tables of a database. It is a log in blocks of 32 KB, whose records never
// cross a block (db/log_format.h). Numbers are little endian.
//
//	┌────────────────────────────────────────┬────────────┬─────────┬─────────┐
//	│ masked CRC-32C of type and payload u32 │ length u16 │ type u8 │ payload │
//	└────────────────────────────────────────┴────────────┴─────────┴─────────┘
const (
	manifestPrefix = "MANIFEST-"
	logBlockBytes  = 32 << 10
	logHeaderBytes = 4 + 2 + 1
	logTypeAt      = logHeaderBytes - 1
	lastLogType    = 4 // a whole record, and its first, middle and last part
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checkCurrentManifest checks the manifest that CURRENT names. RocksDB itself reports one that is missing.
func checkCurrentManifest(dir string) error {
	current, err := os.ReadFile(filepath.Join(dir, "CURRENT"))
	if err == nil {
		name := strings.TrimSuffix(string(current), "\n")
		if number, ok := strings.CutPrefix(name, manifestPrefix); !ok || strings.Trim(number, "0123456789") != "" {
			return fmt.Errorf("%w: the CURRENT file in %s does not name a manifest", engine.ErrCorruption, dir)
		}
		err = checkManifest(filepath.Join(dir, name))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// checkManifest tells damage from the unfinished record that a crash may leave at the end. RocksDB
// takes a damaged length, or a header of zeros, for that end: it opens an earlier state of the
// database without a word, and deletes the tables that were written since.
func checkManifest(path string) error {
	log, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if at := firstBadRecord(log); at < len(log) && !unfinished(log[at:]) {
		return fmt.Errorf("%w: record at byte %d of %s", engine.ErrCorruption, at, path)
	}
	return nil
}

// firstBadRecord returns the offset at which the valid records of a log end.
func firstBadRecord(log []byte) (at int) {
	for at < len(log) {
		if left := logBlockBytes - at%logBlockBytes; left < logHeaderBytes {
			at += left // padding
			continue
		}
		if !validRecord(log[at:]) {
			break
		}
		at += recordBytes(log[at:])
	}
	return at
}

// recordBytes is the size of the record at the start of b, by its header.
func recordBytes(b []byte) int { return logHeaderBytes + int(binary.LittleEndian.Uint16(b[4:])) }

func validRecord(b []byte) bool {
	if len(b) < logHeaderBytes || b[logTypeAt] == 0 || b[logTypeAt] > lastLogType || recordBytes(b) > len(b) {
		return false
	}
	return hasChecksum(b, crc32.Checksum(b[logTypeAt:recordBytes(b)], castagnoli))
}

// hasChecksum compares crc with that in the header of a record, which is rotated and offset (util/crc32c.h).
func hasChecksum(record []byte, crc uint32) bool {
	const maskDelta = 0xa282ead8
	return binary.LittleEndian.Uint32(record) == (crc>>15|crc<<17)+maskDelta
}

// unfinished reports whether tail, which begins with no valid record, can be what is left of an
// interrupted write. Its record must be cut short or blank, must not be whole under another length,
// and no record may follow it.
func unfinished(tail []byte) bool {
	if len(tail) < logHeaderBytes {
		return true
	}
	if blank := tail[logTypeAt] == 0 && recordBytes(tail) == logHeaderBytes; !blank && recordBytes(tail) <= len(tail) {
		return false
	}
	var crc uint32
	for at := logTypeAt; at < len(tail); at++ {
		crc = crc32.Update(crc, castagnoli, tail[at:at+1])
		if hasChecksum(tail, crc) || validRecord(tail[at:]) {
			return false
		}
	}
	return true
}
