package command

import (
	"cmp"
	"context"
	"io"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/test/fakekv"
)

// binServer is a scripted server of Aerospike's protocol. The fake cluster stores bins, but ignores
// TTLs, conditions and info commands; this one shows what the shell has sent.
type binServer struct {
	mu       sync.Mutex
	info     map[string]string // answers by command; any other is answered "ok"
	results  []uint8           // of the next requests, in turn; after those all succeed
	requests []aerospike.Message
	commands []string
}

// replaceNodes puts the server in the place of all replica servers, and returns its own address.
// The shell must not have connected yet.
func (b *binServer) replaceNodes(s *testShell) string {
	listen, dial := net.Listen, new(net.Dialer).DialContext
	if s.net != nil {
		listen, dial = s.net.Listen, s.net.Dial
	}
	l, err := listen("tcp", "127.0.0.1:0")
	require.NoError(s.t, err)
	s.t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go b.serve(conn)
		}
	}()
	s.ClientOptions = []client.Option{client.WithDialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
		if !slices.Contains(s.Metas, addr) {
			addr = l.Addr().String()
		}
		return dial(ctx, network, addr)
	})}
	return l.Addr().String()
}

func (b *binServer) serve(conn net.Conn) {
	defer conn.Close()
	for header := make([]byte, aerospike.FrameHeaderLen); ; {
		if _, err := io.ReadFull(conn, header); err != nil {
			return
		}
		kind, n, err := aerospike.ParseFrame(header)
		if err != nil {
			return
		}
		body, _ := io.ReadAll(io.LimitReader(conn, int64(n)))
		out := append(aerospike.AppendFrameHeader(nil, kind), b.answer(kind, body)...)
		aerospike.EndFrame(out, 0)
		_, _ = conn.Write(out)
	}
}

func (b *binServer) answer(kind aerospike.Type, body []byte) []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	if kind == aerospike.TypeInfo {
		command := strings.TrimSpace(string(body))
		b.commands = append(b.commands, command)
		return []byte(command + "\t" + cmp.Or(b.info[command], "ok") + "\n")
	}
	request, _, _ := aerospike.ParseMessage(body)
	b.requests = append(b.requests, request)
	reply := aerospike.Message{Info3: aerospike.Info3Last}
	batch := request.Fields.Get(aerospike.FieldBatch)
	if batch == nil {
		reply.Result = b.nextResultLocked()
		return reply.AppendHeader(nil)
	}
	var out []byte
	for _, row := range fakekv.BatchRows(batch) {
		out = (&aerospike.Message{Timeout: row.Index, Result: b.nextResultLocked()}).AppendHeader(out)
	}
	return reply.AppendHeader(out)
}

func (b *binServer) nextResultLocked() (result uint8) {
	if len(b.results) > 0 {
		result, b.results = b.results[0], b.results[1:]
	}
	return result
}

// received returns what has arrived since it was last called.
func (b *binServer) received() (requests []aerospike.Message, commands []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	requests, commands, b.requests, b.commands = b.requests, b.commands, nil, nil
	return requests, commands
}

// requestOf runs a command that must succeed with a single request, and returns that.
func (b *binServer) requestOf(s *testShell, line string) aerospike.Message {
	s.t.Helper()
	s.ok(line)
	requests, _ := b.received()
	require.Len(s.t, requests, 1, line)
	return requests[0]
}
