package pegasus

import (
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/kv"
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
