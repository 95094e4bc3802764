package console

import (
	"context"
	"errors"
	"net"
	"slices"

	"github.com/arionkv/arion/client"
)

var errSocket = errors.New("the console does not connect to Unix sockets: name the server as HOST:PORT")

// dial makes the connections of commands. Some commands take the address of a server, and a remote user must not make
// this process open a path. The addresses of the meta servers do not come from the user.
func (v *visitor) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if network != "tcp" && !slices.Contains(v.metas(), client.Local+address) {
		return nil, errSocket
	}
	var dialer net.Dialer
	return dialer.DialContext(ctx, network, address)
}
