package node

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/gossip"
	"github.com/arionkv/arion/internal/obs"
)

// issue makes a directory with the certificates "node", "root" and "ada".
func issue(t *testing.T) string {
	dir := t.TempDir()
	require.NoError(t, cert.Init(dir))
	ca, err := cert.OpenAuthority(dir)
	require.NoError(t, err)
	for _, name := range []string{"node", "root", "ada"} {
		require.NoError(t, ca.Issue(filepath.Join(dir, name), cert.Request{Name: name, Node: name == "node", End: time.Now().AddDate(1, 0, 0)}))
	}
	return dir
}

func TestUnfitCertificatesAreExplained(t *testing.T) {
	dir := issue(t)
	require.NoError(t, os.Remove(filepath.Join(dir, "node", cert.GossipFile)))
	for name, want := range map[string]string{"none": "tls.certs", "root": `of the client "root"`, "node": cert.GossipFile} {
		_, err := OpenTrust(config.TLS{Certs: filepath.Join(dir, name)})
		require.ErrorContains(t, err, want)
	}
}

// A cluster moves to TLS one mode at a time, node by node: neighbouring modes must understand each
// other, and those that ask for proof must not take calls without.
func TestNodesOfDifferentModes(t *testing.T) {
	dir := issue(t)
	var nodes []*running
	for _, mode := range []string{"", config.TLSAccept, config.TLSSend, config.TLSRequire, config.TLSOnly} {
		nodes = append(nodes, start(t, dir, mode))
	}
	for from, want := range []string{"+++--", "+++--", "-++++", "-++++", "-++++"} {
		pool := nodes[from].Pool()
		for to, n := range nodes {
			err := pool.Call(t.Context(), n.addr, frame.RPCArionPoke, &base.Blob{}, &base.Blob{})
			assert.Equal(t, want[to] == '+', err == nil, "%q calls %q: %v", nodes[from].Trust.Mode, n.Trust.Mode, err)
		}
		pool.Close()
	}
}

func TestGossipBetweenNeighbouringModes(t *testing.T) {
	trust, err := OpenTrust(config.TLS{Certs: filepath.Join(issue(t), "node")})
	require.NoError(t, err)
	open := func(id int64, mode string, metas ...string) *gossip.Gossip {
		n := &Node{Config: config.Default(), Deps: Deps{Log: obs.Discard()}}
		n.Config.Gossip.Listen, n.Config.Meta.Servers = "127.0.0.1:0", metas
		if mode != "" {
			n.Trust = Trust{Certs: trust.Certs, Mode: mode}
		}
		g, err := n.OpenGossip(&arion.NodeEndpoint{NodeID: id}, nil, nil)
		require.NoError(t, err)
		t.Cleanup(func() { _ = g.Close() })
		return g
	}
	// Seeds are derived from the rpc ports of the meta servers, and not every port can be one.
	rpcPort := func(g *gossip.Gossip) int { return int(netip.MustParseAddrPort(g.Addr()).Port()) + 20000 }
	modes := []string{"", config.TLSAccept, config.TLSSend, config.TLSRequire}
	for i := range len(modes) - 1 {
		for _, pair := range [][2]string{{modes[i], modes[i+1]}, {modes[i+1], modes[i]}} {
			a := open(1, pair[0])
			for rpcPort(a) > 65535 {
				a = open(1, pair[0])
			}
			b := open(2, pair[1], fmt.Sprint("127.0.0.1:", rpcPort(a)))
			require.Eventually(t, func() bool { return len(a.Members())+len(b.Members()) == 4 }, 30*time.Second, time.Millisecond, "%q", pair)
		}
	}
}
