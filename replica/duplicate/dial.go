package duplicate

import (
	"context"
	"fmt"
	"net"
)

// dial connects to another cluster, over TCP only. The addresses come from a table setting and from the other
// cluster's replies, and neither may be allowed to make this server open a local socket path.
func (r *Runner) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if network != "tcp" {
		return nil, fmt.Errorf("cannot duplicate to the local socket %q; specify the meta servers as HOST:PORT", address)
	}
	return r.Env.Dial(ctx, network, address)
}
