package reads

import (
	"context"
	"encoding/binary"
	"errors"

	"github.com/apache/thrift/lib/go/thrift"

	"github.com/arionkv/arion/idl/pegasus/binproto"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// keyValue encodes records as the key_value struct of rrdb.thrift:
//
//	┌────────────┬─────────┬─────┬────────────┬─────────┬───────┬──────────────────┬──────┐
//	│ 0c 00 01   │ u32 BE  │ key │ 0c 00 02   │ u32 BE  │ value │ 08 00 03, u32 BE │  00  │
//	│ struct, 1  │ length  │     │ struct, 2  │ length  │       │ expiry, if asked │ STOP │
//	└────────────┴─────────┴─────┴────────────┴─────────┴───────┴──────────────────┴──────┘
type keyValue struct{ expiry bool }

// fullData encodes records as the full_data struct of rrdb.thrift, which has three blob fields: hash key,
// sort key and value.
type fullData struct{}

// The shared encoders. They are pointers because interface method calls are cheaper with a pointer receiver.
var (
	keyValues           = &keyValue{}
	keyValuesWithExpiry = &keyValue{expiry: true}
	fullDatas           = &fullData{}
)

const (
	fieldLen = 3
	blobHead = fieldLen + 4
	// overhead is the maximum number of framing bytes per record, for both key_value and full_data.
	overhead = 3*blobHead + 1
)

// AppendRecord implements kv.Encoder.
func (e *keyValue) AppendRecord(dst, key []byte, r *kv.Record) []byte {
	dst = appendBlob(dst, 1, key)
	dst = appendBlob(dst, 2, r.Value)
	if e.expiry {
		dst = binary.BigEndian.AppendUint32(append(dst, thrift.I32, 0, 3), r.Expire)
	}
	return append(dst, thrift.STOP)
}

// Overhead implements kv.Encoder.
func (*keyValue) Overhead() int { return overhead }

// AppendRecord implements kv.Encoder.
func (*fullData) AppendRecord(dst, encoded []byte, r *kv.Record) []byte {
	hashKey, sortKey, _ := key.Decode(encoded) // cannot fail: BatchGetQuery encoded the key
	dst = appendBlob(dst, 1, hashKey)
	dst = appendBlob(dst, 2, sortKey)
	dst = appendBlob(dst, 3, r.Value)
	return append(dst, thrift.STOP)
}

// Overhead implements kv.Encoder.
func (*fullData) Overhead() int { return overhead }

func appendBlob(dst []byte, id byte, b []byte) []byte {
	n := uint32(len(b))
	dst = append(dst, thrift.STRUCT, 0, id, byte(n>>24), byte(n>>16), byte(n>>8), byte(n))
	return append(dst, b...)
}

// Scan context IDs with special meanings.
const (
	scanFinished = -1
	noContext    = 0 // used in error replies
)

// RowsReply is the reply to a multi-record read. It is encoded as one of these structs from rrdb.thrift:
// multi_get_response or batch_get_response, which have the same layout, or scan_response. The rows must be
// released after their last use.
type RowsReply struct {
	Origin
	kv.Rows
	Scan bool // encode as a scan_response
	// EndSlot, if not 0, is the exclusive upper bound of the slots that the scan covers.
	EndSlot int32
	Extent  string // an acl.Extent
}

// contextID returns the cursor for the client's next scan call. A scan that failed or hit the time
// limit cannot be continued.
func (p *RowsReply) contextID() int64 {
	switch {
	case p.Status != kv.OK:
		return noContext
	case p.Open == 0:
		return scanFinished
	}
	return int64(p.Open)
}

// EncodedSize returns an upper bound on the bytes that Write produces.
func (p *RowsReply) EncodedSize() int {
	const fields = 72
	size := fields + len(p.Server) + len(p.Extent)
	if p.Encoded != nil {
		size += p.Count*overhead + p.Bytes
	}
	return size
}

// errCodec is returned for any Thrift protocol other than binproto, and for attempts to decode a reply.
var errCodec = errors.New(
	"unsupported codec: requests must be read with a binproto.Reader, and replies written with a binproto.Writer")

// Read implements frame.Message. It always fails, because servers never decode this reply.
func (p *RowsReply) Read(context.Context, thrift.TProtocol) error { return errCodec }

// Write implements frame.Message.
func (p *RowsReply) Write(ctx context.Context, to thrift.TProtocol) error {
	w, ok := to.(*binproto.Writer)
	if !ok {
		return errCodec
	}
	i32 := func(id int16, v int32) {
		w.FieldHeader(thrift.I32, id)
		w.Buf = binary.BigEndian.AppendUint32(w.Buf, uint32(v))
	}
	i32(1, kvcode.StatusOf(p.Status))
	p.writeRecords(w)
	id := int16(3)
	if p.Scan {
		w.FieldHeader(thrift.I64, id)
		w.Buf = binary.BigEndian.AppendUint64(w.Buf, uint64(p.contextID()))
		id++
	}
	i32(id, p.TableID)
	i32(id+1, p.PartitionIndex)
	w.FieldHeader(thrift.STRING, 6)
	if err := w.WriteString(ctx, p.Server); err != nil {
		return err
	}
	if p.CountOnly {
		i32(7, int32(p.Count))
	}
	if p.EndSlot > 0 {
		i32(endSlotField, p.EndSlot)
	}
	kvcode.WriteExtent(w, p.Extent)
	w.Stop()
	return nil
}

// endSlotField is the id of the field that Arion adds to scan_response.
const endSlotField = 100

func (p *RowsReply) writeRecords(w *binproto.Writer) {
	w.FieldHeader(thrift.LIST, 2)
	w.Buf = append(w.Buf, thrift.STRUCT)
	if p.Encoded == nil {
		w.Buf = binary.BigEndian.AppendUint32(w.Buf, 0)
		return
	}
	w.Buf = p.Encoded.AppendTo(binary.BigEndian.AppendUint32(w.Buf, uint32(p.Count)))
}
