package pegasus

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/apache/thrift/lib/go/thrift"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/binproto"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/gatetest"
)

// server is the front on a node of its own.
type server struct {
	*gatetest.Node
	t      *testing.T
	listen func(user string) string
	*gatetest.Links
	records *Records
	address string // at which other servers reach it
}

func serve(t *testing.T, name string, o gatetest.Options) *server {
	s := &server{t: t, Links: gatetest.NewLinks(t)}
	o.Peers = s.Links
	s.Node = gatetest.Start(t, o)
	s.records = NewRecords(Options{Gate: s.Gate, Router: s.Router, Inventory: s.Inventory, Inbound: s.Inbound, Server: name})
	s.records.Peers = func() []string {
		return slices.DeleteFunc([]string{s.Address(0)}, func(a string) bool { return a == "" })
	}
	mux := s.Mux()
	s.records.Register(mux)
	port := s.Port(mux)
	s.listen = func(user string) string { return s.Listen(port, user) }
	s.address = s.listen(gatetest.Server)
	return s
}

// payload is an encoded argument or result that is not decoded. Read takes the
// rest of the frame, including the STOP byte that ends it. Write leaves that byte out, because the
// new frame adds its own.
type payload []byte

func (p *payload) Read(_ context.Context, from thrift.TProtocol) error {
	*p = from.(*binproto.Reader).Rest()
	return nil
}

func (p *payload) Write(_ context.Context, to thrift.TProtocol) error {
	w := to.(*binproto.Writer)
	w.Buf = append(w.Buf, bytes.TrimSuffix(*p, []byte{thrift.STOP})...)
	return nil
}

// peer is a client's connection. Its requests go to the first partition unless it is changed.
type peer struct {
	frame.Header
	t      *testing.T
	nc     net.Conn
	server *server
}

func (s *server) dial(user string) *peer {
	nc, err := net.Dial("tcp", s.listen(user))
	require.NoError(s.t, err)
	require.NoError(s.t, nc.SetDeadline(time.Now().Add(gatetest.Patience)))
	s.t.Cleanup(func() { nc.Close() })
	p := &peer{t: s.t, nc: nc, server: s, Header: frame.Header{AppID: gatetest.Table}}
	p.call(frame.RPCArionPing, bytesOf(""), nil)
	return p
}

// send writes requests in one piece.
func (p *peer) send(name string, args ...frame.Message) {
	var b []byte
	for _, arg := range args {
		p.Name, p.Seq = name, p.Seq+1
		b = frame.AppendRequest(b, &p.Header, arg)
	}
	_, err := p.nc.Write(b)
	require.NoError(p.t, err)
}

func (p *peer) receive(result frame.Message) (seq int32, c code.Code) {
	b := make([]byte, 4)
	_, err := io.ReadFull(p.nc, b)
	require.NoError(p.t, err)
	b = append(b, make([]byte, binary.BigEndian.Uint32(b)-4)...)
	_, err = io.ReadFull(p.nc, b[4:])
	require.NoError(p.t, err)
	h, body, err := frame.ParseReply(p.Proto, b)
	require.NoError(p.t, err)
	if c, _ = code.Parse(h.Error); c == code.OK && result != nil {
		require.NoError(p.t, frame.Decode(body, result))
	}
	return h.Seq, c
}

func (p *peer) call(name string, arg, result frame.Message) code.Code {
	p.t.Helper()
	p.send(name, arg)
	seq, c := p.receive(result)
	require.Equal(p.t, p.Seq, seq, "an earlier request was answered")
	return c
}

// repeat is call as Go's client does it.
func (p *peer) repeat(name string, arg, result frame.Message) code.Code {
	if c := p.call(name, arg, result); c != code.ObjectNotFound {
		return c
	}
	return p.call(name, arg, result)
}

func bytesOf(s string) *base.Blob { return base.BlobOf([]byte(s)) }

func recordKey(hashKey, sortKey string) *base.Blob {
	return base.BlobOf(key.Append(nil, []byte(hashKey), []byte(sortKey)))
}

func (p *peer) put(hashKey, sortKey, value string) code.Code {
	return p.repeat(frame.RPCPut, &rrdb.UpdateRequest{Key: recordKey(hashKey, sortKey), Value: bytesOf(value)}, nil)
}

// get is "" if there is no such record.
func (p *peer) get(hashKey, sortKey string) string {
	p.t.Helper()
	var got rrdb.ReadResponse
	require.Equal(p.t, code.OK, p.repeat(frame.RPCGet, recordKey(hashKey, sortKey), &got))
	return string(got.Value.Bytes())
}

func everything() *rrdb.GetScannerRequest {
	return &rrdb.GetScannerRequest{StartKey: bytesOf("\x00\x00"), StartInclusive: true, StopKey: bytesOf("\xff\xff"), BatchSize: 2}
}

// scan reads all batches, and gives each key as "hash key/sort key".
func (p *peer) scan(q *rrdb.GetScannerRequest) (keys []string) {
	p.t.Helper()
	for name, arg := frame.RPCGetScanner, frame.Message(q); ; {
		var got rrdb.ScanResponse
		require.Equal(p.t, code.OK, p.call(name, arg, &got))
		require.Zero(p.t, got.Error)
		for _, r := range got.Kvs {
			hashKey, sortKey, err := key.Decode(r.Key.Bytes())
			require.NoError(p.t, err)
			keys = append(keys, string(hashKey)+"/"+string(sortKey))
		}
		if got.ContextID < 0 {
			return keys
		}
		name, arg = frame.RPCScan, &rrdb.ScanRequest{ContextID: got.ContextID}
	}
}

const testRules = `{"users": {
	"ada": {"grants": [{"role": "writer", "tables": "t", "part": "a*"}]},
	"bob": {"grants": [{"role": "reader", "tables": "t"}]},
	"eve": {"grants": [{"role": "writer", "tables": "other"}]}}}`
