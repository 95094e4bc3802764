package system

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
)

// counter is a connected client of the table "users". It increments a record, so its result tells which table it has reached.
type counter func() int64

func (s scene) dial(address string) net.Conn {
	conn, err := s.Dial(s.t.Context(), address)
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func (s scene) goCounter(record string) counter {
	table := s.Connect().Table("users")
	return func() int64 {
		n, err := table.Incr(s.t.Context(), []byte(record), nil, 1)
		require.NoError(s.t, err)
		return n
	}
}

func (s scene) redisCounter(server string) counter {
	conn := s.dial(s.Addr(server))
	replies := bufio.NewReader(conn)
	do := func(command string) string {
		_, err := io.WriteString(conn, command)
		require.NoError(s.t, err)
		line, err := replies.ReadString('\n')
		require.NoError(s.t, err)
		return line
	}
	require.Equal(s.t, "+OK\r\n", do("*2\r\n$6\r\nSELECT\r\n$1\r\n5\r\n"))
	return func() int64 {
		return numberIn(s.t, do(fmt.Sprintf("*2\r\n$4\r\nINCR\r\n$%d\r\n%s\r\n", len(server), server)))
	}
}

func (s scene) httpCounter(server string) counter {
	transport := &http.Transport{DialContext: func(ctx context.Context, _, address string) (net.Conn, error) { return s.Dial(ctx, address) }}
	s.t.Cleanup(transport.CloseIdleConnections)
	return func() int64 {
		url := "http://" + s.Addr(server) + "/api/v1/tables/users/records/http/" + server + "/increment"
		reply, err := (&http.Client{Transport: transport}).Post(url, "", nil)
		require.NoError(s.t, err)
		body, err := io.ReadAll(reply.Body)
		require.NoError(s.t, err)
		require.NoError(s.t, reply.Body.Close())
		require.Equal(s.t, http.StatusOK, reply.StatusCode, "%s", body)
		return numberIn(s.t, string(body))
	}
}

// numberIn returns the number that follows the first colon.
func numberIn(t *testing.T, reply string) (n int64) {
	_, err := fmt.Sscanf(reply[strings.Index(reply, ":")+1:], "%d", &n)
	require.NoError(t, err, reply)
	return n
}

// pegasusCall sends a frame as Pegasus's clients do, without the marks of Arion's, and returns its status.
func (s scene) pegasusCall(conn net.Conn, h frame.Header, arg, result frame.Message) string {
	h.Proto = frame.ProtoTHFT0
	_, err := conn.Write(frame.AppendRequest(nil, &h, arg))
	require.NoError(s.t, err)
	sent := make([]byte, 4)
	_, err = io.ReadFull(conn, sent)
	require.NoError(s.t, err)
	sent = append(sent, make([]byte, binary.BigEndian.Uint32(sent)-4)...)
	_, err = io.ReadFull(conn, sent[4:])
	require.NoError(s.t, err)
	reply, err := frame.SplitReply(sent)
	require.NoError(s.t, err)
	if reply.OK() {
		_, body, err := frame.ParseReply(h.Proto, sent)
		require.NoError(s.t, err)
		require.NoError(s.t, frame.Decode(body, result))
	}
	return string(reply.Error)
}

// pegasusCounter keeps its table id and its connection until a server refuses them.
func (s scene) pegasusCounter(record string) counter {
	h := frame.Header{Name: frame.RPCIncr, PartitionHash: key.Hash([]byte(record), nil)}
	var conn net.Conn
	lookUp := func() {
		routes := admin.NewQueryCfgResponse()
		s.pegasusCall(s.dial(s.Metas()[0]), frame.Header{Name: frame.RPCQueryConfig}, &admin.QueryCfgRequest{AppName: "users"}, routes)
		h.AppID, h.PartitionIndex = routes.AppID, key.PartitionIndex(h.PartitionHash, routes.PartitionCount)
		conn = s.dial(routes.Partitions[h.PartitionIndex].Primary.String())
	}
	lookUp()
	return func() int64 {
		q := &rrdb.IncrRequest{Key: &base.Blob{Data: append([]byte{0, byte(len(record))}, record...)}, Increment: 1}
		reply := rrdb.NewIncrResponse()
		if status := s.pegasusCall(conn, h, q, reply); status != "ERR_OK" {
			require.Equal(s.t, "ERR_OBJECT_NOT_FOUND", status)
			require.Equal(s.t, status, s.pegasusCall(conn, h, q, reply), "a client that does not look the table up is never served")
			lookUp()
			require.Equal(s.t, "ERR_OK", s.pegasusCall(conn, h, q, reply))
		}
		return reply.NewValue_
	}
}

func (s scene) aerospikeCounter() counter {
	table, err := s.Connect().Table("users").Bins(s.t.Context())
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = table.Close() })
	return func() int64 {
		name := client.BinName("set", "key")
		_, err := table.Operate(s.t.Context(), name, []bins.Op{client.BinAdd("n", 1)}, client.BinWrite{})
		require.NoError(s.t, err)
		record, err := table.Get(s.t.Context(), "set", name.Digest)
		require.NoError(s.t, err)
		n, _ := record.Int("n")
		return n
	}
}

// oxiaCounter keeps its shard id until a server refuses it, and then takes the next assignment.
func (s scene) oxiaCounter(server string) counter {
	conn, err := grpc.NewClient("passthrough:///"+s.Addr(server), grpc.WithAuthority("oxia"),
		grpc.WithContextDialer(s.Dial), grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = conn.Close() })
	stub := oxia.NewOxiaClientClient(conn)
	stream, err := stub.GetShardAssignments(s.t.Context(), &oxia.ShardAssignmentsRequest{Namespace: "users"})
	require.NoError(s.t, err)
	var shard int64
	reassign := func() {
		for old := shard; shard == old; {
			told, err := stream.Recv()
			require.NoError(s.t, err)
			shard = told.Namespaces["users"].Assignments[0].Shard
		}
	}
	reassign()
	return func() int64 {
		q := &oxia.WriteRequest{Shard: &shard, Puts: []*oxia.PutRequest{{Key: server}}}
		reply, err := stub.Write(s.t.Context(), q)
		if err != nil {
			require.Equal(s.t, codes.Aborted, status.Code(err), err)
			reassign()
			reply, err = stub.Write(s.t.Context(), q)
		}
		require.NoError(s.t, err)
		return reply.Puts[0].Version.ModificationsCount + 1
	}
}
