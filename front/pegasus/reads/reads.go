// Package reads translates Pegasus's reads of several records into queries, and their rows into replies. It knows no
// gate, so that the servers and package fakekv share it.
package reads

import (
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// Origin is who answers. Every reply says so.
type Origin struct {
	TableID, PartitionIndex int32
	Server                  string // ip:port
}

// BatchGetQuery translates a batch_get. Records are returned in request order, and keys of other
// partitions count as not found. Unlike Pegasus, it stops at Limits.Bytes with Incomplete, so that
// the reply fits in a frame. It returns nil for an invalid request.
func BatchGetQuery(req *rrdb.BatchGetRequest, l Limits, partition key.Slots) kv.Query {
	if len(req.Keys) == 0 {
		return nil
	}
	q := &kv.Lookup{
		Keys: make([][]byte, 0, len(req.Keys)), KeyFrom: key.SlotLen, Want: kv.Want{As: fullDatas, MaxBytes: l.Bytes},
	}
	for _, k := range req.Keys {
		if k.HashKey.Len() > key.MaxHashKeyLen {
			return nil
		}
		if stored := key.AppendStored(nil, k.HashKey.Bytes(), k.SortKey.Bytes()); partition.Owns(stored) {
			q.Keys = append(q.Keys, stored)
		}
	}
	return q
}

// SortKeyCountQuery is a sortkey_count: the live records of a hash key, however many.
func SortKeyCountQuery(hashKey []byte, partition key.Slots) kv.Query {
	if len(hashKey) > key.MaxHashKeyLen {
		return nil
	}
	q := &kv.Range{Span: kv.SpanOf(hashKey, nil), Want: kv.Want{HashKey: hashKey}}
	if len(hashKey) == 0 {
		q.Span, q.Unhashed = SpanOf(partition), &kv.SortKeys{}
	}
	return q
}

// SpanOf is all records of a partition.
func SpanOf(partition key.Slots) (s kv.Span) {
	s.Lower, s.Upper = partition.Bounds()
	return s
}

// CountReply answers a sortkey_count; -1, with status 0, if the time limit struck first.
func CountReply(o Origin, rows kv.Rows) *rrdb.CountResponse {
	resp := &rrdb.CountResponse{
		AppID: o.TableID, PartitionIndex: o.PartitionIndex, Server: o.Server, Count: int64(rows.Count),
	}
	if rows.Status == kv.Incomplete {
		resp.Count = -1
	} else {
		resp.Error = kvcode.StatusOf(rows.Status)
	}
	return resp
}
