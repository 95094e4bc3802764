package nodesync

import (
	"testing"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/dispatch"
	"github.com/arionkv/arion/test/metatest"
)

// leader is a meta server that takes reports. Its dispatcher is named once more, since both others embed it.
type leader struct {
	*metatest.Fake
	*dispatch.Dispatcher
	*Server
}

func newLeader(t *testing.T, nodes int64) *leader {
	m := metatest.New(t, nodes)
	s := New(m.Dispatcher, Options{Cluster: "c", Self: &arion.NodeEndpoint{NodeID: 100, RPCAddress: "10.0.1.1:9000"}})
	m.Register = s.Register
	return &leader{m, m.Dispatcher, s}
}
