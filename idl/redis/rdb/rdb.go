// Package rdb reads the RDB format, in which Redis and Valkey save their data. Use a [Reader] for a whole
// file, and [ParseDump] for the value of one key as returned by DUMP. The package decodes strings and hashes,
// and skips the other types.
//
// The input may be untrusted. Memory is allocated only for bytes that have actually been read, never on the
// basis of a declared length.
package rdb

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strconv"
)

// MaxString is the maximum length of a name or value that a Reader returns. It also limits the total size of
// a small hash, which is stored as one string.
const MaxString = 32 << 20

var (
	// ErrTooLarge is returned for data that exceeds MaxString, or the limit passed to ParseDump.
	ErrTooLarge = errors.New("too large")
	// ErrChecksum is returned for data that does not match its checksum.
	ErrChecksum = errors.New("the checksum does not match")

	errAppendOnlyBase = errors.New("the file is the base of an append-only directory, and lacks the changes in that " +
		"directory's other files; run BGSAVE and import the file that it writes, or use copy_redis")
	errHashTemplates = errors.New("the data uses the hash templates of Redis 8.10, which are not supported; " +
		"copy_redis reads such hashes from a running server")
)

// Type is the type of a key, as reported by the Redis command TYPE.
type Type string

// The types whose values this package decodes into fields.
const (
	String Type = "string"
	Hash   Type = "hash"
)

// Key describes a key, without its value. Keys and fields are returned even if they have expired.
type Key struct {
	Database int
	Name     []byte
	Type     Type
	ExpiryMS int64 // in Unix milliseconds; 0 if the key does not expire
}

// Field is a field of a hash. A string value is returned as a single Field with a nil Name. The caller owns
// the byte slices.
type Field struct {
	Name, Value []byte
	ExpiryMS    int64 // the field's own expiry time in Unix milliseconds; 0 if it has none
}

// The opcodes. An opcode appears in place of a key's encoding byte, and starts an item other than a key.
const (
	opHashTemplate = 242
	opKeyMetadata  = 243 // in Valkey, this opcode describes a slot import job
	opSlotInfo     = 244
	opFunctions    = 245
	opModuleData   = 247
	opIdleTime     = 248
	opFrequency    = 249
	opProperty     = 250
	opDatabaseSize = 251
	opExpiryMS     = 252
	opExpirySec    = 253
	opSelect       = 254
	opEnd          = 255
)

const (
	magicLen = 9 // including the version digits
	// firstWithChecksum is the first format version that has a checksum. firstOfValkey is the first
	// Valkey-specific version, in which some numbers have a different meaning than in Redis.
	firstWithChecksum = 5
	firstOfValkey     = 80
)

func versionOf(head []byte) (version uint64, ok bool) {
	for _, magic := range []string{"REDIS00", "VALKEY0"} {
		if len(head) >= magicLen && bytes.HasPrefix(head, []byte(magic)) {
			version, err := strconv.ParseUint(string(head[len(magic):magicLen]), 10, 8)
			return version, err == nil
		}
	}
	return 0, false
}

// Reader reads the keys of an RDB file in order. It holds at most one field of a large hash in memory.
//
// After ErrTooLarge, reading can continue with the next key or field. Every other error is permanent, and
// includes the file offset.
type Reader struct {
	d        decoder
	value    value // the value of the current key
	database int
	ended    bool
}

// NewReader reads the header of an RDB file and returns a Reader for its keys.
func NewReader(in io.Reader) (*Reader, error) {
	r := &Reader{d: decoder{in: bufio.NewReaderSize(in, chunk), maxString: MaxString}}
	var ok bool
	if r.d.version, ok = versionOf(r.d.bytes(magicLen)); !ok && r.d.err == nil {
		return nil, errors.New("the file does not start with an RDB header")
	}
	return r, r.d.err
}

// Offset returns the number of bytes that have been consumed.
func (r *Reader) Offset() int64 { return r.d.offset }

// Trailing reports whether more bytes follow the RDB data. Call it after Next has returned io.EOF. In an
// append-only file, these bytes are the commands that were executed after the snapshot.
func (r *Reader) Trailing() bool {
	_, err := r.d.in.Peek(1)
	return err == nil
}

// Next skips the rest of the current key and returns the next key. At the end of the file, it verifies the
// checksum and returns io.EOF.
func (r *Reader) Next() (Key, error) {
	d := &r.d
	r.value.skip(d)
	var k Key
	for d.err == nil && !r.ended {
		switch op := d.byte(); op {
		case opEnd:
			r.end()
		case opExpiryMS:
			k.ExpiryMS = max(int64(d.littleEndian(8)), 1)
		case opExpirySec:
			k.ExpiryMS = max(1000*int64(d.littleEndian(4)), 1)
		case opSelect:
			r.database = int(uint32(d.number()))
		default:
			if !d.skipMetadata(op) {
				return r.begin(k, op)
			}
		}
	}
	if d.err != nil {
		return Key{}, d.err
	}
	return Key{}, io.EOF
}

// begin reads the name of a key and the header of its value.
func (r *Reader) begin(k Key, encoding byte) (Key, error) {
	d := &r.d
	name, fits := d.string()
	k.Database, k.Name, k.Type = r.database, name, r.value.begin(d, encoding)
	switch {
	case d.err != nil:
		return k, d.err
	case !fits:
		return k, fmt.Errorf("the name of a key is %w", ErrTooLarge)
	}
	return k, nil
}

// Field returns the next field of the current key, or io.EOF. Only strings and hashes have fields.
func (r *Reader) Field() (Field, error) { return r.value.next(&r.d) }

func (r *Reader) end() {
	d := &r.d
	if r.ended = true; d.version < firstWithChecksum {
		return
	}
	computed := d.checksum
	// the stored checksum is 0 if the server has rdbchecksum disabled
	if stated := d.littleEndian(8); stated != 0 && stated != computed {
		d.fail(ErrChecksum)
	}
}

// skipMetadata skips the item that the opcode op starts, and returns true. It returns false if op is the
// encoding of a key instead.
func (d *decoder) skipMetadata(op byte) bool {
	switch op {
	case opKeyMetadata:
		d.skipKeyMetadata()
	case opSlotInfo:
		d.skipNumbers(3)
	case opFunctions:
		d.skipString()
	case opModuleData:
		d.number()
		d.skipModuleValues()
	case opIdleTime:
		d.number()
	case opFrequency:
		d.byte()
	case opProperty:
		name, _ := d.string()
		value, _ := d.string()
		if string(name) == "aof-base" && string(value) == "1" {
			d.fail(errAppendOnlyBase)
		}
	case opHashTemplate: // it has no name, so it must not be read as a key
		d.skipValue(op)
	case opDatabaseSize:
		d.skipNumbers(2)
	default:
		return false
	}
	return true
}

func (d *decoder) skipKeyMetadata() {
	if d.valkey() {
		d.skipString()
		d.each(func() { d.skipNumbers(2) })
		return
	}
	d.each(func() {
		d.skip(4)
		d.skipModuleValues()
	})
}

// FieldCost is the overhead in bytes that ParseDump counts for each field, in addition to its name and value.
const FieldCost = 64

// ParseDump decodes the reply to a DUMP command. It returns fields only for the types String and Hash. It
// fails with ErrTooLarge if the fields need more than maxBytes.
//
//	┌─────────────┬───────┬────────────────┬─────────────────┐
//	│ encoding u8 │ value │ version u16 LE │ checksum u64 LE │
//	└─────────────┴───────┴────────────────┴─────────────────┘
func ParseDump(payload []byte, maxBytes int) (Type, []Field, error) {
	end := len(payload) - 2 - 8
	if end < 0 || checksum(0, payload[:end+2]) != binary.LittleEndian.Uint64(payload[end+2:]) {
		return "", nil, ErrChecksum
	}
	d := &decoder{
		in: bufio.NewReaderSize(bytes.NewReader(payload[:end]), min(end, chunk)), maxString: maxBytes,
		version: uint64(binary.LittleEndian.Uint16(payload[end:])),
	}
	encoding := d.byte()
	if encoding == opKeyMetadata {
		d.skipKeyMetadata()
		encoding = d.byte()
	}
	var v value
	t := v.begin(d, encoding)
	fields, err := v.all(d, maxBytes)
	if err == nil && d.offset != int64(end) {
		return t, nil, errors.New("unexpected bytes after the value")
	}
	return t, fields, err
}
