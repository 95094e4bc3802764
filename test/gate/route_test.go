package gate_test

import (
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/test/cluster"
)

// After the partitions have doubled, each connection that goes on with the old number
// hears of it once, with the error at which clients ask for routing; then it is served.
// Scans are served at once, and whole.
func TestOldRouteIsToldOnce(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Replicas: 1, Opener: func(string) engine.Opener { return mem.Opener{} }})
	a := admin.New(c.Connect())
	id, err := a.CreateTable(t.Context(), "t", admin.CreateOptions{Partitions: 2, Replicas: 1})
	require.NoError(t, err)
	require.NoError(t, a.WaitReady(t.Context(), "t"))
	const records = 64
	for i := range records {
		require.NoError(t, a.Client().Table("t").Set(t.Context(), []byte{byte(i)}, []byte("s"), []byte("v")))
	}
	encoded := key.Append(nil, []byte{1}, []byte("s"))
	hash, err := key.HashOf(encoded)
	require.NoError(t, err)
	get := frame.Header{Proto: frame.ProtoTHFT0, AppID: id, PartitionIndex: key.PartitionIndex(hash, 2), PartitionHash: hash, Name: frame.RPCGet}
	before := dial(t, c.Addr("replica1"))
	require.NotContains(t, burst(t, before, get, encoded), "ERR_OBJECT_NOT_FOUND", "the route is the newest")

	require.NoError(t, a.DoublePartitions(t.Context(), "t", 4))
	c.Eventually("the server knows of it", func() error {
		if ask(t, dial(t, c.Addr("replica1")), get, &base.Blob{Data: encoded}, nil) != "ERR_OBJECT_NOT_FOUND" {
			return errors.New("the old route is the newest yet")
		}
		return nil
	})
	require.Equal(t, "ERR_OBJECT_NOT_FOUND", ask(t, before, get, &base.Blob{Data: encoded}, nil))
	require.NotContains(t, burst(t, before, get, encoded), "ERR_OBJECT_NOT_FOUND", "once is enough")

	routing, err := a.QueryTable(t.Context(), "t")
	require.NoError(t, err)
	// Python, Go and Node speak the first, Java the second, C++ the last.
	for _, proto := range []frame.Proto{frame.ProtoTHFT0, frame.ProtoTHFT1, frame.ProtoRDSN} {
		old, asked := get, get
		old.Proto, asked.Proto = proto, proto
		asked.AppID, asked.PartitionIndex = routing.ID, key.PartitionIndex(hash, 4)
		stays, asks := dial(t, c.Addr("replica1")), dial(t, c.Addr("replica1"))
		require.Equal(t, "ERR_OBJECT_NOT_FOUND", ask(t, stays, old, &base.Blob{Data: encoded}, nil), proto)
		require.Equal(t, "ERR_OK", ask(t, stays, old, &base.Blob{Data: encoded}, nil), "Python goes on as before for a while")
		require.Equal(t, "ERR_OBJECT_NOT_FOUND", ask(t, asks, old, &base.Blob{Data: encoded}, nil), proto)
		require.Equal(t, "ERR_OK", ask(t, asks, asked, &base.Blob{Data: encoded}, nil), "the others ask a meta server and repeat")
	}

	scans, found := dial(t, c.Addr("replica1")), 0
	for p := range int32(2) {
		scan := frame.Header{Proto: frame.ProtoTHFT0, AppID: id, PartitionIndex: p, PartitionHash: uint64(p), Name: frame.RPCGetScanner}
		reply := rrdb.NewScanResponse()
		require.Equal(t, "ERR_OK", ask(t, scans, scan, &rrdb.GetScannerRequest{StartKey: base.BlobOf([]byte{0, 0}),
			StopKey: base.BlobOf([]byte{0xff, 0xff}), StartInclusive: true, BatchSize: 1000}, reply))
		found += len(reply.Kvs)
	}
	require.Equal(t, records, found, "by the old number of partitions")
}

func dial(t *testing.T, addr string) net.Conn {
	conn, err := net.Dial("tcp", addr)
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	require.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	return conn
}

// ask sends a request, reads the answer into result if that is OK, and gives its error.
func ask(t *testing.T, conn net.Conn, h frame.Header, arg, result frame.Message) string {
	_, err := conn.Write(frame.AppendRequest(nil, &h, arg))
	require.NoError(t, err)
	var b []byte
	for {
		size, need, err := frame.ReplySize(h.Proto, b)
		require.NoError(t, err)
		if need = max(need, size); size > 0 && len(b) >= size {
			break
		}
		more := make([]byte, need-len(b))
		_, err = io.ReadFull(conn, more)
		require.NoError(t, err)
		b = append(b, more...)
	}
	reply, body, err := frame.ParseReply(h.Proto, b)
	require.NoError(t, err)
	if reply.Error == "ERR_OK" && result != nil {
		require.NoError(t, frame.Decode(body, result))
	}
	return reply.Error
}
