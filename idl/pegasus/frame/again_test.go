package frame_test

import (
	"bytes"
	"math"
	"testing"

	"github.com/apache/thrift/lib/go/thrift"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

func encodedOnce() []byte {
	return frame.Finish(frame.AppendMessage(frame.Begin(nil, frame.RPCPut, thrift.STRUCT), base.BlobOf([]byte("key"))))
}

func TestPatchedRequestIsWhatWouldHaveBeenEncoded(t *testing.T) {
	b := encodedOnce()
	argument := bytes.Clone(b[frame.HeadLen(b):])
	for seq, r := range map[int32]frame.Route{-1: {TableID: 2, Partition: 3, Hash: math.MaxUint64, TimeoutMS: 1000}, 7: {TableID: 1}} {
		h := frame.Header{
			Name: frame.RPCPut, Seq: seq, AppID: r.TableID, PartitionIndex: r.Partition, PartitionHash: r.Hash, TimeoutMS: r.TimeoutMS,
			ThreadHash: r.TableID*7919 + r.Partition, Reroutes: true,
		}
		backup := frame.AppendBackup([]byte("before"), b, r)[len("before"):]
		frame.SetRoute(b, r)
		frame.SetSeq(b, seq)
		require.Equal(t, frame.AppendRequest(nil, &h, base.BlobOf([]byte("key"))), b)
		require.Equal(t, argument, b[frame.HeadLen(b):])

		h.Proto, h.Backup = frame.ProtoTHFT1, true
		frame.SetSeq(backup, seq)
		require.Equal(t, frame.AppendRequest(nil, &h, base.BlobOf([]byte("key"))), backup)
		require.Equal(t, argument, backup[frame.HeadLen(backup):])
	}
}

func TestSpoiledRequestIsAGoodFrameOfNoCall(t *testing.T) {
	for _, b := range [][]byte{encodedOnce(), frame.AppendBackup(nil, encodedOnce(), frame.Route{})} {
		frame.SetSeq(b, 7)
		frame.Spoil(b)
		h, _, err := frame.ParseRequest(b)
		require.NoError(t, err, "or the requests behind it would be lost with the connection")
		require.EqualValues(t, 7, h.Seq)
		require.NotContains(t, h.Name, "RPC_")
	}
}
