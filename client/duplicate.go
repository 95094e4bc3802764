package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

// Duplicated is what a shard says to a cluster that sends it changes.
type Duplicated struct {
	Table   uint64    // random number of the table
	Slots   key.Slots // of the shard
	History uint64    // another one says that it may lack what it had before
	Known   uint64    // version up to which the sender has what was written there
	Next    []byte    // of a part of a copy: the key to go on with, empty if it is done
	// Restored says that the table was made from a backup.
	Restored bool
	// NowMS is the time of that cluster in Unix milliseconds, or 0 if it does not tell.
	NowMS uint64
	// Tracks says that the cluster takes a kv.Track.
	Tracks bool
	// ExactExpiry says that it takes puts with a feed.Change.Exact.
	ExactExpiry bool
	// TracksKeys says that it takes a kv.Track for a table of model records too.
	TracksKeys bool
	// ReleaseLevel is the level of that cluster, or 0 if it does not tell.
	ReleaseLevel int32
	// Notes is the page that DuplicateNotes has asked for.
	Notes []byte
}

// ErrShardSplit: the shard no longer has all that a request is about.
var ErrShardSplit = errors.New("the shard was split")

var opDuplicate = opSpec{name: "duplicate", class: classWrite, write: true, ownID: true}

// Duplicate is for servers that send changes of the table with a number to this one, in another
// cluster. Without changes it only asks for the shard that has a slot.
func (t *Table) Duplicate(ctx context.Context, slot uint16, sender uint64, changes *kv.Duplicate) (Duplicated, error) {
	arg := &arion.DuplicateRequest{Slot: int32(slot), Table: int64(sender), Changes: []byte{}}
	if changes != nil {
		arg.Changes = changes.AppendTo(make([]byte, 0, changes.Size()))
	}
	return prepare(t, &opDuplicate, key.HashIn(slot), frame.RPCArionDuplicate, arg, decodeDuplicated).wait(ctx)
}

// DuplicateNotes is for Arion's own tools. It reads what duplications have told the shard of a slot about their transactions: the
// notes with names from from on and below to; see txn.Arrivals. Next is the name to go on with.
func (t *Table) DuplicateNotes(ctx context.Context, slot uint16, from, to []byte) (Duplicated, error) {
	arg := &arion.DuplicateRequest{Slot: int32(slot), Changes: []byte{}, NotesFrom: from, NotesTo: to}
	return prepare(t, &opDuplicate, key.HashIn(slot), frame.RPCArionDuplicate, arg, decodeDuplicated).wait(ctx)
}

func decodeDuplicated(c *pendingCall, body []byte) (Duplicated, error) {
	resp := arion.NewDuplicateResponse()
	if err := wire.Decode(body, resp); err != nil {
		return Duplicated{}, c.badDecode(err)
	}
	if resp.Err == nil {
		return Duplicated{}, c.badDecode(errNoField)
	}
	switch refused := resp.Err.Code(); refused {
	case code.OK:
		return Duplicated{
			NowMS: uint64(*cmp.Or(resp.NowMs, new(int64))), Tracks: resp.Tracks != nil && *resp.Tracks, Notes: clone(resp.Notes),
			ExactExpiry: resp.ExactExpiry != nil && *resp.ExactExpiry, TracksKeys: resp.TracksKeys != nil && *resp.TracksKeys,
			ReleaseLevel: *cmp.Or(resp.ReleaseLevel, new(int32)),
			Table:        uint64(resp.Table), Slots: key.Slots{From: uint32(resp.FirstSlot), To: uint32(resp.EndSlot)},
			History: uint64(resp.History), Known: uint64(resp.Known), Next: clone(resp.CopyNext), Restored: resp.Restored != nil && *resp.Restored,
		}, nil
	case code.ChildRegistered:
		return Duplicated{}, ErrShardSplit
	default:
		e := c.describe()
		e.Code, e.Class, e.Kind, e.Cause = refused, refused.Class(), kindOfCode(refused, true), errors.New(resp.Hint)
		return Duplicated{}, e
	}
}

// DuplicateToPegasus is for servers that send puts and removes to this table in a cluster of Apache
// Pegasus, which knows the sender by clusterID. The changes, one or more, must all be of one partition.
func (t *Table) DuplicateToPegasus(ctx context.Context, clusterID int8, changes []feed.Change) error {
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
	_, err = prepare(t, &opDuplicate, key.Hash(hashKey, sortKey), frame.RPCDuplicate, arg, decodePegasusDuplicated).wait(ctx)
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
