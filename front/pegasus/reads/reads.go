// Package reads translates Pegasus's multi-record read requests to kv queries, and the resulting rows to
// Pegasus replies. It does not depend on the gate, so that both the servers and package fakekv can use it.
package reads

import (
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// Origin identifies the table, partition and server that answered a request. It is included in every reply.
type Origin struct {
	TableID, PartitionIndex int32
	Server                  string // ip:port
}

// BatchGetQuery translates a batch_get request, or returns nil if the request is invalid. Records are
// returned in request order, and keys that belong to other partitions are treated as not found. Unlike in
// Pegasus, the query stops at Limits.Bytes with status Incomplete, so that the reply fits in a frame.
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

// SortKeyCountQuery returns the query for a sortkey_count request. It counts all live records with the given
// hash key, without a row limit.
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

// SpanOf returns the key span that covers all records of a partition.
func SpanOf(partition key.Slots) (s kv.Span) {
	s.Lower, s.Upper = partition.Bounds()
	return s
}

// CountReply builds the reply to a sortkey_count request. If the count hit the time limit, the reply has a
// count of -1 and status 0.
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
