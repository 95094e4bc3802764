package route

import (
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// noteNames passes the host names in a meta server's reply to the connection pool, which uses them as a
// fallback for IP addresses; see mux.Pool.SetName.
func (m *Metas) noteNames(reply frame.Message) {
	switch r := reply.(type) {
	case *admin.ConfigurationListNodesResponse:
		for _, n := range r.Infos {
			if n.Status == admin.NodeStatus_NS_ALIVE { // the last address of a dead node may have been reused
				m.noteName(n.Node, n.HpNode)
			}
		}
	case *admin.QueryCfgResponse:
		for _, p := range r.Partitions {
			m.noteName(p.Primary, p.HpPrimary)
			if len(p.HpSecondaries) == len(p.Secondaries) {
				for i, follower := range p.Secondaries {
					m.noteName(follower, p.HpSecondaries[i])
				}
			}
		}
	}
}

func (m *Metas) noteName(packed *base.RPCAddress, named *base.HostPort) {
	if packed.IsZero() || named.IsZero() {
		return
	}
	addr, name := packed.String(), named.String()
	if addr != name {
		m.pool.SetName(addr, name)
	}
}
