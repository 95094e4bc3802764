package ports

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/config"
)

func TestReservedPortsAreRefusedToOthers(t *testing.T) {
	first := Reserve(t, 3)
	for port := first; port < first+3; port++ {
		_, err := holdRange(port, 1)
		require.Error(t, err, "port %d", port)
		require.NoError(t, checkFree(port), "a server must be able to listen on a reserved port")
	}
}

func TestPortInUseIsNotFree(t *testing.T) {
	port := Reserve(t, 1)
	for _, offset := range []int{0, raftOffset, gossipOffset} {
		listener, err := net.Listen("tcp", address(port-offset))
		require.NoError(t, err)
		require.ErrorContains(t, checkFree(port), address(port-offset))
		require.NoError(t, listener.Close())
	}
}

func TestDerivedPortsBelongToOneServer(t *testing.T) {
	owners := map[string]int{}
	for port := Fixtures; port < endPort; port++ {
		raft, err := config.RaftAddressOf(address(port))
		require.NoError(t, err)
		require.Equal(t, address(port-raftOffset), raft)
		for _, used := range []string{address(port), raft, address(port - gossipOffset)} {
			require.Zero(t, owners[used], "%s is used by the servers on %d and %d", used, owners[used], port)
			owners[used] = port
		}
	}
}
