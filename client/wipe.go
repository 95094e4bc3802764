package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// Wipe says which records of a table are to vanish. One of the first three is set.
type Wipe struct {
	All     bool
	SortKey []byte // those with this one
	Prefix  []byte // or with one that begins so
	// Spare is a sort key whose records stay.
	Spare []byte
	// Before spares what was written then or later, by the clocks of the servers; zero = nothing.
	Before time.Time
}

func (w *Wipe) rule() kv.WipeRule {
	r := kv.WipeRule{What: kv.WipeName, Name: w.SortKey, Spare: w.Spare}
	switch {
	case w.All:
		r.What = kv.WipeAll
	case len(w.Prefix) > 0:
		r.What, r.Name = kv.WipePrefix, w.Prefix
	}
	if !w.Before.IsZero() {
		r.BeforeMS = uint64(max(w.Before.UnixMilli(), 1))
	}
	return r
}

// wipeOf undoes rule.
func wipeOf(r *kv.WipeRule) Wipe {
	w := Wipe{All: r.What == kv.WipeAll, Spare: r.Spare}
	switch r.What {
	case kv.WipeName:
		w.SortKey = r.Name
	case kv.WipePrefix:
		w.Prefix = r.Name
	}
	if r.BeforeMS > 0 {
		w.Before = time.UnixMilli(int64(r.BeforeMS))
	}
	return w
}

var opWipe = opSpec{name: "wipe", class: classWrite, write: true}

// Wipe deletes the matching records of all hash keys, in a time that does not depend on their
// number. Later writes are not affected.
//
// It goes shard by shard and is not atomic: after IsUnknownOutcome some shards may be done. A repetition
// by the caller also deletes what was written in between,
// unless Wipe.Before is set. ErrBusy can mean that a shard is being split, or has a thousand wipes whose
// space is not yet reclaimed. Servers of Apache Pegasus answer ErrNotSupported.
func (t *Table) Wipe(ctx context.Context, w Wipe) error {
	defer t.c.work.begin().end()
	rule := w.rule()
	if prefix, name := len(w.Prefix) > 0, len(w.SortKey) > 0; w.All == (prefix || name) || prefix && name {
		return invalid(opWipe.name, t.name, "exactly one of All, SortKey and Prefix must be set")
	}
	t = t.Pinned()
	arg := &arion.WipeRequest{Rule: rule.AppendTo(nil)}
	for slot := uint32(0); slot < key.SlotCount; {
		end, err := prepare(t, &opWipe, key.HashIn(uint16(slot)), frame.RPCArionWipe, arg, decodeWipe).wait(ctx)
		if e, ok := errors.AsType[*Error](err); ok && slot > 0 {
			return partlyWiped(*e)
		}
		if err != nil {
			return err
		}
		slot = end
	}
	return nil
}

// partlyWiped marks the failure at one shard after others were wiped, so that nobody takes it for
// a refusal that has changed nothing.
func partlyWiped(e Error) error {
	const done = "the preceding shards have already been wiped"
	if e.Unknown = true; e.Cause == nil {
		e.Cause = errors.New(done)
	} else {
		e.Cause = fmt.Errorf("%w; %s", e.Cause, done)
	}
	return &e
}

// wipeRefusal returns the reason for which a server has rejected a wipe as busy. The reply may lack one.
func wipeRefusal(body []byte) string {
	var reason base.String
	if len(body) == 0 || wire.Decode(body, &reason) != nil {
		return ""
	}
	return reason.V
}

// decodeWipe gives the slot to go on with.
func decodeWipe(c *pendingCall, body []byte) (uint32, error) {
	resp := arion.NewWipeResponse()
	err := wire.Decode(body, resp)
	if err := c.check(resp.Status, err); err != nil {
		return 0, err
	}
	return uint32(resp.EndSlot), c.checkShardEnd(resp.EndSlot)
}
