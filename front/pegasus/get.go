package pegasus

import (
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// GetReply is the reply to a get with its parts, for reuse. The zero GetReply is
// ready.
type GetReply struct {
	response rrdb.ReadResponse
	value    base.Blob
}

// Set makes the reply, which aliases the record's value.
func (p *GetReply) Set(o Origin, s kv.Status, rec *kv.Record) *rrdb.ReadResponse {
	p.value.Data = rec.Value
	p.response = rrdb.ReadResponse{
		Error: kvcode.StatusOf(s), AppID: o.TableID, PartitionIndex: o.PartitionIndex, Server: o.Server, Value: &p.value,
	}
	return &p.response
}

// largeGetReply is the reply to a get that tells its size. A small one is faster without.
type largeGetReply struct{ *rrdb.ReadResponse }

// EncodedSize implements frame.Sized.
func (r largeGetReply) EncodedSize() int { return r.Value.Len() }

// TTLReply answers a ttl: seconds to live, or -1 without expiry. A record that
// expires later than int32 can say shows the wrapped number, as Pegasus does.
func TTLReply(o Origin, s kv.Status, rec *kv.Record, nowSec uint32) *rrdb.TTLResponse {
	resp := &rrdb.TTLResponse{Error: kvcode.StatusOf(s), AppID: o.TableID, PartitionIndex: o.PartitionIndex, Server: o.Server}
	switch {
	case s != kv.OK:
	case rec.Expire == 0:
		resp.TTLSeconds = -1
	default:
		resp.TTLSeconds = int32(rec.Expire - nowSec)
	}
	return resp
}

// BatchGetQuery translates a batch_get. Records are returned in request order, and keys of other
// partitions count as not found. Unlike Pegasus, it stops at Limits.Bytes with Incomplete, so that
// the reply fits in a frame. It returns nil for an invalid request.
func BatchGetQuery(req *rrdb.BatchGetRequest, l Limits, partition key.Slots) kv.Query {
	if len(req.Keys) == 0 {
		return nil
	}
	q := &kv.Lookup{Keys: make([][]byte, 0, len(req.Keys)), KeyFrom: key.SlotLen, Want: kv.Want{As: fullDatas, MaxBytes: l.Bytes}}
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
		q.Span, q.Unhashed = spanOf(partition), &kv.SortKeys{}
	}
	return q
}

// spanOf is all records of a partition.
func spanOf(partition key.Slots) (s kv.Span) {
	s.Lower, s.Upper = partition.Bounds()
	return s
}

// CountReply answers a sortkey_count; -1, with status 0, if the time limit struck first.
func CountReply(o Origin, rows kv.Rows) *rrdb.CountResponse {
	resp := &rrdb.CountResponse{AppID: o.TableID, PartitionIndex: o.PartitionIndex, Server: o.Server, Count: int64(rows.Count)}
	if rows.Status == kv.Incomplete {
		resp.Count = -1
	} else {
		resp.Error = kvcode.StatusOf(rows.Status)
	}
	return resp
}
