package mux

import (
	"context"
	"net"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/internal/resolver"
)

// Dialer connects as a Pool does by default, for those who wrap that in Options.Dial. The zero value is ready for use.
// Its memory grows with the number of addresses.
type Dialer struct {
	names resolver.Cache
	dials sync.Map // address -> *atomic.Uint32
}

// Dial connects to addr. If its host has several IP addresses, each call begins with another one, because a server that
// hangs still accepts connections.
func (d *Dialer) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	dials, _ := d.dials.LoadOrStore(addr, new(atomic.Uint32))
	return d.names.Dial(ctx, network, addr, uint(dials.(*atomic.Uint32).Add(1)-1))
}
