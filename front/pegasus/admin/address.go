package admin

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

const (
	resolveTimeout = time.Second
	resolvedFor    = 30 * time.Second // a name that moved is found again after this
)

// resolver turns "host:port" into the packed IPv4 form that the Pegasus protocol carries. Nodes may
// advertise names, and one routing reply needs an address for every replica, so answers are cached.
// The lock is not held during a lookup; concurrent requests may repeat it.
type resolver struct {
	dns func(ctx context.Context, network, host string) ([]netip.Addr, error)

	mu    sync.Mutex
	names map[string]resolved
}

type resolved struct {
	ip netip.Addr
	at time.Time
}

// address returns the packed form; zero if the name has no IPv4 address.
func (r *resolver) address(text string) *base.RPCAddress {
	if a, err := base.ParseRPCAddress(text); err == nil {
		return &a
	}
	named := hostPort(text)
	if named == nil {
		return &base.RPCAddress{}
	}
	return new(base.RPCAddressOf(netip.AddrPortFrom(r.lookup(named.Host), named.Port)))
}

// lookup resolves host through the cache, and may block for resolveTimeout. On failure it returns
// the last known address, or the zero Addr.
func (r *resolver) lookup(host string) netip.Addr {
	r.mu.Lock()
	known, ok := r.names[host]
	r.mu.Unlock()
	if ok && time.Since(known.at) < resolvedFor {
		return known.ip
	}
	ctx, cancel := context.WithTimeout(context.Background(), resolveTimeout)
	defer cancel()
	ips, err := r.dns(ctx, "ip4", host)
	if err == nil && len(ips) > 0 {
		known.ip = ips[0]
	} else if ctx.Err() == nil { // only silence is remembered: it costs time, for each shard of an answer
		return known.ip // the last answer beats none
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.names == nil || len(r.names) > 4096 {
		r.names = map[string]resolved{}
	}
	r.names[host] = resolved{known.ip, time.Now()}
	return known.ip
}

// hostPort converts "host:port" to the protocol's newer form of an address, which keeps the name
// unresolved. It returns nil for any other text.
func hostPort(text string) *base.HostPort {
	host, portText, err := net.SplitHostPort(text)
	port, err2 := strconv.ParseUint(portText, 10, 16)
	if err != nil || err2 != nil || host == "" {
		return nil
	}
	return &base.HostPort{Host: host, Port: uint16(port), Kind: base.HostPortSingle}
}

// readsHostPorts reports whether q reveals a client that understands host_port fields. Older Go
// clients, on which admin-cli and pegic are built, cannot decode them and never set
// success_if_exist. The current Go client sets it, and fails if the fields are missing.
func readsHostPorts(q frame.Message) bool {
	create, ok := q.(*admin.ConfigurationCreateAppRequest)
	return ok && create.Options != nil && create.Options.SuccessIfExist
}

// stripHostPorts removes the optional host_port fields, which older clients cannot read. Handlers always fill them.
func stripHostPorts(m frame.Message) {
	switch r := m.(type) {
	case *admin.QueryCfgResponse:
		for _, p := range r.Partitions {
			stripPartition(p)
		}
	case *admin.ConfigurationListNodesResponse:
		for _, n := range r.Infos {
			n.HpNode = nil
		}
	case *admin.DddDiagnoseResponse:
		for _, p := range r.Partitions {
			stripPartition(p.Config)
			for _, n := range p.Dropped {
				n.HpNode = nil
			}
		}
	}
}

func stripPartition(p *admin.PartitionConfiguration) {
	p.HpPrimary, p.HpSecondaries, p.HpLastDrops = nil, nil, nil
	if slices.ContainsFunc(p.Secondaries, (*base.RPCAddress).IsZero) { // the partitions of a shard share the list
		p.Secondaries = slices.DeleteFunc(slices.Clone(p.Secondaries), (*base.RPCAddress).IsZero)
	}
}

// shiftRoutes adds offset to the ports in a routing reply, so that a client that came in by the
// anonymous port (tls.anonymous_port_offset) is sent to that of the replica servers. It replaces
// addresses and their lists instead of changing them, since the partitions of a shard share them.
func shiftRoutes(m frame.Message, offset int) {
	routes, ok := m.(*admin.QueryCfgResponse)
	if !ok || offset == 0 {
		return
	}
	packed := func(a *base.RPCAddress) *base.RPCAddress {
		if a.IsZero() {
			return a
		}
		return new(base.RPCAddressOf(netip.AddrPortFrom(a.AddrPort().Addr(), a.AddrPort().Port()+uint16(offset))))
	}
	named := func(h *base.HostPort) *base.HostPort {
		if h == nil || h.Port == 0 {
			return h
		}
		return &base.HostPort{Host: h.Host, Port: h.Port + uint16(offset), Kind: h.Kind}
	}
	for _, p := range routes.Partitions {
		p.Primary, p.Secondaries = packed(p.Primary), replaced(p.Secondaries, packed)
		p.HpPrimary, p.HpSecondaries = named(p.HpPrimary), replaced(p.HpSecondaries, named)
	}
}

func replaced[T any](list []T, by func(T) T) []T {
	list = slices.Clone(list)
	for i := range list {
		list[i] = by(list[i])
	}
	return list
}
