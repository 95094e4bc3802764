package thrift

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/apache/thrift/lib/go/thrift"

	"github.com/arionkv/arion/idl/thrift/dialect"
	"github.com/arionkv/arion/idl/thrift/store"
	"github.com/arionkv/arion/replica/gateway"
)

const (
	// maxCallBytes is the maximum size of a call. It is large enough for the largest value (16 MiB) and its
	// keys.
	maxCallBytes = 20 << 20
	// maxHeaderBytes is the maximum size of a message header. It limits the method name, which is echoed in the
	// reply.
	maxHeaderBytes = 1 << 10
	// maxItems is the maximum number of items in a list.
	maxItems = 10_000
	// itemBytes is the memory overhead of a list item in addition to its data. It covers both the decoded item
	// and its kv.Mutation.
	itemBytes = 160
	// bufferBytes is the size of a connection's read and write buffers. It must be greater than maxItems; see
	// ReadListBegin.
	bufferBytes = 16 << 10
)

var (
	errCallTooLarge = gateway.TooLarge.Because("the call is larger than %d MiB", maxCallBytes>>20)
	errTooManyItems = gateway.TooLarge.Because("a list has more than %d items", maxItems)
)

// message is a decoded Thrift call.
type message struct {
	dialect.Header
	method
	args thrift.TStruct
	// refusal, if not nil, is the error to reply with instead of running the call. args may be incomplete in
	// that case.
	refusal error
}

// decoder reads calls from a connection. It wraps the Thrift protocol that the generated code reads from, and
// adds the checks that the generated code lacks. Apache Thrift's protocols already limit nesting depth, and
// allocate strings only as their bytes arrive.
type decoder struct {
	thrift.TProtocol
	dialect dialect.Dialect
	in      input
	field   int16        // ID of the last field read
	items   thrift.TType // expected item type of the call's list argument
	refusal error        // error for a call that is invalid but can still be read to its end
}

// next reads the next call, whose size in bytes must not exceed the given limit. The Boolean result is false if
// the start of the following call cannot be found. The connection must then be closed.
func (d *decoder) next(limit int) (m message, inStep bool) {
	if d.TProtocol == nil {
		d.TProtocol = d.dialect.Protocol(&d.in)
	}
	d.in.used, d.refusal = 0, nil
	size, err := d.frameSize(limit)
	if err == nil {
		d.in.limit = min(size, maxHeaderBytes)
		m.Header, err = d.header()
	}
	if err != nil {
		m.refusal = protocolError(err)
		return m, false
	}
	d.in.limit = size
	err = errCallTooLarge
	if size <= limit {
		err = d.arguments(&m)
	}
	if err == nil {
		m.refusal = d.refusal
		return m, true
	}
	d.TProtocol = nil // recreate it for the next call: the compact protocol is stateful
	m.refusal = d.explain(err)
	if !d.dialect.Framed {
		return m, false
	}
	_, err = d.in.from.Discard(size - d.in.used)
	return m, err == nil
}

// frameSize reads the frame header and returns the size of the frame. For an unframed transport, it returns
// limit.
func (d *decoder) frameSize(limit int) (int, error) {
	if !d.dialect.Framed {
		return limit, nil
	}
	head, err := d.in.from.Peek(dialect.FrameHeaderBytes)
	if err != nil {
		return 0, err
	}
	size := int(min(binary.BigEndian.Uint32(head), math.MaxInt32))
	_, err = d.in.from.Discard(len(head))
	return size, err
}

func (d *decoder) header() (dialect.Header, error) {
	name, kind, sequence, err := d.ReadMessageBegin(context.Background())
	if err == nil && kind != thrift.CALL {
		err = errors.New("the message is not a call that expects a reply")
	}
	return dialect.Header{Method: name, Sequence: sequence}, err
}

func (d *decoder) arguments(m *message) (err error) {
	m.method = methods[m.Method]
	if m.serve == nil {
		d.refusal = unknownMethod(m.Method)
		err = d.Skip(context.Background(), thrift.STRUCT)
	} else {
		m.args = m.newArgs()
		d.items = itemTypeOf(m.args)
		err = m.args.Read(context.Background(), d)
	}
	if err == nil && d.dialect.Framed && d.in.used < d.in.limit {
		return errors.New("the frame has extra bytes after the call")
	}
	return err
}

// itemTypeOf returns the expected item type of a call's list argument; a call has at most one. The generated
// code does not check the type, and would misread items of any other type.
func itemTypeOf(args thrift.TStruct) thrift.TType {
	if _, ok := args.(*store.StoreMultiPutArgs); ok {
		return thrift.STRUCT
	}
	return thrift.STRING
}

// explain converts an error from reading a call's arguments to the error that is sent to the client.
func (d *decoder) explain(err error) error {
	if failure, ok := errors.AsType[gateway.Failure](err); ok {
		return failure
	}
	if errors.Is(err, errPastLimit) && !d.dialect.Framed {
		return errCallTooLarge
	}
	return protocolError(err)
}

// ReadFieldBegin reads a field header and saves the field ID for the error message in Skip.
func (d *decoder) ReadFieldBegin(ctx context.Context) (name string, kind thrift.TType, id int16, err error) {
	name, kind, d.field, err = d.TProtocol.ReadFieldBegin(ctx)
	return name, kind, d.field, err
}

// Skip skips an unknown field and marks the call as rejected. The generated code would silently ignore the
// field, but it might be a condition or a filter.
func (d *decoder) Skip(ctx context.Context, kind thrift.TType) error {
	if d.refusal == nil {
		d.refusal = gateway.NotSupported.Because("the call has a field %d of type %v that this server does not support; "+
			"generate the client from the store.thrift of the server's release", d.field, kind)
	}
	return d.TProtocol.Skip(ctx, kind)
}

// ReadListBegin reads and validates a list header. The generated code allocates memory for the declared size,
// so ReadListBegin first waits until at least one byte per item has arrived.
func (d *decoder) ReadListBegin(ctx context.Context) (thrift.TType, int, error) {
	kind, size, err := d.TProtocol.ReadListBegin(ctx)
	switch {
	case err != nil:
		return kind, 0, err
	case size > d.in.limit-d.in.used:
		return kind, 0, errPastLimit
	case size > 0 && kind != d.items:
		return kind, 0, fmt.Errorf("a list has items of type %v instead of %v", kind, d.items)
	case size > maxItems:
		d.refusal = cmp.Or(d.refusal, errTooManyItems)
		for ; size > 0 && err == nil; size-- {
			err = d.Skip(ctx, kind)
		}
		return kind, 0, err
	}
	if _, err := d.in.from.Peek(size); err != nil {
		return kind, 0, err
	}
	return kind, size, d.in.charge(size * itemBytes)
}

var errPastLimit = errors.New("a value extends past the end of the message")

// input is the Thrift transport that a decoder reads from. It limits the size of a call, and reserves memory
// for the bytes as they arrive.
type input struct {
	thrift.TRichTransport // always nil; embedded only to provide the unused write methods

	from        *bufio.Reader
	charge      func(bytes int) error
	used, limit int
	one         [1]byte
}

func (in *input) Read(b []byte) (int, error) {
	if in.used == in.limit {
		return 0, errPastLimit
	}
	n, err := in.from.Read(b[:min(len(b), in.limit-in.used)])
	in.used += n
	if n == 0 {
		return 0, err
	}
	if err := in.charge(n); err != nil {
		return 0, err // return 0, because io.ReadFull ignores an error once it has all the bytes
	}
	return n, nil
}

func (in *input) ReadByte() (byte, error) {
	_, err := io.ReadFull(in, in.one[:])
	return in.one[0], err
}

func (*input) RemainingBytes() uint64 { return math.MaxUint64 }
func (*input) Open() error            { return nil }
func (*input) IsOpen() bool           { return true }
func (*input) Close() error           { return nil }
