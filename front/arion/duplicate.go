package arion

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/inbound"
)

// duplicate applies a page of changes from another Arion cluster. A request without changes only
// asks for the shard's slots and position, its notes or its rules. Routing errors fail the RPC; other errors are
// returned in the response, where there is room for an explanation.
func (f *Front) duplicate(req *rpc.Request, arg *arion.DuplicateRequest) {
	var w *kv.Duplicate
	if len(arg.Changes) > 0 {
		decoded, err := new(kv.Decoder).Decode(arg.Changes)
		if w, _ = decoded.(*kv.Duplicate); w == nil {
			//nolint:errorlint // an error has one class
			req.Reply(refusedDuplicate(fmt.Errorf("%w: the request is not a valid duplication write: %v", kv.ErrInvalid, err)))
			return
		}
	}
	reply := func(d inbound.Duplicated, err error) {
		switch {
		case errors.Is(err, kv.ErrNotLeader), errors.Is(err, kv.ErrUnknown),
			errors.Is(err, kv.ErrForeign) && w == nil: // the slot's shard is on another server: the routes are stale
			req.Fail(kvcode.CodeOf(err))
		case errors.Is(err, kv.ErrForeign):
			resp := refusedDuplicate(err)
			resp.Err = base.ErrorCodeOf(code.ChildRegistered)
			req.Reply(resp)
		case err != nil:
			req.Reply(refusedDuplicate(err))
		default:
			req.Reply(&arion.DuplicateResponse{
				Err: base.ErrorCodeOf(code.OK), Table: int64(d.Table), FirstSlot: int32(d.Slots.From), EndSlot: int32(d.Slots.To),
				History: int64(d.History), Known: int64(d.Known), CopyNext: append([]byte{}, d.Next...), Restored: &d.Restored, NowMs: new(int64(d.NowMS)),
				Notes: d.Notes, ReleaseLevel: &d.ReleaseLevel, Rules: d.Rules, Hidden: &d.Hidden,
				ExactExpiry: new(true), // without it, a sender of 1.4.0 drops the milliseconds of expiries
			})
		}
	}
	if w == nil && len(arg.NotesTo) > 0 {
		f.inbound.DuplicateNotes(req.Who(), req.AppID, uint16(arg.Slot), bytes.Clone(arg.NotesFrom), bytes.Clone(arg.NotesTo), reply)
		return
	}
	if w == nil && len(arg.RulesFrom) > 0 {
		rules, from := bytes.Clone(arg.Rules), bytes.Clone(arg.RulesFrom)
		f.inbound.DuplicateRules(req.Who(), req.AppID, uint16(arg.Slot), rules, from, reply)
		return
	}
	if w != nil && len(arg.Rules) > 0 {
		f.inbound.DuplicateChecked(req.Who(), req.AppID, uint16(arg.Slot), w, arg.Rules, reply)
		return
	}
	f.inbound.Duplicate(req.Who(), req.AppID, uint16(arg.Slot), uint64(arg.Table), w, reply)
}

func refusedDuplicate(err error) *arion.DuplicateResponse {
	return &arion.DuplicateResponse{Err: base.ErrorCodeOf(kvcode.CodeOf(err)), Hint: err.Error(), CopyNext: []byte{}}
}
