package admin

import (
	"net/netip"
	"slices"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// packed converts "host:port" to the packed IPv4 address that the Pegasus protocol uses. It returns the zero
// address if the host has no IPv4 address.
func (s *front) packed(text string) *base.RPCAddress { return new(base.RPCAddressOf(s.IPv4(text))) }

// readsHostPorts reports whether request q shows that the client can decode host_port fields in a reply. It
// tells clients apart by the success_if_exist option and the header version:
//
//   - The current Go client sets success_if_exist. It fails if the host_port fields are missing.
//   - Older Go clients, which admin-cli and pegic are built on, never set the option. They cannot decode the
//     fields.
//   - The Java client sets the option but cannot decode the fields. It is recognised by its version 1 header.
func readsHostPorts(proto frame.Proto, q frame.Message) bool {
	create, ok := q.(*admin.ConfigurationCreateAppRequest)
	return ok && proto == frame.ProtoTHFT0 && create.Options != nil && create.Options.SuccessIfExist
}

// stripHostPorts removes the optional host_port fields from a reply, because older clients cannot decode
// them. Handlers always set these fields.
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
	// clone first: the partitions of a shard share this slice
	if slices.ContainsFunc(p.Secondaries, (*base.RPCAddress).IsZero) {
		p.Secondaries = slices.DeleteFunc(slices.Clone(p.Secondaries), (*base.RPCAddress).IsZero)
	}
}

// shiftRoutes adds offset to the ports in a routing reply. A client that connected to the anonymous port
// (tls.anonymous_port_offset) is then directed to the anonymous ports of the replica servers. Addresses and
// address lists are copied instead of modified in place, because the partitions of a shard share them.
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
