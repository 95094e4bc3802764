package listen

import (
	"crypto/tls"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/cert"
)

func TestConnectionsEndWithTheirCertificate(t *testing.T) {
	simulate(t, Options{Lasting: func(nc net.Conn) bool { return cert.PeerOf(nc).Node }}, nil, func(t *testing.T, s *Server) {
		dir := t.TempDir()
		require.NoError(t, cert.Init(dir))
		authority, err := cert.OpenAuthority(dir)
		require.NoError(t, err)
		issue := func(name string, node bool, life time.Duration) *cert.Store {
			require.NoError(t, authority.Issue(filepath.Join(dir, name), cert.Request{Name: name, Node: node, End: time.Now().Add(life)}))
			store, err := cert.Open(filepath.Join(dir, name))
			require.NoError(t, err)
			return store
		}
		s.opts.TLS = issue("server", true, time.Hour).Server()
		call := func(config *tls.Config, words string) *visitor {
			return visit(tls.Client(s.connect(1, &net.TCPAddr{Port: 1}), config), words)
		}
		ada := issue("ada", false, time.Minute).Client()
		ending := call(ada, "ONE ")
		lasting := []*visitor{
			call(issue("bob", false, time.Hour).Client(), "ONE "),
			call(issue("peer", true, time.Minute).Client(), "ONE "),
			call(&tls.Config{InsecureSkipVerify: true}, "ONE "),
		}
		pass(time.Minute - time.Second)
		require.False(t, ending.ended.Load())
		pass(time.Second + expiryGrace)
		require.True(t, ending.ended.Load())
		for _, v := range lasting {
			require.False(t, v.ended.Load())
			require.Equal(t, "ONE ", v.got.String())
		}
	})
}
