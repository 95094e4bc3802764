package addresses

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
)

// A server reports its cluster, accepts every write, and reports each request to the world. All clusters have the same
// table, with the same id. A server is much cheaper than one of package fakekv, and can change its address.
type server struct {
	world   *world
	cluster *cluster
	host    string
	port    uint16

	// The following fields are guarded by world.mu.
	running bool
	noRPC   bool // it closes every connection that does not speak HTTP, as a reverse proxy does
	noID    bool // it reports no cluster id, as it does before it gets its first replica
	ip      netip.Addr
	conns   map[net.Conn]bool // when each was opened
}

func (s *server) name() string { return fmt.Sprint(s.host, ":", s.port) }

func (s *server) numeric() string { return netip.AddrPortFrom(s.ip, s.port).String() }

func (s *server) advertised() string {
	if s.cluster.named {
		return s.name()
	}
	return s.numeric()
}

func (s *server) closeConnections() {
	for nc := range s.conns {
		nc.Close()
	}
	s.conns = map[net.Conn]bool{}
}

func (s *server) accept(nc net.Conn) {
	s.conns[nc] = true
	go func() {
		s.serve(nc)
		nc.Close()
		// A client closes its connections when it switches clusters, and the rules must still see them then.
		time.Sleep(time.Millisecond)
		s.world.locked(func() { delete(s.conns, nc) })
	}()
}

func (s *server) serve(nc net.Conn) {
	in := bufio.NewReaderSize(nc, 512)
	for {
		head, err := in.Peek(4)
		if err != nil {
			return
		}
		switch {
		case bytes.Equal(head, []byte("GET ")):
			s.world.locked(func() { s.world.reached(s, "an HTTP request") })
			_, _ = io.WriteString(nc, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
			return
		case aerospike.Detect(head):
			s.world.locked(func() { s.world.reached(s, "a request of Bins") })
			success := new(aerospike.Message).Frame()
			aerospike.EndFrame(success, 0)
			_, _ = nc.Write(success)
			return
		}
		var noRPC bool
		s.world.locked(func() { noRPC = s.noRPC })
		request, err := readRequest(in)
		if err != nil || noRPC {
			return
		}
		h, _, _ := frame.ParseRequest(request)
		var reply []byte
		s.world.locked(func() { reply = frame.AppendReply(nil, &h, code.OK.String(), s.answer(h.Name)) })
		_, _ = nc.Write(reply) // the next read fails too
	}
}

func readRequest(in *bufio.Reader) ([]byte, error) {
	for need := frame.Prefix; ; {
		head, err := in.Peek(need)
		if err != nil {
			return nil, err
		}
		var size int
		size, need, err = frame.RequestSize(head)
		if err != nil {
			return nil, err
		}
		if size > 0 {
			request := make([]byte, size)
			_, err = io.ReadFull(in, request)
			return request, err
		}
	}
}

func (s *server) answer(rpc string) frame.Message {
	c := s.cluster
	switch {
	case rpc == frame.RPCArionMetas && s.noID:
		return &arion.MetasResponse{Err: base.ErrorCodeOf(code.OK)}
	case rpc == frame.RPCArionMetas:
		identity := &arion.MetasResponse{Err: base.ErrorCodeOf(code.OK), ClusterID: c.id}
		identity.Servers = []string{c.node.advertised()}
		for _, meta := range c.metas {
			identity.Metas = append(identity.Metas, meta.advertised())
		}
		return identity
	case rpc == frame.RPCArionPing, strings.HasPrefix(rpc, "-"): // the client has withdrawn the latter
		return &base.Blob{}
	}
	s.world.reached(s, rpc)
	if rpc != frame.RPCQueryConfig {
		return rrdb.NewUpdateResponse()
	}
	shard := &admin.PartitionConfiguration{
		Pid: &base.Gpid{AppID: 1}, Primary: new(base.RPCAddressOf(netip.AddrPortFrom(c.node.ip, c.node.port))),
		Secondaries: []*base.RPCAddress{}, LastDrops: []*base.RPCAddress{},
	}
	if c.named {
		shard.HpPrimary = base.HostPortOf(c.node.name())
	}
	return &admin.QueryCfgResponse{
		Err: base.ErrorCodeOf(code.OK), AppID: 1, PartitionCount: 1, IsStateful: true,
		Partitions: []*admin.PartitionConfiguration{shard},
	}
}
