package client

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/arionkv/arion/client/internal/route"
	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/feed/group"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

const (
	changesPageBytes = 1 << 20
	// changesWait is how long a server waits for changes before it says that there are none.
	changesWait = 2 * time.Second
	// changesRetry is the pause after an error that may heal. Calls have paused by themselves.
	changesRetry = 100 * time.Millisecond
)

var opChanges = opSpec{name: "changes", class: classScan}

// changesCall asks the shard of the first slot for what is behind a place.
type changesCall struct {
	at   followed
	wait time.Duration

	details, departures bool // see the request
	filter              []byte
	start               GroupStart // the meaning of the zero position
}

type changesReply struct {
	page  []byte
	at    feed.Position
	until time.Time
	end   uint32 // slot behind the shard's
	next  []byte // of a copy
	model setting.Model
	place int32  // see the response
	parts *int64 // likewise
}

// wholeChanges joins the pieces of a version that is too large for one reply, so that no other shard's changes come
// in the middle of an atomic write.
func (t *Table) wholeChanges(ctx context.Context, q changesCall) (changesReply, error) {
	r, err := t.changes(ctx, q)
	for err == nil && r.place > 0 {
		earlier := r.page
		q.at.At, q.at.Place = r.at, int(r.place)
		r, err = t.nextPiece(ctx, q)
		r.page = slices.Concat(earlier, r.page)
	}
	return r, err
}

// nextPiece retries by itself. Under a quota, a follower that began again with the first piece would never finish.
func (t *Table) nextPiece(ctx context.Context, q changesCall) (changesReply, error) {
	for {
		r, err := t.changes(ctx, q)
		behind := err == nil && r.at == q.at.At && len(r.page) == 0 // a new leader has yet to apply the version
		if !behind && !transient(err) {
			return r, err
		}
		if !wait.Sleep(ctx, changesRetry) {
			return r, ctx.Err()
		}
	}
}

func (t *Table) changes(ctx context.Context, q changesCall) (changesReply, error) {
	ctx, cancel := context.WithTimeout(ctx, q.wait+t.c.cfg.timeouts.Scan)
	defer cancel()
	slot := uint16(q.at.Slots.From)
	request := &arion.ChangesRequest{
		Slot: int32(slot), History: int64(q.at.At.History), Version: int64(q.at.At.Version), MaxBytes: changesPageBytes,
		WaitMs: int32(q.wait.Milliseconds()), Copy: q.at.Copying, CopyFrom: append([]byte{}, q.at.From...), Transactions: new(true),
		Filter: q.filter, Place: new(int32(q.at.Place)), Departures: &q.departures,
	}
	if q.details {
		request.Details, request.EndSlot = new(true), new(int32(q.at.Slots.To))
	}
	if q.start == StartOldest {
		request.Oldest = new(true)
	}
	if ms := q.start.SinceMS(); ms != 0 {
		request.SinceMs = new(int64(ms))
	}
	return prepare(t, &opChanges, key.HashIn(slot), frame.RPCArionChanges, request, decodeChanges).wait(ctx)
}

func decodeChanges(c *pendingCall, body []byte) (changesReply, error) {
	resp := arion.NewChangesResponse()
	if err := wire.Decode(body, resp); err != nil {
		return changesReply{}, c.badDecode(err)
	}
	if err := c.feedRefusal(resp.Err, resp.Hint); err != nil {
		return changesReply{}, err
	}
	return changesReply{
		page: clone(resp.Page), at: feed.Position{History: uint64(resp.History), Version: uint64(resp.Version)},
		until: time.UnixMilli(resp.UntilMs), end: uint32(resp.EndSlot), next: clone(resp.CopyNext), model: setting.Model(resp.Model),
		place: resp.GetPlace(), parts: resp.Parts,
	}, c.checkShardEnd(resp.EndSlot)
}

// feedRefusal returns the error that a reply about the feed carries, or nil.
func (c *pendingCall) feedRefusal(result *base.ErrorCode, hint string) error {
	if result == nil {
		return c.badDecode(errNoField)
	}
	failed := result.Code()
	if failed == code.OK {
		return nil
	}
	e := c.describe()
	e.Code, e.Class, e.Kind, e.Cause = failed, code.ClassPermanent, kindOfCode(failed, false), errors.New(hint)
	if failed == code.InvalidVersion {
		e.Kind = ErrChangesLost
	}
	return e
}

// follower reads the changes of some slots, shard by shard where they have been split.
//
// An initial copy is not a snapshot: each of its pages is read at the shard's version of that
// moment. Afterwards the follower replays the feed from where the copy began, and uses copied to
// skip the changes that a page already contained. That list is not saved in cursors, so a resumed
// feed may deliver those changes again.
type follower struct {
	c *Changes
	followed
	copied []copied
	newest uint64 // version in copied
	// resumed keeps copied empty. The consumer of a resumed copy has records from pages that this
	// follower knows nothing of, and needs every change since the copy began.
	resumed bool
}

// copied says which version the records below a key had at least when they were copied:
// changes up to there are in the copy.
type copied struct {
	below   []byte // nil = all
	version uint64
}

func (c *Changes) start(f *follower) {
	c.wg.Go(func() {
		for c.ctx.Err() == nil {
			if err := f.step(); err != nil {
				f.send(&changesPage{err: err})
				return
			}
		}
	})
}

// step fetches one page and hands it to the consumer. After a transient error it pauses and returns
// nil; any error that it returns ends the whole feed.
//
// A reply that covers fewer slots than the follower has reveals a split. The follower keeps the
// lower part, and a new one continues with the rest from the position before this page.
func (f *follower) step() error {
	r, err := f.c.t.wholeChanges(f.c.ctx, changesCall{
		at: f.followed, wait: changesWait, details: f.c.o.Details,
		filter: f.c.filter.Encoded(), departures: f.c.o.Departures,
	})
	if err != nil {
		if f.c.ctx.Err() != nil || !transient(err) {
			return err
		}
		wait.Sleep(f.c.ctx, changesRetry)
		return nil
	}
	if err := f.checkParts(r.parts); err != nil {
		return err
	}
	var split *follower
	if r.end < f.Slots.To { // the rest has a shard of its own
		split = &follower{c: f.c, followed: f.followed, copied: slices.Clone(f.copied), newest: f.newest, resumed: f.resumed}
		f.Slots.To, split.Slots.From = r.end, r.end
	}
	page := &changesPage{from: f.followed}
	for rest := r.page; len(rest) > 0; {
		var version uint64
		var batch []byte
		if version, batch, rest, err = feed.CutBatch(rest); err == nil {
			at := Change{Group: r.at.History, Version: version, Stamp: time.UnixMilli(int64(feed.Stamp(batch)))}
			err = feed.Read(batch, func(c *feed.Change) error {
				if !f.Copying {
					at.Place += 1 + c.Skipped
					if version == f.At.Version+1 && at.Place <= f.Place {
						return nil // delivered before the cursor was taken
					}
				}
				return f.take(page, r.model, at, c)
			})
		}
		if err != nil {
			return &Error{Op: opChanges.name, Table: f.c.t.name, Partition: -1, Kind: ErrProtocol, Cause: err}
		}
	}
	f.advance(&r)
	page.next = f.followed
	f.send(page)
	if split != nil { // only now: Changes learns from this page that there are two
		f.c.start(split)
	}
	return nil
}

var errOtherParts = errors.New("the user's read access to parts of the table has changed since the table was copied")

// checkParts notes which parts of the table a mirror begins with, and fails at a page that was read with other rights.
func (f *follower) checkParts(parts *int64) error {
	switch {
	case !f.c.o.Mirror || parts == nil:
	case f.Copying && len(f.From) == 0:
		f.Parts = *parts
	case f.Parts != *parts:
		return &Error{
			Op: opChanges.name, Table: f.c.t.name, Partition: -1,
			Kind: ErrChangesLost, Cause: errOtherParts, Class: code.ClassPermanent,
		}
	}
	return nil
}

// advance moves the position past a page. During a copy only the key advances: At stays where the
// copy began, because the records already copied may have changed since.
func (f *follower) advance(r *changesReply) {
	if !f.Copying {
		if r.at != f.At {
			f.Place = 0
		}
		f.At, f.until = r.at, r.until
		return
	}
	part := copied{below: r.next, version: r.at.Version}
	if f.Copying = len(r.next) > 0; !f.Copying {
		part.below = nil
	}
	f.From = r.next
	if !f.resumed {
		f.copied, f.newest = append(f.copied, part), max(f.newest, part.version)
	}
}

// transient reports whether a call may succeed later. All calls of feeds and workers may be repeated.
func transient(err error) bool {
	if route.IsReplaced(err) {
		return false
	}
	return anyError(err, (*Error).isTransient) || errors.Is(err, ErrServer) || errors.Is(err, ErrStorage)
}

// take appends c to the page unless it is filtered out, belongs to other slots or was part of the
// copy. If a skipped change ends an atomic step, its Ends flag moves to the preceding change of the
// same version, so that the consumer still sees the boundary.
func (f *follower) take(page *changesPage, m setting.Model, out Change, c *feed.Change) error {
	version := out.Version
	out.Kind, out.Key, out.Value, out.Existed, out.Ends = ChangeKind(c.Kind), c.Key, c.Value, c.Existed, c.Ends
	out.Written, out.Expires, out.Origin = time.UnixMilli(int64(c.TimeMS)), expiresAt(c.Expire), c.Origin.Table
	out.Transaction, out.OldValue = c.Txn.ID, c.Old
	out.Departed = f.c.o.Departures && feed.Departs(c, f.c.filter)
	shown := false
	if c.Kind == feed.Drop || c.Kind == feed.Wipe {
		shown = f.describeRule(&out, c)
	} else if f.Slots.Owns(c.Key) && !f.comesOtherwise(c.Key, version) {
		var err error
		if shown, err = out.describe(m); err != nil {
			return err
		}
		if where := f.c.o.Where; shown && where != nil {
			shown = where(out.HashKey, out.SortKey)
		}
	}
	if shown {
		page.changes = append(page.changes, out)
	} else if last := len(page.changes) - 1; c.Ends && last >= 0 && page.changes[last].Version == version {
		page.changes[last].Ends = true
	}
	return nil
}

// comesOtherwise reports whether a copied record is left to its changes, or a change was part of the copy.
func (f *follower) comesOtherwise(stored []byte, version uint64) bool {
	if f.Copying {
		return f.c.o.InOrder && version > f.At.Version
	}
	return has(f.copied, stored, version)
}

// describeRule fills in which records a drop or a wipe is about, and reports whether any of them
// are this follower's. One from before a split has more slots than the shard. One from another
// cluster may have fewer, and spares what was written after its time there.
func (f *follower) describeRule(out *Change, c *feed.Change) bool {
	out.Slots = c.Slots
	out.confine(group.Overlap(f.Slots, c.Slots))
	if c.Kind == feed.Wipe {
		rule, _ := kv.WipeRuleOf(c) // the server has checked it
		out.Wipe, out.copied = wipeOf(&rule), f.copied
	}
	return out.Slots.Valid()
}

// has reports whether the copy already reflects the change of a stored key at version. The parts
// are in key order, so the first whose bound is above the key is the page that covered it.
func has(copied []copied, stored []byte, version uint64) bool {
	for _, part := range copied {
		if part.below == nil || bytes.Compare(stored, part.below) < 0 {
			return version <= part.version
		}
	}
	return false
}

// send blocks until the consumer takes the page or the feed is closed. It also drops the list of
// copied ranges once the feed has passed all their versions.
func (f *follower) send(p *changesPage) {
	if !f.Copying && f.At.Version >= f.newest {
		f.copied = nil
	}
	select {
	case f.c.out <- p:
	case <-f.c.ctx.Done():
	}
}
