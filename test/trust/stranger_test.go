package trust

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/auth/oidc/oidctest"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/cluster"
)

func TestFromOutside(t *testing.T) {
	w := newWorld(t, 1)
	t.Run("numbers of tables", w.tableNumbers)
	t.Run("large requests", w.largeRequests)
	t.Run("bad handshakes", w.badHandshakes)
	t.Run("tokens", w.tokens)
	t.Run("heartbeat without a session", func(t *testing.T) { // ended the process once
		require.Equal(t, codes.OK, w.put(t, oxia.NewOxiaClientClient(w.grpc(t, w.Replicas()[0], cert.Root)), "k"))
		q := &arion.RangeRequest{Lower: key.AppendRow(nil, 0, key.RowCounters), Upper: []byte{}, Renew: true}
		c := dial(t, w.Addr(w.Replicas()[0]), w.issue(t, cert.Root, false))
		a, err := c.Send(frame.AppendRequest(nil, &frame.Header{Name: frame.RPCArionRange, AppID: w.ids["default"]}, q), patience)
		require.NoError(t, err)
		require.Equal(t, code.InvalidParameters.String(), a.Error)
	})
	t.Run("audit", w.audit)
}

// tableNumbers: a table that is not for the caller is answered like one that does not exist.
func (w *world) tableNumbers(t *testing.T) {
	w.apply(t, grant("ada", "writer", "elsewhere", ""))
	server := w.Replicas()[0]
	for _, user := range []string{"nobody", "ada"} {
		c := dial(t, w.Addr(server), w.issue(t, user, false))
		for _, name := range registeredAt(t, w.root, w.Addr(server)) {
			if needs.Calls[name].Scope == needs.OnTable && name != frame.RPCClearScanner {
				require.Equal(t, outcome(t, c, name, 999), outcome(t, c, name, w.ids["temp"]), "%s by %s", name, user)
			}
		}
		k := oxia.NewOxiaClientClient(w.grpc(t, server, user))
		for _, partition := range []int64{0, 0xffff} {
			_, there := first(k.List(as(t, ""), &oxia.ListRequest{Shard: new(*w.shard() | partition)}))
			_, absent := first(k.List(as(t, ""), &oxia.ListRequest{Shard: new(999<<16 | partition)}))
			require.EqualError(t, there, absent.Error())
		}
	}
}

func (w *world) largeRequests(t *testing.T) {
	server, large := w.Replicas()[0], strings.Repeat("x", 8*auth.StrangerBytes)
	info := append(aerospike.AppendFrameHeader(nil, aerospike.TypeInfo), large...)
	aerospike.EndFrame(info, 0)
	for user, answered := range map[string]bool{acl.Anonymous: false, cert.Root: true} {
		for _, request := range [][]byte{info, frame.AppendRequest(nil, &frame.Header{Name: frame.RPCArionLogin}, &arion.LoginRequest{Authorization: large})} {
			nc, err := tls.Dial("tcp", w.Addr(server), w.tlsOf(t, user))
			require.NoError(t, err)
			require.NoError(t, nc.SetDeadline(time.Now().Add(patience)))
			_, _ = nc.Write(request) // it may be closed half way
			_, err = nc.Read(make([]byte, 1))
			require.Equal(t, answered, err == nil, "%s: %v", user, err)
			require.NotErrorIs(t, err, os.ErrDeadlineExceeded)
			nc.Close()
		}
		_, err := grpc_health_v1.NewHealthClient(w.grpc(t, server, user)).Check(as(t, ""), &grpc_health_v1.HealthCheckRequest{Service: large})
		require.Equal(t, answered, status.Code(err) == codes.NotFound, "%s: %v", user, err)
	}
}

func (w *world) badHandshakes(t *testing.T) {
	load := func(dir, certFile, keyFile string) tls.Certificate {
		pair, err := tls.LoadX509KeyPair(filepath.Join(dir, certFile), filepath.Join(dir, keyFile))
		require.NoError(t, err)
		return pair
	}
	ca, expired := load(w.certs, cert.AuthorityFile, "ca.key"), load(w.issue(t, "expired", true), cert.CertFile, cert.KeyFile)
	expired.Leaf.NotAfter = time.Now().Add(-time.Second)
	signed, err := x509.CreateCertificate(rand.Reader, expired.Leaf, ca.Leaf, expired.Leaf.PublicKey, ca.PrivateKey)
	require.NoError(t, err)
	expired.Certificate[0] = signed
	for _, name := range w.Names() {
		raft, err := config.RaftAddressOf(w.Addr(name))
		require.NoError(t, err)
		for addr, tooOld := range map[string]uint16{w.Addr(name): tls.VersionTLS11, raft: tls.VersionTLS12} {
			old := &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS10, MaxVersion: tooOld}
			_, err := tls.Dial("tcp", addr, old)
			require.ErrorContains(t, err, "protocol version")
			nc, err := tls.Dial("tcp", addr, &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{expired}})
			require.NoError(t, err) // the verdict comes after the client's last message
			require.NoError(t, nc.SetDeadline(time.Now().Add(patience)))
			_, err = nc.Read(make([]byte, 1))
			require.ErrorContains(t, err, "expired certificate")
			nc.Close()
		}
	}
}

// tokens: a client whose token is dropped goes on with its next one, here that of a provider.
func (w *world) tokens(t *testing.T) {
	provider := oidctest.Start(t)
	w.apply(t, acl.Change{Do: acl.DoProvider, OIDC: provider.Provider}, grant("group:dev", "reader", "temp", ""), grant("oidc:ada@example.com", "writer", "default", ""),
		acl.Change{Do: acl.DoAddToken, User: "shop", Hash: secrets.HashToken("arion_1")}, grant("shop", "writer", "temp", ""))
	var token atomic.Value
	token.Store("arion_1")
	table := cluster.Connect(t, w.Metas(), client.WithAuthority(filepath.Join(w.certs, cert.AuthorityFile)),
		client.WithToken(func(context.Context) (string, error) { return token.Load().(string), nil })).Table("temp")
	require.NoError(t, table.Set(t.Context(), []byte("k"), nil, nil))
	token.Store(provider.Token(nil))
	w.apply(t, acl.Change{Do: acl.DoDropTokens, User: "shop"})
	_, err := table.Get(t.Context(), []byte("k"), nil)
	require.NoError(t, err)
	require.ErrorIs(t, table.Set(t.Context(), []byte("k"), nil, nil), client.ErrDenied)

	k := oxia.NewOxiaClientClient(w.grpc(t, w.Replicas()[0], acl.Anonymous))
	_, err = k.Write(as(t, secrets.Bearer(provider.Token(nil))), &oxia.WriteRequest{Shard: w.shard(), Puts: []*oxia.PutRequest{{Key: "k", Value: make([]byte, 8*auth.StrangerBytes)}}})
	require.NoError(t, err, "the first request of a connection may be large if it has the proof")
}

func (w *world) audit(t *testing.T) {
	log, server := w.listen(), w.Replicas()[0]
	for _, c := range []*client.Client{w.root, w.as(t, "nobody")} {
		_, err := admin.New(c).RemoteCommand(t.Context(), w.Addr(server), "nosuch", "secret")
		require.NoError(t, err)
	}
	change(t, w.root, w.Metas()[0], acl.Change{Do: acl.DoPassword, User: "ada", Hash: "secret"})
	w.aerospike(t, server, cert.Root).Ask("truncate:namespace=test;set=few")
	var lines []string
	for _, e := range log.AllEntries() {
		if e.Data["component"] == "audit" {
			lines = append(lines, fmt.Sprintf("%v|%v|%v|%.6v", e.Data["user"], e.Data["call"], e.Data["allowed"], e.Data["outcome"]))
			require.NotContains(t, fmt.Sprint(e.Data), "secret")
		}
	}
	require.Equal(t, []string{
		"root|nosuch|true|failed", "nobody|nosuch|false|the us", `root|access.change {"do":"password","user":"ada"}|true|done`, "root|truncate|true|done",
	}, lines)
}

// A copy of a server's certificate does not make a further server.
func TestCopiedCertificate(t *testing.T) {
	s := &secured{}
	s.certs, s.authority = authority(t)
	s.Cluster = cluster.Start(t, cluster.Options{Metas: 1, Replicas: 1, Change: func(name string, c *config.Config) {
		c.TLS.Certs, c.TLS.Mode = s.issue(t, name, true), config.TLSOnly
	}})
	_, err := http.Get("http://" + s.Metas()[0] + "/healthz")
	require.Error(t, err, "TLS only")
	join := func(name, addr string) string {
		q := arion.NewSyncRequest()
		q.ClusterName = "test"
		q.Node = &arion.NodeEndpoint{NodeID: 77, Role: arion.NodeRole_REPLICA, RPCAddress: addr, Life: 1, ReleaseLevel: version.Level}
		a, err := dial(t, s.Metas()[0], filepath.Join(s.certs, name)).Send(frame.AppendRequest(nil, &frame.Header{Name: frame.RPCArionSync}, q), patience)
		require.NoError(t, err)
		r := a.Result.(*arion.SyncResponse)
		return r.Err.String() + " " + r.Hint
	}
	replica := s.Replicas()[0]
	require.Contains(t, join(replica, "127.0.0.1:1"), "belongs to the server at")
	require.Contains(t, join(replica, s.Addr(replica)), "belongs to the server at")
	require.Contains(t, join(s.MetaNames()[0], "127.0.0.2:1"), "belongs to the server at")
	s.Stop(replica)
	require.Contains(t, join(replica, s.Addr(replica)), code.OK.String(), "the same server with a new disk")
}

// FuzzHandshakes sends a stranger's first bytes to every TCP port, as they are or inside TLS.
func FuzzHandshakes(f *testing.F) {
	s := start(f, cluster.Options{Metas: 1, Replicas: 1})
	log, anonymous, node := s.listen(), s.tlsOf(f, acl.Anonymous), s.tlsOf(f, "node")
	replica := s.Addr(s.Replicas()[0])
	raft, err := config.RaftAddressOf(replica)
	require.NoError(f, err)
	doors := []struct {
		addr   string
		inside *tls.Config
	}{{replica, nil}, {replica, anonymous}, {s.Metas()[0], anonymous}, {raft, nil}, {raft, node}}
	for _, seed := range handshakes(anonymous) {
		for door := range doors {
			f.Add(uint8(door), seed)
		}
	}
	f.Fuzz(func(t *testing.T, which uint8, sent []byte) {
		door := doors[int(which)%len(doors)]
		nc, err := net.Dial("tcp", door.addr)
		require.NoError(t, err)
		defer nc.Close()
		require.NoError(t, nc.SetDeadline(time.Now().Add(patience)))
		var to io.Writer = nc
		if door.inside != nil {
			to = tls.Client(nc, door.inside)
		}
		_, _ = to.Write(sent) // it may be closed half way, as below
		_ = nc.(*net.TCPConn).CloseWrite()
		_, err = io.Copy(io.Discard, nc)
		require.NotErrorIs(t, err, os.ErrDeadlineExceeded, "the server holds on to the connection")
		for _, e := range log.AllEntries() {
			require.NotContains(t, e.Message, "panic", e.Data)
		}
		log.Reset()
	})
}

// handshakes are the first bytes of each protocol.
func handshakes(c *tls.Config) [][]byte {
	near, far := net.Pipe()
	defer far.Close()
	go func() { _ = tls.Client(near, c).Handshake() }() // fails once its hello is read
	hello := make([]byte, 4096)
	n, _ := far.Read(hello)
	all := [][]byte{
		hello[:n],
		frame.AppendRequest(nil, &frame.Header{Name: frame.RPCArionLogin}, &arion.LoginRequest{Authorization: "Bearer arion_x"}),
		frame.AppendRequest(nil, &frame.Header{Name: frame.RPCNegotiation}, about(frame.RPCNegotiation)),
		[]byte("GET /metrics HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer a.b.c\r\n\r\n"),
		[]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x00\x04\x00\x00\x00\x00\x00"),
	}
	for command, field := range map[uint8]aerospike.FieldType{aerospike.AdminLogin: aerospike.AdminClear, aerospike.AdminAuthenticate: aerospike.AdminSession} {
		m := aerospike.Admin{Command: command, Fields: aerospike.AppendField(nil, field, []byte("Bearer arion_x"))}
		login := m.AppendTo(aerospike.AppendFrameHeader(nil, aerospike.TypeAdmin))
		aerospike.EndFrame(login, 0)
		all = append(all, login)
	}
	return all
}
