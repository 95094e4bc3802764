package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

var (
	opDuplicate    = opSpec{name: "duplicate", class: classWrite, write: true, ownID: true}
	opInspectRules = opSpec{name: "scan", class: classScan}
)

func (t toolTable) Duplicate(
	ctx context.Context, slot uint16, sender uint64, changes *kv.Duplicate,
) (toolapi.Duplicated, error) {
	arg := &arion.DuplicateRequest{Slot: int32(slot), Table: int64(sender), Changes: []byte{}}
	if changes != nil {
		arg.Changes = changes.AppendTo(make([]byte, 0, changes.Size()))
	}
	return prepare(t.Table, &opDuplicate, key.HashIn(slot), frame.RPCArionDuplicate, arg, decodeDuplicated).wait(ctx)
}

func (t toolTable) DuplicateChecked(
	ctx context.Context, changes *kv.Duplicate, check toolapi.Check,
) (toolapi.Duplicated, error) {
	slot := uint16(changes.Slots.From)
	arg := &arion.DuplicateRequest{Slot: int32(slot), Table: int64(changes.Table)}
	arg.Changes = changes.AppendTo(make([]byte, 0, changes.Size()))
	arg.Rules, _ = json.Marshal(check) // plain data always marshals
	return prepare(t.Table, &opDuplicate, key.HashIn(slot), frame.RPCArionDuplicate, arg, decodeDuplicated).wait(ctx)
}

func (t toolTable) DuplicateNotes(ctx context.Context, slot uint16, from, to []byte) (toolapi.Duplicated, error) {
	arg := &arion.DuplicateRequest{Slot: int32(slot), Changes: []byte{}, NotesFrom: from, NotesTo: to}
	return prepare(t.Table, &opDuplicate, key.HashIn(slot), frame.RPCArionDuplicate, arg, decodeDuplicated).wait(ctx)
}

func (t toolTable) DuplicateRules(ctx context.Context, slot uint16, rules, from []byte) (toolapi.Duplicated, error) {
	arg := &arion.DuplicateRequest{Slot: int32(slot), Changes: []byte{}, Rules: rules, RulesFrom: from}
	if len(from) == 0 {
		arg.RulesFrom = []byte{0} // below all stored keys
	}
	return prepare(t.Table, &opInspectRules, key.HashIn(slot), frame.RPCArionDuplicate, arg, decodeDuplicated).wait(ctx)
}

func (t toolTable) PinnedTo(number uint64) toolapi.Table { return toolTable{t.pinnedTo(int64(number))} }

// errOldReceiver rejects a server that ignores the checks for wipes and leftovers, which would then seem to pass. Its
// release level does not identify it, because 1.4.0 can run at the same level.
var errOldReceiver = errors.New("duplication needs release 1.4.0 or later in both clusters: upgrade this server")

func decodeDuplicated(c *pendingCall, body []byte) (toolapi.Duplicated, error) {
	resp := arion.NewDuplicateResponse()
	if err := wire.Decode(body, resp); err != nil {
		return toolapi.Duplicated{}, c.badDecode(err)
	}
	if resp.Err == nil {
		return toolapi.Duplicated{}, c.badDecode(errNoField)
	}
	switch refused := resp.Err.Code(); refused {
	case code.OK:
		if resp.Hidden == nil {
			return toolapi.Duplicated{}, c.badDecode(errOldReceiver)
		}
		return toolapi.Duplicated{
			NowMS: uint64(*cmp.Or(resp.NowMs, new(int64))), Notes: clone(resp.Notes),
			ReleaseLevel: *cmp.Or(resp.ReleaseLevel, new(int32)),
			Table:        uint64(resp.Table), Slots: key.Slots{From: uint32(resp.FirstSlot), To: uint32(resp.EndSlot)},
			History: uint64(resp.History), Known: uint64(resp.Known), Next: clone(resp.CopyNext), Restored: resp.Restored != nil && *resp.Restored,
			Rules: clone(resp.Rules), Hidden: *resp.Hidden,
		}, nil
	case code.ChildRegistered:
		return toolapi.Duplicated{}, toolapi.ErrShardSplit
	default:
		e := c.describe()
		e.Code, e.Class, e.Kind, e.Cause = refused, refused.Class(), kindOfCode(refused, true), errors.New(resp.Hint)
		return toolapi.Duplicated{}, e
	}
}

func (t toolTable) DuplicateToPegasus(ctx context.Context, clusterID int8, changes []feed.Change) error {
	if len(changes) == 0 {
		return invalid(opDuplicate.name, t.name, "no changes were given")
	}
	_, hashKey, sortKey, err := key.DecodeStored(changes[0].Key)
	if err != nil {
		return invalid(opDuplicate.name, t.name, "malformed key")
	}
	arg := &rrdb.DuplicateRequest{Entries: make([]*rrdb.DuplicateEntry, len(changes))}
	for i := range changes {
		arg.Entries[i] = pegasusEntry(clusterID, &changes[i])
	}
	hash := key.Hash(hashKey, sortKey)
	_, err = prepare(t.Table, &opDuplicate, hash, frame.RPCDuplicate, arg, decodePegasusDuplicated).wait(ctx)
	return err
}

// pegasusEntry is the request that makes a change. verify_timetag stays unset: Pegasus would drop the
// second of two writes of the same millisecond.
func pegasusEntry(clusterID int8, c *feed.Change) *rrdb.DuplicateEntry {
	encoded := base.BlobOf(c.Key[key.SlotLen:])
	name, arg := frame.RPCRemove, frame.Message(encoded)
	if c.Kind == feed.Put {
		name, arg = frame.RPCPut, &rrdb.UpdateRequest{Key: encoded, Value: base.BlobOf(c.Value), ExpireTsSeconds: int32(c.Expire)}
	}
	// The body of a native message: the argument as field 0, then STOP.
	raw := append(frame.AppendMessage([]byte{byte(frame.FieldType(arg)), 0, 0}, arg), 0)
	return &rrdb.DuplicateEntry{
		Timestamp: new(int64(c.TimeMS) * 1000), Code: &base.TaskCode{Name: name}, RawMessage: base.BlobOf(raw), ClusterID: &clusterID,
	}
}

func decodePegasusDuplicated(c *pendingCall, body []byte) (nothing, error) {
	resp := rrdb.NewDuplicateResponse()
	if err := wire.Decode(body, resp); err != nil {
		return nothing{}, c.badDecode(err)
	}
	if resp.GetError() != 0 {
		return nothing{}, fmt.Errorf("%w: %s", c.badStatus(resp.GetError()), resp.GetErrorHint())
	}
	return nothing{}, nil
}
