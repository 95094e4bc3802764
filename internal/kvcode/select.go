package kvcode

import (
	"context"
	"encoding/binary"
	"errors"

	"github.com/apache/thrift/lib/go/thrift"

	"github.com/arionkv/arion/idl/pegasus/binproto"
	"github.com/arionkv/arion/kv"
)

// SelectReply is the reply to RPC_ARION_SELECT, for rows encoded by a kv.RowEncoder. It is sent as a blob,
// which is written directly into the connection's buffer.
type SelectReply struct {
	kv.Rows
	Extent string // an acl.Extent
	// HashKeysExpire means that some hash key of the shard may expire as a whole, and DefaultTTL that the table has a
	// default TTL. Both are reported only in the mode kv.SelectPlan.
	HashKeysExpire, DefaultTTL bool
}

var errSelectCodec = errors.New("a select reply must be written with a binproto.Writer and read as a blob")

// EncodedSize implements frame.Sized.
func (r *SelectReply) EncodedSize() int {
	const usualHead = 128
	return usualHead + len(r.Next) + r.Bytes + min(r.Count, r.Bytes)*kv.RowEncoder{}.Overhead()
}

// Read implements frame.Message.
func (*SelectReply) Read(context.Context, thrift.TProtocol) error { return errSelectCodec }

// Write implements frame.Message.
func (r *SelectReply) Write(_ context.Context, to thrift.TProtocol) error {
	w, ok := to.(*binproto.Writer)
	if !ok {
		return errSelectCodec
	}
	lengthAt := len(w.Buf)
	w.Buf = binary.BigEndian.AppendUint32(w.Buf, 0)
	start := len(w.Buf)
	w.Buf = append(w.Buf, byte(StatusOf(r.Status)))
	if r.Selected != nil {
		w.Buf = r.Selected.AppendTo(w.Buf)
	}
	if r.Encoded != nil {
		w.Buf = r.Encoded.AppendTo(w.Buf)
	}
	binary.BigEndian.PutUint32(w.Buf[lengthAt:], uint32(len(w.Buf)-start))
	WriteExtent(w, r.Extent)
	const hashKeysExpireField, defaultTTLField = 102, 103
	writeIfTrue(w, hashKeysExpireField, r.HashKeysExpire)
	writeIfTrue(w, defaultTTLField, r.DefaultTTL)
	return nil
}

func writeIfTrue(w *binproto.Writer, field int16, value bool) {
	if value {
		w.FieldHeader(thrift.BOOL, field)
		w.Buf = append(w.Buf, 1)
	}
}

// WriteExtent appends e, the acl.Extent that describes which part of the table the user may read, to a scan
// or select reply. It writes nothing if the user may read the whole table.
func WriteExtent(w *binproto.Writer, e string) {
	const extentField = 101
	if e != "" {
		w.FieldHeader(thrift.STRING, extentField)
		w.Buf = append(binary.BigEndian.AppendUint32(w.Buf, uint32(len(e))), e...)
	}
}
