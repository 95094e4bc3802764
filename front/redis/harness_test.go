package redis

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/peer"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
)

// server is a front on a node whose table is database 0.
type server struct {
	*gatetest.Node
	t     testing.TB
	front *Front
	port  *listen.Server
	skew  *atomic.Int64
}

func withDatabase(o gatetest.Options) (gatetest.Options, *atomic.Int64) {
	envs, skew := map[string]string{setting.RedisDatabase: "0"}, new(atomic.Int64)
	maps.Copy(envs, o.Envs)
	o.Envs, o.Skew = envs, func() time.Duration { return time.Duration(skew.Load()) }
	o.Patience = cmp.Or(o.Patience, gatetest.Patience) // so that the speed of the machine decides no reply
	return o, skew
}

func serveOn(t testing.TB, n *gatetest.Node, skew *atomic.Int64) *server {
	f := New(Options{Gate: n.Gate, Router: n.Router, MaxBytes: 256 << 20, Now: n.Clock.Now, Log: obs.Discard()})
	return &server{Node: n, t: t, front: f, port: n.Port(n.Mux(), f), skew: skew}
}

func start(t testing.TB, o gatetest.Options) *server {
	o, skew := withDatabase(o)
	return serveOn(t, gatetest.Start(t, o), skew)
}

// metas know one table and its leader.
type metas struct {
	*peer.Peers
	leader  *gatetest.Node
	address string
}

func (m metas) Tables() ([]*route.Description, error) {
	return []*route.Description{m.leader.Inventory.Replicated(gatetest.Table)}, nil
}

func (m metas) Routes(string) (route.Routes, error) {
	return route.Routes{Leaders: []string{m.address}}, nil
}

// startRemote is start for a node that has no replica, and forwards everything to another.
func startRemote(t testing.TB, o gatetest.Options) *server {
	o, skew := withDatabase(o)
	leader, mux, pool := gatetest.Start(t, o), rpc.NewMux(), rpc.NewPool(rpc.PoolOptions{})
	t.Cleanup(pool.Close)
	peer.Register(mux, leader.Router)
	address := leader.Listen(leader.Port(mux), gatetest.Server)
	o.Follows, o.Peers = true, metas{peer.New(pool, nil), leader, address}
	n := gatetest.Start(t, o)
	n.Drain()
	n.SetLeader(address)
	return serveOn(t, n, skew)
}

// pass lets time go by on the server's clock.
func (s *server) pass(d time.Duration) { s.skew.Add(int64(d)) }

func (s *server) dial() *conn { return s.dialAs("") }

// dialAs connects as a user who has a certificate.
func (s *server) dialAs(user string) *conn { return dial(s.t, "tcp", s.Listen(s.port, user)) }

// dialTLS connects without a certificate to a port of its own that has TLS.
func (s *server) dialTLS() *conn {
	donor := httptest.NewTLSServer(nil)
	donor.Close()
	port := rpc.NewPort(rpc.Options{Mux: rpc.NewMux(), Guard: s.Guard, Fronts: []listen.Front{s.front}, TLS: &tls.Config{Certificates: donor.TLS.Certificates}})
	s.t.Cleanup(func() { require.NoError(s.t, port.Close(context.Background())) })
	secure := tls.Client(dial(s.t, "tcp", s.Listen(port, "")).Conn, &tls.Config{InsecureSkipVerify: true})
	return &conn{s.t, secure, bufio.NewReader(secure)}
}

// conn is a client.
type conn struct {
	t testing.TB
	net.Conn
	r *bufio.Reader
}

func dial(t testing.TB, network, address string) *conn {
	nc, err := net.Dial(network, address)
	require.NoError(t, err)
	t.Cleanup(func() { _ = nc.Close() })
	require.NoError(t, nc.SetDeadline(time.Now().Add(5*gatetest.Patience)))
	return &conn{t, nc, bufio.NewReader(nc)}
}

func encode(args ...string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "*%d\r\n", len(args))
	for _, a := range args {
		fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(a), a)
	}
	return b.String()
}

func (c *conn) send(raw string) {
	c.t.Helper()
	_, err := io.WriteString(c, raw)
	require.NoError(c.t, err)
}

// reply is a parsed reply. text is the rest of its first line, or the content of a bulk string.
type reply struct {
	kind  byte
	text  string
	items []reply
}

// String shows the type and the content, as in *[$a :1 nil].
func (r reply) String() string {
	switch {
	case r.kind == 0:
		return "nil"
	case r.items != nil:
		return fmt.Sprintf("%c%v", r.kind, r.items)
	}
	return string(r.kind) + r.text
}

func (c *conn) read() reply {
	c.t.Helper()
	line, err := c.r.ReadString('\n')
	require.NoError(c.t, err)
	r := reply{kind: line[0], text: strings.TrimSuffix(line[1:], "\r\n")}
	n, _ := strconv.Atoi(r.text)
	switch {
	case line == "$-1\r\n":
		return reply{}
	case r.kind == '$' || r.kind == '=':
		b := make([]byte, n+2)
		_, err = io.ReadFull(c.r, b)
		require.NoError(c.t, err)
		r.text = string(b[:n])
	case strings.IndexByte("*%~", r.kind) >= 0 && n >= 0:
		if r.items = []reply{}; r.kind == '%' {
			n *= 2
		}
		for range n {
			r.items = append(r.items, c.read())
		}
	}
	return r
}

func (c *conn) do(args ...string) reply {
	c.t.Helper()
	c.send(encode(args...))
	return c.read()
}

// script runs lines of the form "command -> reply". A reply that ends with three dots is a prefix, and
// two quotes stand for an empty argument.
func (c *conn) script(lines string) {
	c.t.Helper()
	for line := range strings.Lines(strings.TrimSpace(lines)) {
		command, want, _ := strings.Cut(strings.TrimSpace(line), " -> ")
		args := strings.Fields(command)
		for i := range args {
			args[i] = strings.Trim(args[i], `"`)
		}
		got := c.do(args...).String()
		if prefix, ok := strings.CutSuffix(want, "..."); ok && strings.HasPrefix(got, prefix) {
			continue
		}
		require.Equal(c.t, want, got, command)
	}
}

// rest reads until the server closes the connection.
func (c *conn) rest() string {
	b, _ := io.ReadAll(c.r) // a reset is a close too
	return string(b)
}
