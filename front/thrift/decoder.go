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
	// maxCallBytes has room for the largest value, 16 MiB, and for its keys.
	maxCallBytes = 20 << 20
	// maxHeaderBytes bounds the name of a method, which its answer repeats.
	maxHeaderBytes = 1 << 10
	// maxItems bounds a list.
	maxItems = 10_000
	// itemBytes is the memory that an item of a list takes beyond its bytes, decoded and as a kv.Mutation.
	itemBytes = 160
	// bufferBytes is the size of a connection's buffers. It must exceed maxItems; see ReadListBegin.
	bufferBytes = 16 << 10
)

var (
	errCallTooLarge = gateway.TooLarge.Because("the call is larger than %d MiB", maxCallBytes>>20)
	errTooManyItems = gateway.TooLarge.Because("a list has more than %d items", maxItems)
)

// message is a call as it has arrived.
type message struct {
	dialect.Header
	method
	args thrift.TStruct
	// refusal, unless nil, is the answer. The arguments may be incomplete then.
	refusal error
}

// decoder reads the calls of a connection. It is the protocol that generated code reads from, and adds the checks which
// that code lacks. Apache's protocols bound the depth, and let strings grow as their bytes arrive.
type decoder struct {
	thrift.TProtocol
	dialect dialect.Dialect
	in      input
	field   int16        // the id of the last field
	items   thrift.TType // the type of the items in the call's list
	refusal error        // of a call that can still be read to its end
}

// next reads a call of at most limit bytes. inStep is false if the start of the following call cannot be found.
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
	d.TProtocol = nil // the compact protocol has state
	m.refusal = d.explain(err)
	if !d.dialect.Framed {
		return m, false
	}
	_, err = d.in.from.Discard(size - d.in.used)
	return m, err == nil
}

// frameSize returns the size of the next frame, or limit for a transport without frames.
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
		return errors.New("the frame is longer than its call")
	}
	return err
}

// itemTypeOf returns the type of the items in a call's only list. Generated code would read any other as this one.
func itemTypeOf(args thrift.TStruct) thrift.TType {
	if _, ok := args.(*store.StoreMultiPutArgs); ok {
		return thrift.STRUCT
	}
	return thrift.STRING
}

// explain returns the answer to a call whose arguments could not be read.
func (d *decoder) explain(err error) error {
	if failure, ok := errors.AsType[gateway.Failure](err); ok {
		return failure
	}
	if errors.Is(err, errPastLimit) && !d.dialect.Framed {
		return errCallTooLarge
	}
	return protocolError(err)
}

// ReadFieldBegin remembers the field for Skip.
func (d *decoder) ReadFieldBegin(ctx context.Context) (name string, kind thrift.TType, id int16, err error) {
	name, kind, d.field, err = d.TProtocol.ReadFieldBegin(ctx)
	return name, kind, d.field, err
}

// Skip refuses the call. The field that generated code would ignore might be a condition or a filter.
func (d *decoder) Skip(ctx context.Context, kind thrift.TType) error {
	if d.refusal == nil {
		d.refusal = gateway.NotSupported.Because("the call has a field %d of type %v that this server does not support; "+
			"generate the client from the store.thrift of the server's release", d.field, kind)
	}
	return d.TProtocol.Skip(ctx, kind)
}

// ReadListBegin waits until a byte has arrived for each item, because generated code allocates by the result.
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

// input is the transport of a decoder. It bounds the bytes of a call, and charges for them as they arrive.
type input struct {
	thrift.TRichTransport // nil; it stands in for the methods that write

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
		return 0, err // io.ReadFull would drop an error that comes with all of its bytes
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
