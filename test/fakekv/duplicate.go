package fakekv

import (
	"bytes"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv/key"
)

// PeerID is the only cluster whose duplication the fake takes, as if Apache Pegasus had it in its
// [duplication-group].
const PeerID = 2

// duplicate takes over puts and removes in their order; the last to arrive stands.
func (r *request) duplicate() frame.Message {
	var q rrdb.DuplicateRequest
	if !r.into(&q) {
		return nil
	}
	for _, e := range q.Entries {
		if hint := r.takeOver(e); hint != "" {
			return &rrdb.DuplicateResponse{Error: new(int32(code.StatusInvalidArgument)), ErrorHint: &hint}
		}
	}
	return &rrdb.DuplicateResponse{Error: new(int32(code.StatusOK))}
}

// takeOver carries an entry out, or says why not.
func (r *request) takeOver(e *rrdb.DuplicateEntry) (hint string) {
	if e.GetClusterID() != PeerID {
		return "request cluster id is unconfigured"
	}
	body, opened := bytes.CutPrefix(e.RawMessage.Bytes(), []byte("\x0c\x00\x00"))
	body, stopped := bytes.CutSuffix(body, []byte{0})
	if !opened || !stopped || e.GetTimestamp() == 0 {
		return "no native message with a timestamp"
	}
	inner := *r
	inner.args = body
	var put rrdb.UpdateRequest
	encoded, isKey := inner.key()
	write := inner.remove
	switch name := e.Code.String(); {
	case name == frame.RPCPut && inner.into(&put):
		encoded, write = put.Key.Bytes(), inner.put
	case name != frame.RPCRemove || !isKey:
		return "neither a put nor a remove"
	}
	// Pegasus would store it where no client looks.
	if hash, err := key.HashOf(encoded); err != nil || key.PartitionIndex(hash, int32(len(r.t.parts))) != r.h.PartitionIndex {
		return "the key is of another partition"
	}
	write()
	return ""
}
