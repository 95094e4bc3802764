package oxia

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// audience describes the limitations of a client that affect what it is told. They are inferred from
// its user agent and from the name by which it calls the service.
type audience struct {
	// python listens to two assignments only, and hashes keys in a way of its own.
	python bool
	// sdk is Oxia's own client for Python, as opposed to a program with stubs of its own.
	sdk bool
	// noRetry clients never try a call again, those for Python and Node. Their gRPC libraries take a
	// list of addresses in the place of one.
	noRetry bool
	// java waits for a first message on every stream of notifications, and reconnects after 30 s without one.
	java bool
}

func audienceOf(ctx context.Context) audience {
	agent := strings.Join(metadata.ValueFromIncomingContext(ctx, "user-agent"), " ")
	method, _ := grpc.Method(ctx)
	python := strings.Contains(agent, "grpc-python")
	return audience{
		python: python, sdk: python && strings.Contains(method, olderName),
		noRetry: python || strings.Contains(agent, "grpc-node"), java: strings.Contains(agent, "grpc-java"),
	}
}

// servers are those to which a client is sent for a shard. It uses the first that accepts a
// connection, and stays there until the connection ends.
type servers []string

// serversOf returns the leader of a partition and, for a client that can be told of them, the other
// replicas. No follower is vital to a client then, and it gets over the end of a server by itself.
func (a audience) serversOf(n namespace, partition int) servers {
	all := append(servers{n.leaders[partition]}, n.others[partition]...)
	if !a.noRetry || all.scheme() == "" {
		return all[:1]
	}
	return all
}

// scheme returns that of gRPC's targets for a list of these addresses, or "" if there is none: host
// names cannot be listed.
func (s servers) scheme() string {
	var v4, v6 int
	for _, address := range s {
		switch a, err := netip.ParseAddrPort(address); {
		case err != nil:
			return ""
		case a.Addr().Is4():
			v4++
		default:
			v6++
		}
	}
	switch len(s) {
	case v4:
		return "ipv4:"
	case v6:
		return "ipv6:"
	}
	return ""
}

// target is what the client dials.
func (s servers) target() string {
	if len(s) == 1 {
		return s[0]
	}
	return s.scheme() + strings.Join(s, ",")
}

// covers reports whether a client that was told s would gain nothing from next.
func (s servers) covers(next servers) bool {
	return s[0] == next[0] && !slices.ContainsFunc(next, func(a string) bool { return !slices.Contains(s, a) })
}
