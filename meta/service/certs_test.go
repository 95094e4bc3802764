package service

import (
	"crypto/tls"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/meta/catalog"
)

// A cluster that is switched to TLS has nodes that registered without a certificate. Each is bound
// to the first one that it shows, or it could be impersonated for ever.
func TestKnownNodeIsBoundToItsFirstCertificate(t *testing.T) {
	l, restarted := newLeader(t, 1), livedSync(0, &arion.NodeLife{Number: 5})
	shows := func(name string) code.Code { return l.sync(l.ctx, restarted, l.now, name).Err.Code() }

	require.Equal(t, code.OK, shows("one"))
	require.Equal(t, code.InconsistentState, shows("two"))
	require.Equal(t, code.OK, shows(""))
	require.Equal(t, code.InconsistentState, shows("two"), "a plain connection in between does not undo the binding")
	require.Len(t, l.proposed, 1)
}

// After a change of disks, the server that answers at the address is the new node itself.
func TestNewDiskIsNotMistakenForTheNodeThatItReplaces(t *testing.T) {
	l := newLeader(t, 0)
	l.sync(l.ctx, syncOf(1, "c", nil), l.now, "one")

	q := syncOf(2, "c", nil)
	q.Node.RPCAddress = address(1)
	l.answer = statusOf(address(1), 2, 1)
	require.Equal(t, code.OK, l.sync(l.ctx, q, l.now, "one").Err.Code())
	require.Equal(t, catalog.NodeReplaced, l.state.Node(1).State)
}

// metaWithCertificate gives the meta server of l a port on loopback that shows a certificate of this
// name, until the listener is closed.
func (l *leader) metaWithCertificate(name string) net.Listener {
	caDir, nodeDir := l.t.TempDir(), l.t.TempDir()
	require.NoError(l.t, cert.Init(caDir))
	ca, err := cert.OpenAuthority(caDir)
	require.NoError(l.t, err)
	require.NoError(l.t, ca.Issue(nodeDir, cert.Request{Name: name, Node: true, End: time.Now().AddDate(1, 0, 0)}))
	certs, err := cert.Open(nodeDir)
	require.NoError(l.t, err)

	listener, err := tls.Listen("tcp", "127.0.0.1:0", certs.Server())
	require.NoError(l.t, err)
	var served sync.WaitGroup
	served.Go(func() {
		for nc, err := listener.Accept(); err == nil; nc, err = listener.Accept() {
			_ = nc.(*tls.Conn).Handshake()
			nc.Close()
		}
	})
	l.t.Cleanup(func() {
		listener.Close()
		served.Wait()
	})
	l.o.TLS, l.o.Address = certs.Client(), func(uint64) string { return listener.Addr().String() }
	return listener
}

// The catalog does not hold the certificates of meta servers, so the leader asks for them.
func TestCertificateOfAMetaServerIsGoodOnItsHostOnly(t *testing.T) {
	l := newLeader(t, 0)
	listener := l.metaWithCertificate("meta")
	admitted := func(addr, name string) bool {
		return l.bindCert(l.ctx, l.state, &catalog.Node{ID: 1, RPCAddress: addr}, name) == nil
	}

	// A handshake that is too slow admits the node, so on a busy machine this takes several tries.
	require.Eventually(t, func() bool { return !admitted(address(1), "meta") }, time.Minute, time.Millisecond)
	require.True(t, admitted(address(1), "own"))
	require.True(t, admitted("127.0.0.1:9001", "meta"))

	require.NoError(t, listener.Close())
	require.True(t, admitted(address(1), "own"), "nodes can join while a meta server is down")
}
