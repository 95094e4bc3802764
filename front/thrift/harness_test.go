package thrift

import (
	"net"
	"strings"
	"testing"

	"github.com/apache/thrift/lib/go/thrift"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/thrift/dialect"
	"github.com/arionkv/arion/idl/thrift/store"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/thrifttest"
)

const (
	table = gatetest.TableName
	// smallestBudget is the lowest rpc.max_in_flight_bytes.
	smallestBudget = 64 << 20
)

var (
	h, k   = []byte("h"), []byte("k")
	framed = dialect.Dialect{Framed: true}
)

// site is a node that serves its table over Thrift.
type site struct {
	*gatetest.Node
	t     *testing.T
	front *Front
	port  *listen.Server
}

func newSite(t *testing.T, o gatetest.Options) *site {
	s := &site{Node: gatetest.Start(t, o), t: t}
	s.front = New(Options{Gate: s.Gate, Router: s.Router, MaxBytes: smallestBudget})
	t.Cleanup(func() { require.Zero(t, s.front.budget.Used(), "memory is still held after the port has closed") })
	s.port = s.Port(rpc.NewMux(), s.front)
	return s
}

func (s *site) dial(user string) net.Conn {
	conn, err := net.Dial("tcp", s.Listen(s.port, user))
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func (s *site) client(user string) *store.StoreClient {
	return thrifttest.Open(s.t, s.dial(user), framed)
}

func (s *site) fails(want store.ErrorCode, err error) {
	s.t.Helper()
	require.Equal(s.t, want, thrifttest.CodeOf(s.t, err), "%v", err)
}

// exchange is a call and the place for its result.
type exchange struct {
	method       string
	args, result thrift.TStruct
}

func putting(hashKey, sortKey, value []byte) exchange {
	args := &store.StorePutArgs{Table: table, HashKey: hashKey, SortKey: sortKey, Value: value}
	return exchange{"put", args, new(store.StorePutResult)}
}

func getting(hashKey, sortKey []byte) exchange {
	args := &store.StoreGetArgs{Table: table, HashKey: hashKey, SortKey: sortKey}
	return exchange{"get", args, new(store.StoreGetResult)}
}

func (e exchange) failure() *store.StoreError {
	return e.result.(interface{ GetFailure() *store.StoreError }).GetFailure()
}

func encode(t testing.TB, d dialect.Dialect, calls ...exchange) []byte {
	buffer := thrift.NewTMemoryBuffer()
	p := thrifttest.Protocol(buffer, d)
	for i, c := range calls {
		require.NoError(t, new(thrift.TStandardClient).Send(t.Context(), p, int32(i), c.method, c.args))
	}
	return buffer.Bytes()
}

func (s *site) send(sent []byte) net.Conn {
	conn := s.dial("")
	_, err := conn.Write(sent)
	require.NoError(s.t, err)
	return conn
}

// receive reads the answers to calls, which must come in their order.
func (s *site) receive(conn net.Conn, calls ...exchange) error {
	p := thrifttest.Protocol(thrift.NewStreamTransportR(conn), framed)
	for i, c := range calls {
		if err := new(thrift.TStandardClient).Recv(s.t.Context(), p, int32(i), c.method, c.result); err != nil {
			return err
		}
	}
	return nil
}

// pipeline sends all calls before it reads an answer.
func (s *site) pipeline(calls ...exchange) {
	require.NoError(s.t, s.receive(s.send(encode(s.t, framed, calls...)), calls...))
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func sortKeysOf(records []*store.StoredRecord) string {
	var keys []string
	for _, r := range records {
		keys = append(keys, string(r.SortKey))
	}
	return strings.Join(keys, " ")
}
