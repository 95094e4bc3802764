package raft

import (
	"crypto/tls"
	"io"
	"net"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/cert"
)

// certificates issues those of a node and of a client, by a new authority.
func certificates(t *testing.T) (ofNode, ofClient *cert.Store) {
	dir := t.TempDir()
	require.NoError(t, cert.Init(dir))
	ca, err := cert.OpenAuthority(dir)
	require.NoError(t, err)
	issue := func(name string) *cert.Store {
		require.NoError(t, ca.Issue(filepath.Join(dir, name), cert.Request{Name: name, Node: name == "node", End: time.Now().AddDate(1, 0, 0)}))
		s, err := cert.Open(filepath.Join(dir, name))
		require.NoError(t, err)
		return s
	}
	return issue("node"), issue("root")
}

func TestWhoMaySpeakOnTheRaftPort(t *testing.T) {
	own, root := certificates(t)
	other, _ := certificates(t)
	foreign := other.Client()
	foreign.VerifyConnection = nil
	ports := []*port{{plain: true}, {plain: true, tlsIn: own.NodeServer()}, {tlsIn: own.NodeServer()}}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	for _, tc := range []struct {
		name string
		dial *tls.Config
		want string // at a port without TLS, with both, and with TLS only
	}{
		{"plain", nil, "++-"},
		{"node", own.Client(), "-++"},
		{"administrator", root.Client(), "---"},
		{"node of another cluster", foreign, "---"},
		{"no certificate", &tls.Config{InsecureSkipVerify: true}, "---"},
	} {
		for i, p := range ports {
			var dialler sync.WaitGroup
			dialler.Go(func() {
				if c, err := (&port{host: &Host{o: Options{Dial: tc.dial}}, deployment: 7}).dial(t.Context(), l.Addr().String(), kindMessages); err == nil {
					_, _ = io.Copy(io.Discard, c)
					c.Close()
				}
			})
			c, err := l.Accept()
			require.NoError(t, err)
			_, hello, err := p.greet(c)
			c.Close()
			dialler.Wait()
			if tc.want[i] == '-' {
				require.ErrorIs(t, err, errWire, "%s at port %d", tc.name, i)
				continue
			}
			require.NoError(t, err, "%s at port %d", tc.name, i)
			require.Equal(t, appendHello(nil, kindMessages, 7, 0), hello)
		}
	}
}

func TestGroupReplicatesAndSendsSnapshotsOverTLS(t *testing.T) {
	var own *cert.Store
	withCluster(t, 2, func(t *testing.T, c *cluster) {
		a := c.found(Spec{ShardID: 1, Rooted: true}, c.nodes[0])[0]
		require.NoError(t, a.change(AddNonVoter, c.nodes[1]))
		joiner := c.nodes[1].start(Spec{ShardID: 1, Rooted: true, Join: true})
		c.awaitTotal(rootTotal, joiner)
		c.awaitTotal(a.add(1), joiner)
	}, func(o *Options) {
		if own == nil {
			own, _ = certificates(t) // by the virtual clock
		}
		o.Accept, o.Dial = own.NodeServer(), own.Client()
	})
}
