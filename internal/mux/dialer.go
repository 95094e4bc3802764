package mux

import (
	"context"
	"net"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/internal/resolver"
)

// Dialer implements the default dialling behaviour of a Pool, for callers that want to wrap it in
// Options.Dial. The zero value is ready for use. Its memory use grows with the number of distinct addresses.
type Dialer struct {
	names resolver.Cache
	dials sync.Map // address -> *atomic.Uint32
}

// Dial connects to addr. If the host has several IP addresses, successive calls start with different ones,
// because a hung server still accepts connections and would otherwise always be chosen.
func (d *Dialer) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	dials, _ := d.dials.LoadOrStore(addr, new(atomic.Uint32))
	return d.names.Dial(ctx, network, addr, uint(dials.(*atomic.Uint32).Add(1)-1))
}
