package reads

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv"
)

// encodedRows are records as an encoder has written them.
type encodedRows []byte

func (e encodedRows) AppendTo(dst []byte) []byte { return append(dst, e...) }
func (encodedRows) Release()                     {}

func rowsOf(as kv.Encoder, records []*rrdb.KeyValue) kv.Rows {
	var b []byte
	rows := kv.Rows{Count: len(records)}
	for _, r := range records {
		b = as.AppendRecord(b, r.Key.Bytes(), &kv.Record{Value: r.Value.Bytes(), Expire: uint32(*r.ExpireTsSeconds)})
		rows.Encoded, rows.Bytes = encodedRows(b), rows.Bytes+r.Key.Len()+r.Value.Len()
	}
	return rows
}

// Replies are written by hand. They must be what generated code writes, in the memory that was taken for them.
func TestRowsAreWrittenAsGeneratedCodeWould(t *testing.T) {
	check := func(want frame.Message, reply RowsReply) {
		t.Helper()
		reply.Origin = Origin{2, 3, "here"}
		got := frame.AppendMessage(nil, &reply)
		require.Equal(t, frame.AppendMessage(nil, want), got)
		require.LessOrEqual(t, len(got), reply.EncodedSize())
	}
	for _, sizes := range [][]int{{}, {0}, {1, 256, 70_000}, make([]int, 300)} {
		var plain, expiring []*rrdb.KeyValue
		var full []*rrdb.FullData
		for _, size := range sizes {
			k, v := bytesOf("\x00\x01hs"), base.BlobOf(make([]byte, size))
			plain = append(plain, &rrdb.KeyValue{Key: k, Value: v})
			expiring = append(expiring, &rrdb.KeyValue{Key: k, Value: v, ExpireTsSeconds: new(int32(-size))})
			full = append(full, &rrdb.FullData{HashKey: bytesOf("h"), SortKey: bytesOf("s"), Value: v})
		}
		check(&rrdb.MultiGetResponse{Kvs: plain, AppID: 2, PartitionIndex: 3, Server: "here"}, RowsReply{Rows: rowsOf(keyValues, expiring)})
		check(&rrdb.BatchGetResponse{Data: full, AppID: 2, PartitionIndex: 3, Server: "here"}, RowsReply{Rows: rowsOf(fullDatas, expiring)})
		check(&rrdb.ScanResponse{Kvs: expiring, ContextID: -1, AppID: 2, PartitionIndex: 3, Server: "here"}, RowsReply{Rows: rowsOf(keyValuesWithExpiry, expiring), Scan: true})
	}
	check(&rrdb.ScanResponse{ContextID: 1 << 40, AppID: 2, PartitionIndex: 3, Server: "here", KvCount: new(int32(9))},
		RowsReply{Rows: kv.Rows{Open: 1 << 40, Count: 9, CountOnly: true}, Scan: true})
	check(&rrdb.ScanResponse{Error: 7, AppID: 2, PartitionIndex: 3, Server: "here"}, RowsReply{Rows: kv.Rows{Status: kv.Incomplete}, Scan: true})
}

func bytesOf(s string) *base.Blob { return base.BlobOf([]byte(s)) }
