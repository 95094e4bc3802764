package fakekv

import (
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/read"
)

// selectPage answers a query. Each partition is a shard.
func (r *request) selectPage() frame.Message {
	var arg base.Blob
	if !r.into(&arg) {
		return nil
	}
	q, err := kv.DecodeSelect(arg.Data)
	if err != nil {
		return nil
	}
	q.As = kv.RowEncoder{}
	count := int32(len(r.t.parts))
	home := key.PartitionAt(uint16(q.Slots.From), count)
	opened := map[int32]bool{home: true}
	v := r.view(&r.t.store, key.PartitionSlots(home, count))
	v.Neighbour = func(slot uint16) (*read.Reader, read.View) {
		partition := key.PartitionAt(slot, count)
		if opened[partition] || r.t.parts[partition].leader != r.n {
			return nil, read.View{}
		}
		opened[partition] = true
		return new(read.Reader), r.view(&r.t.store, key.PartitionSlots(partition, count))
	}
	return r.answer(v, q, func(rows kv.Rows) frame.Message { return &kvcode.SelectReply{Rows: rows} })
}
