package mux

import (
	"context"
	"net"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/internal/resolver"
)

// dialer is a Pool's default way to connect. The zero value is ready for use. Its memory use grows with the number of
// distinct addresses.
type dialer struct {
	names resolver.Cache
	dials sync.Map // address -> *atomic.Uint32
}

type dialerKey struct{}

// DefaultDial connects as the calling Pool would without Options.Dial, for functions that wrap that behaviour. Pools
// do not share cached addresses, because a new client must not choose its cluster by an address that may be stale.
//
// If the host has several IP addresses, successive calls start with different ones, because a hung server still
// accepts connections and would otherwise always be chosen.
func DefaultDial(ctx context.Context, network, addr string) (net.Conn, error) {
	d, ok := ctx.Value(dialerKey{}).(*dialer)
	if !ok {
		d = new(dialer)
	}
	dials, _ := d.dials.LoadOrStore(addr, new(atomic.Uint32))
	return d.names.Dial(ctx, network, addr, uint(dials.(*atomic.Uint32).Add(1)-1))
}
