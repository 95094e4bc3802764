package admin

import (
	"net/netip"
	"slices"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// needsHostPorts reports whether Arion's own client needs the host_port fields of a reply. Arion's tools
// match listed nodes to catalog entries by name, and the client dials a server by name if it cannot use the
// IPv4 address. Routes that contain only IPv4 addresses are sent without these fields, which would double
// their size.
func needsHostPorts(reply frame.Message) bool {
	switch r := reply.(type) {
	case *admin.ConfigurationListNodesResponse:
		return true
	case *admin.QueryCfgResponse:
		return slices.ContainsFunc(r.Partitions, func(p *admin.PartitionConfiguration) bool {
			return isNotIPv4(p.HpPrimary) || slices.ContainsFunc(p.HpSecondaries, isNotIPv4)
		})
	}
	return false
}

func isNotIPv4(server *base.HostPort) bool {
	if server.IsZero() {
		return false
	}
	ip, _ := netip.ParseAddr(server.Host)
	return !ip.Is4()
}
