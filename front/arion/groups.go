package arion

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv/feed/group"
	"github.com/arionkv/arion/replica/changefeed"
)

// consumers handles a consumer group request. It runs in a separate goroutine, because it waits for the raft
// log.
func (f *Front) consumers(req *rpc.Request, arg *arion.ConsumersRequest) {
	call := &changefeed.GroupCall{Who: req.Who(), Table: req.AppID}
	if json.Unmarshal(arg.Request, &call.Request) != nil {
		call.Do = "" // rejected as invalid after the caller's rights have been checked
	}
	go func() {
		defer req.Rescue()
		var encoded []byte
		reply, err := changefeed.Coordinate(context.Background(), f.gate, call)
		if err == nil {
			encoded, err = json.Marshal(reply)
		}
		switch c := kvcode.CodeOf(err); {
		case err == nil:
			req.Reply(&arion.ConsumersResponse{Err: base.ErrorCodeOf(code.OK), Reply: encoded})
		case c == code.InvalidParameters || c == code.OperationDisabled || errors.Is(err, group.ErrNotOwner):
			req.Reply(&arion.ConsumersResponse{Err: base.ErrorCodeOf(c), Hint: err.Error(), Reply: []byte{}})
		default:
			req.Fail(c)
		}
	}()
}
