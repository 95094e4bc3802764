package admin

import (
	"net/netip"
	"slices"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// needsHostPorts reports whether Arion's own client needs the host_port fields of a reply. Its tools match the listed
// nodes with the catalog's by name, and it dials a server's name if it cannot use the IPv4 address. Routes that contain
// only IPv4 addresses are sent without the fields, which would double their size.
//
// Clients of release 1.1.0 dial any name that they find in a reply with one entry per partition, although they may be
// unable to resolve it. Such a reply therefore has names only if no leader has an IPv4 address.
func needsHostPorts(reply frame.Message) bool {
	switch r := reply.(type) {
	case *admin.ConfigurationListNodesResponse:
		return true
	case *admin.QueryCfgResponse:
		ledAtIPv4 := func(p *admin.PartitionConfiguration) bool { return !p.Primary.IsZero() }
		if r.EntryOf == nil && slices.ContainsFunc(r.Partitions, ledAtIPv4) {
			return false
		}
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
