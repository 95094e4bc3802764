package client_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/memnet"
)

// secured is a cluster behind TLS, on a simulated clock.
type secured struct {
	*fakekv.Cluster
	net *memnet.Network
	dir string // has ca, node and user; the certificate of the user ends in an hour
}

func withTLS(t *testing.T, test func(*testing.T, *secured)) {
	memnet.Run(t, func(t *testing.T, n *memnet.Network) {
		s := &secured{net: n, dir: t.TempDir()}
		require.NoError(t, cert.Init(s.dir+"/ca"))
		ca := must(cert.OpenAuthority(s.dir + "/ca"))
		require.NoError(t, ca.Issue(s.dir+"/node", cert.Request{Name: "node", Node: true, End: time.Now().AddDate(1, 0, 0)}))
		require.NoError(t, ca.Issue(s.dir+"/user", cert.Request{Name: "ada", End: time.Now().Add(time.Hour)}))
		server := must(cert.Open(s.dir + "/node")).Server()
		s.Cluster = fakekv.Start(t, fakekv.Options{Nodes: 1, Listen: func(network, addr string) (net.Listener, error) {
			return tls.NewListener(must(n.Listen(network, addr)), server), nil
		}})
		s.CreateTable("temp", 2)
		test(t, s)
	})
}

func (s *secured) open(t *testing.T, proof client.Option) (*client.Client, error) {
	c, err := client.Open(t.Context(), s.Metas(), client.WithDialer(s.net.Dial), client.WithAuthority(s.dir+"/user/ca.crt"), proof)
	if err == nil {
		t.Cleanup(func() { _ = c.Close() })
	}
	return c, err
}

func TestEachConnectionLogsInWithAFreshToken(t *testing.T) {
	withTLS(t, func(t *testing.T, s *secured) {
		headers := make(chan string, 8)
		answer(t, &sim{Cluster: s.Cluster}, fakekv.Match{RPC: frame.RPCArionLogin}, func(q *arion.LoginRequest) frame.Message {
			headers <- q.Authorization
			return &base.Blob{}
		})
		var issued atomic.Int32
		c := must(s.open(t, client.WithToken(func(context.Context) (string, error) { return fmt.Sprint(issued.Add(1)), nil })))
		for range 2 {
			require.NoError(t, c.Table("temp").Set(t.Context(), b("h"), nil, nil))
			time.Sleep(time.Minute) // the deadline of the login must not stay on the connection
		}
		require.Len(t, headers, 2)
		require.Equal(t, []string{"Bearer 1", "Bearer 2"}, []string{<-headers, <-headers})
	})
}

func TestFailedLogins(t *testing.T) {
	withTLS(t, func(t *testing.T, s *secured) {
		for _, tc := range []struct {
			server fakekv.Action
			want   error
		}{
			{fakekv.Action{Error: code.Unauthenticated.String()}, client.ErrDenied},
			{fakekv.Action{Error: code.Busy.String()}, client.ErrUnavailable},
			{fakekv.Action{Raw: b("HTTP/1.1 400 Bad Request")}, client.ErrUnavailable},
			{fakekv.Action{Silence: true}, client.ErrUnavailable},
		} {
			s.Script(fakekv.Match{RPC: frame.RPCArionLogin}, 0, tc.server)
			start := time.Now()
			_, err := s.open(t, client.WithPassword("ada", "secret"))
			require.ErrorIs(t, err, tc.want)
			require.LessOrEqual(t, time.Since(start), 5*time.Second, "the meta time-out")
		}
	})
}

func TestRejectedLoginOfAPinnedClientMentionsAnotherCluster(t *testing.T) {
	withTLS(t, func(t *testing.T, s *secured) {
		s.Script(fakekv.Match{RPC: frame.RPCArionLogin}, 0, fakekv.Action{Error: code.Unauthenticated.String()})
		options := []client.Option{
			client.WithDialer(s.net.Dial), client.WithAuthority(s.dir + "/user/ca.crt"), client.WithPassword("ada", "x"),
		}
		require.NotContains(t, errOf(client.Open(t.Context(), s.Metas(), options...)).Error(), "cluster")
		err := errOf(client.Open(t.Context(), s.Metas(), append(options, client.WithClusterID(111))...))
		require.ErrorIs(t, err, client.ErrDenied)
		require.ErrorContains(t, err, "may belong to another cluster than the pinned cluster 111")
	})
}

func TestSecretsGoToTrustedServersOnly(t *testing.T) {
	withTLS(t, func(t *testing.T, s *secured) {
		options := []client.Option{client.WithDialer(s.net.Dial), client.WithPassword("ada", "secret")}
		require.ErrorContains(t, errOf(client.Open(t.Context(), s.Metas(), options...)), "add WithAuthority")
		options = append(options, client.WithAuthority(s.dir+"/other/ca.crt"))
		require.ErrorIs(t, errOf(client.Open(t.Context(), s.Metas(), options...)), os.ErrNotExist)
		require.NoError(t, cert.Init(s.dir+"/other"))
		require.ErrorContains(t, errOf(client.Open(t.Context(), s.Metas(), options...)), "certificate")
		require.Zero(t, s.Count(""))
	})
}

func TestExpiredCertificateIsExplained(t *testing.T) {
	withTLS(t, func(t *testing.T, s *secured) {
		require.NoError(t, must(s.open(t, client.WithCertificate(s.dir+"/user"))).Close())
		time.Sleep(48 * time.Hour)
		require.ErrorContains(t, errOf(s.open(t, client.WithCertificate(s.dir+"/user"))), "2030-01-01")
	})
}

// A client whose certificate cannot be read must not connect anonymously instead.
func TestUnreadableCertificateFailsOpenInAnyOrderOfOptions(t *testing.T) {
	withTLS(t, func(t *testing.T, s *secured) {
		dialer := client.WithDialer(s.net.Dial)
		lost := client.WithCertificate(s.dir + "/lost")
		authority := client.WithAuthority(s.dir + "/user/ca.crt")
		for _, options := range [][]client.Option{{dialer, authority, lost}, {dialer, lost, authority}} {
			c, err := client.Open(t.Context(), s.Metas(), options...)
			if err == nil {
				require.NoError(t, c.Close())
			}
			require.ErrorContains(t, err, "/lost")
		}
	})
}
