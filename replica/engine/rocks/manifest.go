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

// The manifest lists the tables of a database. It is a log made of 32 KB blocks, and its records never cross
// a block boundary (db/log_format.h). Numbers are little endian.
//
//	┌────────────────────────────────────────┬────────────┬─────────┬─────────┐
//	│ masked CRC-32C of type and payload u32 │ length u16 │ type u8 │ payload │
//	└────────────────────────────────────────┴────────────┴─────────┴─────────┘
const (
	manifestPrefix = "MANIFEST-"
	logBlockBytes  = 32 << 10
	logHeaderBytes = 4 + 2 + 1
	logTypeAt      = logHeaderBytes - 1
	lastLogType    = 4 // the types are full record, first fragment, middle fragment and last fragment
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checkCurrentManifest validates the manifest that the CURRENT file refers to. It ignores a missing file,
// which RocksDB reports itself.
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

// checkManifest returns an error if a manifest is corrupt, but accepts the incomplete final record that a
// crash can leave. RocksDB mistakes a corrupt length or an all-zero header for such a record: it silently
// opens an earlier state of the database, and deletes the tables written since.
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

// firstBadRecord returns the offset just after the last consecutive valid record in log.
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

// recordBytes returns the size of the record at the start of b, according to its header.
func recordBytes(b []byte) int { return logHeaderBytes + int(binary.LittleEndian.Uint16(b[4:])) }

func validRecord(b []byte) bool {
	if len(b) < logHeaderBytes || b[logTypeAt] == 0 || b[logTypeAt] > lastLogType || recordBytes(b) > len(b) {
		return false
	}
	return hasChecksum(b, crc32.Checksum(b[logTypeAt:recordBytes(b)], castagnoli))
}

// hasChecksum reports whether crc matches the checksum in the record's header, which is stored rotated and
// offset (util/crc32c.h).
func hasChecksum(record []byte, crc uint32) bool {
	const maskDelta = 0xa282ead8
	return binary.LittleEndian.Uint32(record) == (crc>>15|crc<<17)+maskDelta
}

// unfinished reports whether tail, which does not start with a valid record, could be the result of an
// interrupted write. Three conditions must hold: the first record is truncated or blank, its checksum does not
// match a payload of any other length, and no valid record follows.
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
