//go:build unix

package embedded

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/key"
)

// The directory of a copy. All numbers are little-endian; clients/c/arion_embedded.c reads the
// same.
//
//	lock      held by the process that writes
//	cluster   the id of the cluster, in decimal; only the process that writes reads it
//	current   4 KB, mapped by everybody:
//	          "ARIONEMB" │ format u64 │ generation u64 │ until u64: Unix ms up to which it is complete
//	          and for who writes next: boot u64 │ end of the log u64 │ live bytes u64 │ place of the last position u64
//	          │ which of two rooms has a newer position u64, 0 = none │ 2 × 1880 bytes: length u64, position
//	          │ changes that the writer has received since it connected u64
//	          and in the last 256 bytes the name of the table, padded with zeros; valid if until is not 0
//	N.log     records of generation N, appended; 16 bytes in front: "ARIONLOG" │ format u64
//	N.index   a hash table over them: "ARIONIDX" │ format u64 │ number of slots u64 │ … 64 bytes │ slots
//
// A record begins at a multiple of 8:
//
//	0        4             8               12           16          24            32
//	┌────────┬─────────────┬───────────────┬────────────┬───────────┬─────────────┬─────┬───────┐
//	│ CRC u32│ key len u32 │ value len u32 │ expire u32 │ next u64  │ written u64 │ key │ value │
//	└────────┴─────────────┴───────────────┴────────────┴───────────┴─────────────┴─────┴───────┘
//	 CRC-32C of the rest     FFFFFFFF: it is              another       Unix ms
//	                         deleted                      record with
//	                                                      this hash key, 0 = none
//
// The key is that of Pegasus: the length of the hash key u16 big-endian, hash key, sort key.
// A record whose key length is FFFFFFFF is a mark: its value is the cursor of the change feed, and
// written the time up to which the log is complete there.
//
// A slot is a u64: 0 = free; the place of a record divided by 8 in the lower 48 bits, 15 bits
// of the key's hash above them, and the highest bit for the slot of a hash key, which leads to
// one of its records. Those are chained by next. A chain has each key once, by its first
// record: the newest is found by its own slot.
//
// The log is the truth: after a restart of the machine, which boot tells, the table is made from
// it again.
const (
	formatNumber = 1

	currentMagic = "ARIONEMB"
	logMagic     = "ARIONLOG"
	indexMagic   = "ARIONIDX"

	currentSize   = 4096
	generationAt  = 16
	untilAt       = 24
	bootAt        = 32
	endAt         = 40
	liveAt        = 48
	positionAt    = 56
	roomAt        = 64
	roomsAt       = 72
	roomSize      = 1880
	receivedAt    = roomsAt + 2*roomSize
	tableAt       = currentSize - 256
	logHeader     = 16
	indexHeader   = 64
	recordHeader  = 32
	abandoned     = math.MaxUint64 // generation: the directory was removed, look whether there is another
	deletedLen    = math.MaxUint32
	positionMark  = math.MaxUint32
	placeBits     = 48
	placeMask     = 1<<placeBits - 1
	documentBit   = 1 << 63
	tagMask       = (1<<15 - 1) << placeBits
	documentSalt  = 0x9e3779b97f4a7c15
	alignment     = 8
	maxRecordSize = 64 << 20
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

var errTorn = errors.New("record is torn")

// checkTable fails if current is that of a complete copy of another table.
func checkTable(current []byte, dir, table string) error {
	if atomic.LoadUint64(field(current, untilAt)) == 0 {
		return nil
	}
	if has := string(bytes.TrimRight(current[tableAt:currentSize], "\x00")); has != "" && has != table {
		return fmt.Errorf("%w: the copy in %s belongs to table %q: choose another directory, or remove this one", client.ErrInvalidArgument, dir, has)
	}
	return nil
}

// record is one of the log. Its slices alias the log.
type record struct {
	key, value []byte
	expire     uint32
	next       uint64
	writtenMS  uint64
	deleted    bool
	position   bool // value is a cursor
	size       uint64
}

func (r *record) live(nowSec uint32) bool {
	return !r.deleted && (r.expire == 0 || r.expire > nowSec)
}

func appendRecord(dst []byte, r *record) []byte {
	from := len(dst)
	valueLen, keyLen := uint32(len(r.value)), uint32(len(r.key))
	if r.deleted {
		valueLen = deletedLen
	}
	if r.position {
		keyLen = positionMark
	}
	dst = binary.LittleEndian.AppendUint32(dst, 0)
	dst = binary.LittleEndian.AppendUint32(dst, keyLen)
	dst = binary.LittleEndian.AppendUint32(dst, valueLen)
	dst = binary.LittleEndian.AppendUint32(dst, r.expire)
	dst = binary.LittleEndian.AppendUint64(dst, r.next)
	dst = binary.LittleEndian.AppendUint64(dst, r.writtenMS)
	dst = append(append(dst, r.key...), r.value...)
	for (len(dst)-from)%alignment != 0 {
		dst = append(dst, 0)
	}
	binary.LittleEndian.PutUint32(dst[from:], crc32.Checksum(dst[from+4:], castagnoli))
	return dst
}

// readRecord decodes the record at offset at without validating it. The offset must be known to
// hold a complete record; recovery uses checkRecord instead.
func readRecord(log []byte, at uint64) (r record) {
	b := log[at:]
	keyLen, valueLen := binary.LittleEndian.Uint32(b[4:]), binary.LittleEndian.Uint32(b[8:])
	r.expire, r.next = binary.LittleEndian.Uint32(b[12:]), binary.LittleEndian.Uint64(b[16:])
	r.writtenMS = binary.LittleEndian.Uint64(b[24:])
	if r.position = keyLen == positionMark; r.position {
		keyLen = 0
	}
	if r.deleted = valueLen == deletedLen; r.deleted {
		valueLen = 0
	}
	end := uint64(recordHeader) + uint64(keyLen) + uint64(valueLen)
	r.key, r.value = b[recordHeader:recordHeader+keyLen:recordHeader+keyLen], b[recordHeader+keyLen:end:end]
	r.size = (end + alignment - 1) &^ (alignment - 1)
	return r
}

// checkRecord is readRecord for a log that may end in the middle of one.
func checkRecord(log []byte, at uint64) (record, error) {
	if at+recordHeader > uint64(len(log)) {
		return record{}, errTorn
	}
	keyLen, valueLen := uint64(binary.LittleEndian.Uint32(log[at+4:])), uint64(binary.LittleEndian.Uint32(log[at+8:]))
	if keyLen == positionMark {
		keyLen = 0
	}
	if valueLen == deletedLen {
		valueLen = 0
	}
	size := recordHeader + keyLen + valueLen
	if size > maxRecordSize || at+size+alignment > uint64(len(log)) {
		return record{}, errTorn
	}
	r := readRecord(log, at)
	if crc32.Checksum(log[at+4:at+r.size], castagnoli) != binary.LittleEndian.Uint32(log[at:]) {
		return record{}, errTorn
	}
	return r, nil
}

// document is the part of a key that all records of a hash key begin with.
func document(encoded []byte) []byte {
	return encoded[:2+int(binary.BigEndian.Uint16(encoded))]
}

func hashOf(encoded []byte) uint64 { return xxhash.Sum64(encoded) }

func hashOfDocument(prefix []byte) uint64 { return xxhash.Sum64(prefix) * documentSalt }

// tagOf is the part of a slot that the hash of its key gives.
func tagOf(hash uint64) uint64 { return hash >> 1 & tagMask }

func encode(dst, hashKey, sortKey []byte) []byte { return key.Append(dst, hashKey, sortKey) }
