package arion

import (
	"fmt"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gate"
)

// The request and the reply of RPC_ARION_SELECT are both blobs, in the format that docs/formats/select.md
// describes.

// decodeSelect decodes a select request before the request is passed to the gate. Decoding must come first,
// because the request's contents determine which rights it requires and how rate limits treat it (see
// gate.Stage).
func (c *nativeRequest) decodeSelect(r *gate.Request) {
	var arg base.Blob
	c.malformed = c.Request.Decode(&arg)
	if c.malformed == nil {
		c.selection, c.malformed = kv.DecodeSelect(arg.Data)
	}
	if c.malformed == nil {
		r.Stage, r.StageClaimed = gate.StageOfSelect(c.selection), true
		r.Describes = c.selection.Mode == kv.SelectProgress
	}
}

// Query implements gate.Caller.
func (c *nativeRequest) Query(key.Slots) (kv.Query, error) {
	if c.malformed != nil {
		return nil, fmt.Errorf("%w: %w", kv.ErrInvalid, c.malformed)
	}
	c.selection.As = kv.RowEncoder{}
	return c.selection, nil
}

// Rows implements gate.Caller.
func (c *nativeRequest) Rows(rows kv.Rows) {
	defer rows.Release()
	reply := &kvcode.SelectReply{Rows: rows, Extent: string(c.pass.Extent())}
	if c.selection.Mode == kv.SelectPlan {
		reply.HashKeysExpire, reply.DefaultTTL = c.pass.ExpiryRules()
	}
	c.Reply(reply)
}
