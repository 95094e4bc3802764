package base

import (
	"cmp"
	"context"
	"net"
	"strconv"

	"github.com/apache/thrift/lib/go/thrift"
)

// Kinds of a HostPort.
const (
	HostPortNone   int8 = 0
	HostPortSingle int8 = 1
)

// HostPort is an address whose host may be a name: i32 length, host text, u16
// port, i8 kind. Readers trip over kind 0, so leave such a field out.
type HostPort struct {
	Host string
	Port uint16
	Kind int8
}

// IsZero reports that there is no address.
func (h *HostPort) IsZero() bool { return h == nil || h.Kind == HostPortNone }

// Read decodes host, port and kind, which have no field headers.
func (h *HostPort) Read(ctx context.Context, p thrift.TProtocol) (err error) {
	if h.Host, err = p.ReadString(ctx); err != nil {
		return err
	}
	port, err := p.ReadI16(ctx)
	if err != nil {
		return err
	}
	h.Port = uint16(port)
	h.Kind, err = p.ReadByte(ctx)
	return err
}

// Write encodes the address. Nil is written with kind 0, which peers cannot read.
func (h *HostPort) Write(ctx context.Context, p thrift.TProtocol) error {
	v := cmp.Or(h, &HostPort{})
	if err := p.WriteString(ctx, v.Host); err != nil {
		return err
	}
	if err := p.WriteI16(ctx, int16(v.Port)); err != nil {
		return err
	}
	return p.WriteByte(ctx, v.Kind)
}

// String gives "host:port", or "" for none.
func (h *HostPort) String() string {
	if h.IsZero() {
		return ""
	}
	return net.JoinHostPort(h.Host, strconv.Itoa(int(h.Port)))
}

// HostPortOf converts "host:port" to the protocol's newer form of an address, which keeps the name
// unresolved. It returns nil for any other text.
func HostPortOf(text string) *HostPort {
	host, portText, err := net.SplitHostPort(text)
	port, err2 := strconv.ParseUint(portText, 10, 16)
	if err != nil || err2 != nil || host == "" {
		return nil
	}
	return &HostPort{Host: host, Port: uint16(port), Kind: HostPortSingle}
}
