// Package discovery lets clients and servers discover the current meta servers after the configured ones
// have been replaced. It serves RPC_ARION_METAS on both kinds of server, and stores the list in a node's
// directory.
package discovery

import (
	"math/rand/v2"
	"net"
	"slices"
	"strconv"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/rpc"
)

// maxServers limits the number of replica servers listed in a reply. The caller needs only one of them to be
// running.
const maxServers = 16

// Serve handles RPC_ARION_METAS, using the given callback to build the reply. As with routing requests, the
// sender must have at least one permission on at least one table. A request may also contain table ids, to ask
// for the names of those tables. The ids are passed to the callback only if the sender is a server.
// The connection is bound to the server's cluster; see rpc.Request.BindToCluster.
func Serve(req *rpc.Request, guard *auth.Guard, cluster func() int64, known func(tables []int32) *arion.MetasResponse) {
	req.BindToCluster(cluster)
	q := arion.NewMetasRequest()
	if !req.DecodeOrFail(q) {
		return
	}
	if !guard.MayAnywhere(req.Who(), 0) {
		req.Fail(code.ACLDeny)
		return
	}
	if len(q.Tables) > 0 && guard.Enter(req.Who(), needs.Need{Scope: needs.ForNodes}) != nil {
		q.Tables = nil
	}
	r := known(q.Tables)
	r.Err, r.Metas, r.Servers = base.ErrorCodeOf(code.OK), shifted(r.Metas, req.PortOffset()), shifted(Some(r.Servers, maxServers), req.PortOffset())
	req.Reply(r)
}

// Some returns up to n of the addresses, chosen at random, in a new slice.
func Some(addrs []string, n int) []string {
	addrs = slices.Clone(addrs)
	rand.Shuffle(len(addrs), func(i, j int) { addrs[i], addrs[j] = addrs[j], addrs[i] })
	return addrs[:min(n, len(addrs))]
}

// shifted adds offset to the port of each address. It is used for clients of the anonymous port, which has
// the same offset from the regular port on every server.
func shifted(addrs []string, offset int) []string {
	out := make([]string, 0, len(addrs))
	for _, addr := range addrs {
		host, port, _ := net.SplitHostPort(addr)
		if n, err := strconv.Atoi(port); err == nil {
			out = append(out, net.JoinHostPort(host, strconv.Itoa(n+offset)))
		}
	}
	return out
}
