package nodesync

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
	"github.com/arionkv/arion/test/metatest"
)

// A cluster that is switched to TLS has nodes that registered without a certificate. Each is bound
// to the first one that it shows, or it could be impersonated for ever.
func TestKnownNodeIsBoundToItsFirstCertificate(t *testing.T) {
	l, restarted := newLeader(t, 1), livedSync(0, &arion.NodeLife{Number: 5})
	shows := func(name string) code.Code { return l.Sync(l.Context(), restarted, l.Time, name).Err.Code() }

	require.Equal(t, code.OK, shows("one"))
	require.Equal(t, code.InconsistentState, shows("two"))
	require.Equal(t, code.OK, shows(""))
	require.Equal(t, code.InconsistentState, shows("two"), "a plain connection in between does not undo the binding")
	require.Len(t, l.Proposed, 1)
}

// After a change of disks, the server that answers at the address is the new node itself.
func TestNewDiskIsNotMistakenForTheNodeThatItReplaces(t *testing.T) {
	l := newLeader(t, 0)
	l.Sync(l.Context(), metatest.SyncOf(1, "c", nil), l.Time, "one")

	q := metatest.SyncOf(2, "c", nil)
	q.Node.RPCAddress = metatest.Address(1)
	l.Answer = metatest.StatusOf(metatest.Address(1), 2, 1)
	require.Equal(t, code.OK, l.Sync(l.Context(), q, l.Time, "one").Err.Code())
	require.Equal(t, catalog.NodeReplaced, l.Catalog.Node(1).State)
}

// metaWithCertificate gives the meta server of l a port on loopback that shows a certificate of this
// name, until the listener is closed.
func (l *leader) metaWithCertificate(name string) net.Listener {
	caDir, nodeDir := l.T.TempDir(), l.T.TempDir()
	require.NoError(l.T, cert.Init(caDir))
	ca, err := cert.OpenAuthority(caDir)
	require.NoError(l.T, err)
	require.NoError(l.T, ca.Issue(nodeDir, cert.Request{Name: name, Node: true, End: time.Now().AddDate(1, 0, 0)}))
	certs, err := cert.Open(nodeDir)
	require.NoError(l.T, err)

	listener, err := tls.Listen("tcp", "127.0.0.1:0", certs.Server())
	require.NoError(l.T, err)
	var served sync.WaitGroup
	served.Go(func() {
		for nc, err := listener.Accept(); err == nil; nc, err = listener.Accept() {
			_ = nc.(*tls.Conn).Handshake()
			nc.Close()
		}
	})
	l.T.Cleanup(func() {
		listener.Close()
		served.Wait()
	})
	l.o.TLS, l.Address = certs.Client(), func(uint64) string { return listener.Addr().String() }
	return listener
}

// The catalog does not hold the certificates of meta servers, so the leader asks for them.
func TestCertificateOfAMetaServerIsGoodOnItsHostOnly(t *testing.T) {
	l := newLeader(t, 0)
	listener := l.metaWithCertificate("meta")
	admitted := func(addr, name string) bool {
		return l.bindCert(l.Context(), l.Catalog, &catalog.Node{ID: 1, RPCAddress: addr}, name) == nil
	}

	// A handshake that is too slow admits the node, so on a busy machine this takes several tries.
	require.Eventually(t, func() bool { return !admitted(metatest.Address(1), "meta") }, time.Minute, time.Millisecond)
	require.True(t, admitted(metatest.Address(1), "own"))
	require.True(t, admitted("127.0.0.1:9001", "meta"))

	require.NoError(t, listener.Close())
	require.True(t, admitted(metatest.Address(1), "own"), "nodes can join while a meta server is down")
}
