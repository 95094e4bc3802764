package route_test

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
)

// lineFront is a complete front. Its requests are the lines "read TABLE KEY" and "save TABLE KEY VALUE".
type lineFront struct {
	gate   *gate.Gate
	router *route.Router
}

func (lineFront) Match(first []byte) bool { return string(first) == "read" || string(first) == "save" }

func (lineFront) Close(context.Context) error { return nil }

func (f lineFront) Open(nc net.Conn, first []byte) listen.Session {
	call := &route.Call{Who: f.gate.Who(nc), Peer: nc.RemoteAddr().String()}
	return &lineSession{f.router, &listen.Peeked{Conn: nc, First: first}, call}
}

type lineSession struct {
	router *route.Router
	conn   net.Conn
	call   *route.Call
}

func (s *lineSession) Resting() time.Duration { return 0 }

func (s *lineSession) Stop() { _ = s.conn.SetReadDeadline(time.Unix(1, 0)) }

func (s *lineSession) Abort(listen.Reason) { _ = s.conn.Close() }

func (s *lineSession) Run() {
	defer s.Abort("")
	for lines := bufio.NewScanner(s.conn); lines.Scan(); {
		if _, err := fmt.Fprintln(s.conn, s.serve(strings.Fields(lines.Text()))); err != nil {
			return
		}
	}
}

func (s *lineSession) serve(words []string) string {
	c := s.call
	switch {
	case len(words) == 3 && words[0] == "read":
		c.Op, c.Key = load.Get, key.AppendStored(nil, []byte(words[2]), nil)
	case len(words) == 4 && words[0] == "save":
		c.Op, c.Write = load.Put, &kv.Put{Key: key.AppendStored(nil, []byte(words[2]), nil), Value: []byte(words[3])}
	default:
		return "error: syntax"
	}
	c.Table = route.Named(words[1])
	if err := s.router.Do(context.Background(), c); err != nil {
		return "error: " + kv.Class(err).Error()
	}
	return strings.TrimSpace(fmt.Sprintf("%v %s", c.Status, c.Record.Value))
}

func TestAFrontNeedsNothingButCalls(t *testing.T) {
	bothWays(t, gatetest.Options{Envs: map[string]string{setting.AuditName: "all"}}, func(t *testing.T, p pair) {
		port := p.origin.Port(rpc.NewMux(), lineFront{p.origin.Gate, p.origin.Router})
		ask := func(user, request string) string {
			conn, err := net.Dial("tcp", p.origin.Listen(port, user))
			require.NoError(t, err)
			defer func() { require.NoError(t, conn.Close()) }()
			_, err = fmt.Fprintln(conn, request)
			require.NoError(t, err)
			reply, err := bufio.NewReader(conn).ReadString('\n')
			require.NoError(t, err)
			return strings.TrimSpace(reply)
		}
		require.Equal(t, "ok", ask("ada", "save t apple red"))
		require.Equal(t, "ok red", ask("bob", "read t apple"))
		require.Equal(t, "error: not allowed", ask("bob", "save t apple green"))
		require.Equal(t, "error: unknown", ask("root", "read none apple"))
		require.Equal(t, []string{"ada put apple: done", "bob get apple: done", "bob put apple: not allowed"}, p.leader.AuditLines())
		require.Empty(t, p.origin.AuditLines())

		p.leader.Set("replica.write_throttling_by_size", "1*reject*0")
		p.leader.Await("the throttle", func() bool { return ask("ada", "save t apple "+strings.Repeat("x", 1000)) == "error: busy" })
	})
}
