package duplicate

import (
	"context"
	"fmt"
	"net"
)

// dial connects to another cluster. Its addresses come from a table's setting and from that cluster's replies, and
// neither may make this server open a path.
func (r *Runner) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if network != "tcp" {
		return nil, fmt.Errorf("cannot duplicate to the local socket %q; specify the meta servers as HOST:PORT", address)
	}
	return r.Env.Dial(ctx, network, address)
}
