// Package rdb reads the format in which Redis and Valkey save their data: whole files with a [Reader], and
// the value of one key, as DUMP gives it, with [ParseDump]. It decodes strings and hashes, and steps over
// the other types.
//
// The input may be hostile. Memory is allocated for bytes that have arrived, never for a stated length.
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

// MaxString is the length of the longest name or value that a Reader returns. It also bounds a small hash,
// which is stored as one string.
const MaxString = 32 << 20

var (
	// ErrTooLarge is for data beyond MaxString, or beyond the limit given to ParseDump.
	ErrTooLarge = errors.New("too large")
	// ErrChecksum is for data that do not match their checksum.
	ErrChecksum = errors.New("the checksum does not match")
)

// Type is the type of a key, as Redis's TYPE names it.
type Type string

// The types that have fields.
const (
	String Type = "string"
	Hash   Type = "hash"
)

// Key is a key without its value. Keys and fields are returned even if they have expired.
type Key struct {
	Database int
	Name     []byte
	Type     Type
	ExpiryMS int64 // Unix milliseconds; 0 = none
}

// Field is a field of a hash. A string is one Field with a nil Name. The bytes belong to the caller.
type Field struct {
	Name, Value []byte
	ExpiryMS    int64 // the field's own, in Unix milliseconds; 0 = none
}

// The bytes that stand in place of an encoding, and begin something other than a key.
const (
	opKeyMetadata  = 243 // in Valkey: a job that imports slots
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
	magicLen = 9 // with the version
	// firstWithChecksum and firstOfValkey are versions of the format. From the latter on, Valkey gives some
	// numbers another meaning than Redis.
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

// Reader reads the keys of a file in order, and holds no more than one field of a large hash.
//
// After ErrTooLarge it can go on behind the key or field. Every other error is final, and names the offset.
type Reader struct {
	d        decoder
	value    value // of the current key
	database int
	ended    bool
}

// NewReader reads the header of a file.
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

// Trailing reports, after Next has returned io.EOF, whether more bytes follow. In an append-only file these
// are the commands since the snapshot.
func (r *Reader) Trailing() bool {
	_, err := r.d.in.Peek(1)
	return err == nil
}

// Next skips what is left of the current key and returns the following one. It returns io.EOF at the end of
// the file, once the checksum has been verified.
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

// begin reads the name of a key and the head of its value.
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
	if stated := d.littleEndian(8); stated != 0 && stated != computed { // 0 if the server has rdbchecksum off
		d.fail(ErrChecksum)
	}
}

// skipMetadata steps over what op begins, and returns true, unless op is the encoding of a key.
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
		d.skipString()
		d.skipString()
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

// FieldCost is what ParseDump counts for a field beside its bytes.
const FieldCost = 64

// ParseDump decodes the reply of DUMP. Other types than String and Hash have no fields. It fails with
// ErrTooLarge if the fields take more than maxBytes.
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
