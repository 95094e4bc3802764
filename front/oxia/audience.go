package oxia

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// audience describes the limitations of a client library that affect what the server sends to it. They are
// inferred from the client's user agent and from the gRPC service name that it calls.
type audience struct {
	// python is set for Python clients. They read only the first two shard assignments, and hash keys
	// differently from the other clients.
	python bool
	// sdk is set for Oxia's official Python client, as opposed to a Python program that uses its own gRPC
	// stubs.
	sdk bool
	// noRetry is set for the Python and Node clients, which never retry a call. Their gRPC libraries accept a
	// list of addresses instead of a single address.
	noRetry bool
	// java is set for the Java client. It waits for an initial message on every notification stream, and
	// reconnects if none arrives within 30 s.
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

// servers lists the addresses that a client is given for one shard. The client uses the first server that
// accepts a connection, and keeps using it until the connection closes.
type servers []string

// serversOf returns the addresses that a client should use for a partition, starting with the leader. If the
// client accepts a list of addresses, the addresses of the other replicas are appended. Such a client does not
// depend on any single follower, and fails over by itself when a server stops.
func (a audience) serversOf(n namespace, partition int) servers {
	all := append(servers{n.leaders[partition]}, n.others[partition]...)
	if !a.noRetry || all.scheme() == "" {
		return all[:1]
	}
	return all
}

// scheme returns the gRPC target scheme for a list of these addresses. It returns "" if there is none,
// because gRPC cannot list host names or mix IPv4 with IPv6.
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

// target returns the gRPC target that the client should dial.
func (s servers) target() string {
	if len(s) == 1 {
		return s[0]
	}
	return s.scheme() + strings.Join(s, ",")
}

// covers reports whether a client that has the server list s does not need to be sent the new list. This is the
// case if both lists start with the same server and the new list adds no servers.
func (s servers) covers(next servers) bool {
	return s[0] == next[0] && !slices.ContainsFunc(next, func(a string) bool { return !slices.Contains(s, a) })
}
