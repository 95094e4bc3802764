package server

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/config"
)

func TestPortInUseIsNamed(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	taken := l.Addr().String()
	for use, set := range map[string]func(*config.Config){
		"rpc":    func(c *config.Config) { c.RPC.Listen = taken },
		"raft":   func(c *config.Config) { c.Raft.Listen = taken },
		"gossip": func(c *config.Config) { c.Gossip.Listen = taken },
	} {
		c := config.Default()
		// Port 0 is always free.
		c.RPC.Listen, c.Raft.Listen, c.Gossip.Listen = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0"
		require.NoError(t, CheckPorts(c))
		set(c)
		require.ErrorContains(t, CheckPorts(c), "the "+use+" port "+taken)
		if (Port{Address: taken}).ephemeral() { // as the kernel has just done, on Linux
			require.ErrorContains(t, CheckPorts(c), "net.ipv4.ip_local_reserved_ports")
		}
	}
}

// Two of the three ports are in no file, so the error must name the setting that moves them.
func TestAddressThatCannotBeBoundNamesItsSetting(t *testing.T) {
	const unusable = "127.0.0.1:65536"
	c := config.Default()
	c.RPC.Listen, c.Raft.Listen, c.Gossip.Listen = unusable, unusable, unusable
	require.ErrorContains(t, CheckPorts(c), "set another with rpc.listen")

	c.RPC.Listen = "127.0.0.1:0"
	require.ErrorContains(t, CheckPorts(c), "unless raft.listen is set")

	c.Raft.Listen = "127.0.0.1:0"
	require.ErrorContains(t, CheckPorts(c), "unless gossip.listen is set")
}
