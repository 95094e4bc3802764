package aerospike

import (
	"encoding/binary"
	"errors"
	"slices"
)

// Message is a request about records, or an answer. A frame of answers may have several.
//
//	0               1 … 4                 5           6              10
//	┌───────────────┬─────────────────────┬───────────┬──────────────┬──────
//	│ length 22, u8 │ info 1 to 4, u8 each│ result u8 │ generation u32│ …
//	└───────────────┴─────────────────────┴───────────┴──────────────┴──────
//	10             14            18            20                22
//	┬──────────────┬─────────────┬─────────────┬─────────────────┬────────┬────────────┐
//	│ TTL u32      │ timeout u32 │ fields u16  │ operations u16  │ fields │ operations │
//	┴──────────────┴─────────────┴─────────────┴─────────────────┴────────┴────────────┘
//	 in answers     in answers of
//	 an expiry      batches a row
type Message struct {
	Info1, Info2, Info3, Info4 byte
	Result                     uint8
	Generation                 uint32
	TTL                        uint32 // in requests seconds, or a special value; in answers since ExpiryEpochUnix
	Timeout                    uint32 // milliseconds
	FieldCount, OpCount        uint16
	Fields                     Fields
	Ops                        []byte // as kv.CutOp has them
}

const (
	// MessageHeaderLen is the length of a message without fields and operations.
	MessageHeaderLen = 22
	// ExpiryEpochUnix is the Unix second from which answers count the expiry of a
	// record: 2010-01-01 UTC.
	ExpiryEpochUnix = 1262304000
)

// Bits of Info1.
const (
	Info1Read     = 0x01
	Info1GetAll   = 0x02
	Info1Batch    = 0x08
	Info1NoBins   = 0x20
	Info1Compress = 0x80
)

// Bits of Info2.
const (
	Info2Write             = 0x01
	Info2Delete            = 0x02
	Info2GenerationEqual   = 0x04
	Info2GenerationGreater = 0x08
	Info2DurableDelete     = 0x10
	Info2CreateOnly        = 0x20
	Info2RespondAllOps     = 0x80
)

// Bits of Info3.
const (
	Info3Last            = 0x01 // of the answers to a request
	Info3PartitionDone   = 0x04
	Info3UpdateOnly      = 0x08
	Info3CreateOrReplace = 0x10
	Info3ReplaceOnly     = 0x20
)

// FieldType says what a field is.
type FieldType byte

// The fields.
const (
	FieldNamespace       FieldType = 0
	FieldSet             FieldType = 1
	FieldUserKey         FieldType = 2
	FieldDigest          FieldType = 4
	FieldTransaction     FieldType = 5
	FieldQueryID         FieldType = 7
	FieldSocketTimeout   FieldType = 9
	FieldRecordsPerSec   FieldType = 10
	FieldPartitions      FieldType = 11 // u16 each, little-endian
	FieldDigests         FieldType = 12 // after which partitions are gone on with
	FieldMaxRecords      FieldType = 13
	FieldResumeValues    FieldType = 15 // in an index, i64 each, little-endian
	FieldIndexName       FieldType = 21
	FieldIndexRange      FieldType = 22
	FieldIndexContext    FieldType = 23
	FieldIndexExpression FieldType = 24
	FieldIndexType       FieldType = 26
	FieldModule          FieldType = 30
	FieldFunction        FieldType = 31
	FieldArguments       FieldType = 32 // a MessagePack list
	FieldFunctionMode    FieldType = 33
	FieldBinList         FieldType = 40 // by which older clients select the bins of a query
	FieldBatch           FieldType = 41
	FieldBatchWithSet    FieldType = 42
	FieldFilter          FieldType = 43
	FieldQueryText       FieldType = 44 // flags, and the filter of a query as text
	FieldErrorDetails    FieldType = 45 // in answers; see Details

	// FieldGeneration is Arion's own, for copies: the generation that a write gives the record, u32.
	FieldGeneration FieldType = 200
	// FieldJob is Arion's own, between servers: the kv.JobStep of a write of a background job.
	FieldJob FieldType = 201
	// FieldUpdated is Arion's own. In a query, with any content, it asks for the time at which each record
	// was last written; in the answers it holds that, in Unix milliseconds, u64.
	FieldUpdated FieldType = 202
)

// FunctionInBackground is the FieldFunctionMode of a job; an aggregation has another.
const FunctionInBackground = 2

// ErrMessage marks a message whose parts do not fill it exactly.
var ErrMessage = errors.New("malformed message")

// ParseMessage reads a message, which aliases b, and leaves what is behind it. The
// operations are as many as the message says; nobody has looked at them otherwise.
func ParseMessage(b []byte) (m Message, rest []byte, err error) {
	if len(b) < MessageHeaderLen || b[0] != MessageHeaderLen {
		return m, b, ErrMessage
	}
	m = Message{
		Info1: b[1], Info2: b[2], Info3: b[3], Info4: b[4], Result: b[5],
		Generation: binary.BigEndian.Uint32(b[6:]), TTL: binary.BigEndian.Uint32(b[10:]), Timeout: binary.BigEndian.Uint32(b[14:]),
		FieldCount: binary.BigEndian.Uint16(b[18:]), OpCount: binary.BigEndian.Uint16(b[20:]),
	}
	m.Fields, m.Ops, rest, err = ParseParts(b[MessageHeaderLen:], m.FieldCount, m.OpCount)
	return m, rest, err
}

// ParseParts reads some fields and the operations behind them.
func ParseParts(b []byte, fields, ops uint16) (f Fields, o, rest []byte, err error) {
	n, ok := span(b, fields)
	if !ok {
		return nil, nil, b, ErrMessage
	}
	f, b = Fields(b[:n:n]), b[n:]
	if n, ok = span(b, ops); !ok {
		return nil, nil, b, ErrMessage
	}
	return f, b[:n:n], b[n:], nil
}

// span returns the total size of the first parts length-prefixed items of b. It fails if one is
// truncated or empty, which guarantees that every field has a type byte.
func span(b []byte, parts uint16) (n int, ok bool) {
	for ; parts > 0; parts-- {
		if len(b)-n < 4 {
			return 0, false
		}
		size := binary.BigEndian.Uint32(b[n:])
		if size == 0 || uint64(size) > uint64(len(b)-n-4) {
			return 0, false
		}
		n += 4 + int(size)
	}
	return n, true
}

// Fields is a sequence of encoded fields: each is a u32 length, a type byte and a value, and the
// length includes the type byte. The methods trust the lengths and may panic unless the bytes come
// from a parser of this package or from AppendField.
type Fields []byte

// Get returns the value of the first field of type t, which aliases f. The result is nil for an
// absent field, and empty but not nil for a field without a value.
func (f Fields) Get(t FieldType) []byte {
	for len(f) > 0 {
		end := 4 + int(binary.BigEndian.Uint32(f))
		if FieldType(f[4]) == t {
			return f[5:end:end]
		}
		f = f[end:]
	}
	return nil
}

// Without returns a copy without the fields of some types, and how many fields that has.
func (f Fields) Without(types ...FieldType) (left Fields, n uint16) {
	for len(f) > 0 {
		end := 4 + int(binary.BigEndian.Uint32(f))
		if !slices.Contains(types, FieldType(f[4])) {
			left, n = append(left, f[:end]...), n+1
		}
		f = f[end:]
	}
	return left, n
}

// Uint32 is the value of a field with a number, or 0.
func (f Fields) Uint32(t FieldType) uint32 {
	if v := f.Get(t); len(v) == 4 {
		return binary.BigEndian.Uint32(v)
	}
	return 0
}

// Uint64 is the same for longer ones.
func (f Fields) Uint64(t FieldType) uint64 {
	if v := f.Get(t); len(v) == 8 {
		return binary.BigEndian.Uint64(v)
	}
	return 0
}

// AppendHeader appends the head of the message. Fields and operations must follow, as many
// as it says.
func (m *Message) AppendHeader(dst []byte) []byte {
	dst = append(dst, MessageHeaderLen, m.Info1, m.Info2, m.Info3, m.Info4, m.Result)
	dst = binary.BigEndian.AppendUint32(dst, m.Generation)
	dst = binary.BigEndian.AppendUint32(dst, m.TTL)
	dst = binary.BigEndian.AppendUint32(dst, m.Timeout)
	dst = binary.BigEndian.AppendUint16(dst, m.FieldCount)
	return binary.BigEndian.AppendUint16(dst, m.OpCount)
}

// AppendField appends a field.
func AppendField(dst []byte, t FieldType, value []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(1+len(value)))
	return append(append(dst, byte(t)), value...)
}

// AppendOp appends an operation in the layout shown at kv.CutOp. particle is the type of the value.
// The name must not exceed 255 bytes.
func AppendOp[Name string | []byte](dst []byte, code, particle byte, name Name, value []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(4+len(name)+len(value)))
	dst = append(append(dst, code, particle, 0, byte(len(name))), name...)
	return append(dst, value...)
}
