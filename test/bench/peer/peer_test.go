package peer

import (
	"bufio"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/bench/load"
)

// A load sends each record once, whatever the window.
func TestPipelineLoads(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = l.Close() }()
	go func() {
		for {
			nc, err := l.Accept()
			if err != nil {
				return
			}
			go acknowledge(nc)
		}
	}()
	o := Options{Workload: "load", Records: 1000, ValueSize: 8, InFlight: 16, Addrs: []string{l.Addr().String()}}
	for _, o.Connections = range []int{1, 3} {
		r, err := Redis(t.Context(), o)
		require.NoError(t, err)
		require.Equal(t, int64(1000), r.Operations)
	}
}

// acknowledge answers OK to every command. A command has the same encoding as a reply that is an array.
func acknowledge(nc net.Conn) {
	defer nc.Close()
	for in := bufio.NewReader(nc); load.ReadReply(in) == nil; {
		if _, err := io.WriteString(nc, "+OK\r\n"); err != nil {
			return
		}
	}
}

func TestPipelineReportsABrokenServer(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	go func() {
		for {
			nc, err := l.Accept()
			if err != nil {
				return
			}
			nc.Close()
		}
	}()
	defer func() { _ = l.Close() }()
	o := Options{Workload: "load", Records: 10, Connections: 1, InFlight: 4, Addrs: []string{l.Addr().String()}}
	_, err = Redis(t.Context(), o)
	require.Error(t, err)
}

// etcd's frames: five bytes, then the message.
func TestEtcd(t *testing.T) {
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil || r.Header.Get("Content-Type") != "application/grpc" || int(binary.BigEndian.Uint32(body[1:])) != len(body)-5 {
			w.Header().Set("Grpc-Status", "13")
			return
		}
		w.Header().Set("Trailer", "Grpc-Status")
		_, _ = w.Write([]byte{0, 0, 0, 0, 0})
		w.Header().Set("Grpc-Status", "0")
	}))
	s.Config.Protocols = new(http.Protocols)
	s.Config.Protocols.SetUnencryptedHTTP2(true)
	s.Start()
	defer s.Close()
	o := Options{Workload: "load", Records: 100, ValueSize: 300, Connections: 2, InFlight: 4, Addrs: []string{s.Listener.Addr().String()}}
	r, err := Etcd(t.Context(), o)
	require.NoError(t, err)
	require.Positive(t, r.Operations)
	require.Zero(t, r.Failed)
	e := &etcd{set: true, value: []byte("v")}
	require.Equal(t, []byte("\x00\x00\x00\x00\x07\x0a\x02kk\x12\x01v"), e.message(nil, []byte("kk")))
}
