package route

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

func metasResponse(cluster int64, metas []string, servers ...string) *arion.MetasResponse {
	return &arion.MetasResponse{Err: base.ErrorCodeOf(code.OK), ClusterID: cluster, Metas: metas, Servers: servers}
}

func TestReplacedMetaServersAreFoundThroughAReplicaServer(t *testing.T) {
	next := startMeta(t, always(code.OK, metasResponse(1, nil)))
	foreign := startMeta(t, always(code.OK, metasResponse(2, nil)))
	replica := startMeta(t, always(code.OK, metasResponse(1, []string{next.addr, foreign.addr})))
	given := startMeta(t, func(n int) (code.Code, frame.Message) {
		if n > 1 {
			return hangUp, nil
		}
		return code.OK, metasResponse(1, nil, replica.addr)
	})
	m := NewMetas(newPool(t), []string{given.addr})
	require.Nil(t, m.Learn(bounded(t)))
	require.Equal(t, []string{next.addr}, m.Learn(bounded(t)), "an address that leads to another cluster is not taken")
	require.Equal(t, []string{next.addr, given.addr}, m.order())
}

func TestServersThatDoNotTellChangeNothing(t *testing.T) {
	pegasus := startMeta(t, always(code.HandlerNotFound, nil))
	m := NewMetas(newPool(t), []string{pegasus.addr})
	require.Nil(t, m.Learn(bounded(t)))
	require.Equal(t, []string{pegasus.addr}, m.order())
}
