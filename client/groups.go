package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/feed/group"
	"github.com/arionkv/arion/kv/key"
)

// GroupStart selects the starting position of a consumer group or a change feed: one of the constants, or the result
// of StartAt.
type GroupStart = group.Start

// The possible starting positions of a consumer group.
const (
	StartNow      = group.StartNow      // start with the next write
	StartOldest   = group.StartOldest   // start with the oldest change that the table retains
	StartWithCopy = group.StartWithCopy // start with a copy of the current records; see ChangesOptions.Copy
)

// StartAt selects the first change whose Change.Stamp is at or after t. Starting there fails with ErrChangesLost if the
// table no longer retains all changes since t, and with ErrInvalidArgument if t is in the future.
func StartAt(t time.Time) GroupStart { return group.StartAt(t) }

// GroupStatus describes a consumer group.
type GroupStatus = group.Status

var (
	opGroup       = opSpec{name: "group", class: classScan}
	opCreateGroup = opSpec{name: "group", class: classScan, write: true}
	opChangeGroup = opSpec{name: "change-group", class: classScan, write: true, once: true}
)

// Groups lists the table's consumer groups; see Consume.
func (t *Table) Groups(ctx context.Context) ([]GroupStatus, error) {
	list := func(oldest group.Ranges) (group.Reply, error) {
		return t.askGroup(ctx, group.Request{Do: group.List, Ranges: oldest})
	}
	return group.ListAll(list, func() (group.Ranges, error) {
		ctx, cancel := context.WithTimeout(ctx, group.ProbeTimeout)
		defer cancel()
		return t.startOfFeed(ctx, StartOldest)
	})
}

// CreateGroup creates a consumer group if it does not already exist. Consume also creates the group; call
// CreateGroup to set the group's starting position before any worker runs. The new group belongs to the
// caller, unless the caller has the metadata right.
func (t *Table) CreateGroup(ctx context.Context, name string, start GroupStart) error {
	return t.placeGroup(ctx, group.Request{Do: group.Create, Group: name}, start)
}

// CreateGroupFor is like CreateGroup, but gives the group an owner. Only the owner's workers may join the
// group. Naming an owner other than the caller requires the metadata right. CreateGroupFor fails if the group
// already exists and is not owned by owner.
func (t *Table) CreateGroupFor(ctx context.Context, name, owner string, start GroupStart) error {
	return t.placeGroup(ctx, group.Request{Do: group.CreateOwned, Group: name, Owner: owner}, start)
}

// SetGroupOwner changes the owner of a consumer group, or removes the owner if owner is "". The group keeps
// its position, and the workers of other users stop with ErrDenied. It requires the metadata right.
func (t *Table) SetGroupOwner(ctx context.Context, name, owner string) error {
	_, err := t.askGroup(ctx, group.Request{Do: group.SetOwner, Group: name, Owner: owner})
	return err
}

// ResetGroup moves a consumer group to a new position, from which its workers continue. It requires the
// metadata right, unless the caller owns the group.
func (t *Table) ResetGroup(ctx context.Context, name string, start GroupStart) error {
	return t.placeGroup(ctx, group.Request{Do: group.Reset, Group: name}, start)
}

// DeleteGroup deletes a consumer group. The group's workers stop with ErrGroupNotFound. It requires the same
// rights as ResetGroup.
func (t *Table) DeleteGroup(ctx context.Context, name string) error {
	_, err := t.askGroup(ctx, group.Request{Do: group.Delete, Group: name})
	return err
}

func (t *Table) placeGroup(ctx context.Context, q group.Request, start GroupStart) error {
	defer t.c.work.begin().end()
	if err := start.Check(); err != nil {
		return invalid(opGroup.name, t.name, "%w", err)
	}
	at, err := t.startOfFeed(ctx, start)
	if errors.Is(err, ErrChangesLost) {
		listed, unlisted := t.askGroup(ctx, group.Request{Do: group.List})
		if unlisted != nil || q.AlreadyCreated(listed.Groups) {
			return unlisted
		}
	}
	if err == nil {
		q.Ranges = at
		_, err = t.askGroup(ctx, q)
	}
	return err
}

// startOfFeed returns the feed position that corresponds to start on each shard, together with the shard's
// current time.
func (t *Table) startOfFeed(ctx context.Context, start GroupStart) (group.Ranges, error) {
	return group.RangesFrom(start, func(slot uint32) (group.Range, error) { return t.shardAt(ctx, slot, start) })
}

// shardAt returns a slot range together with the change feed position that corresponds to start. The range starts at
// the given slot and ends where that slot's shard ends.
func (t *Table) shardAt(ctx context.Context, slot uint32, start GroupStart) (group.Range, error) {
	r, err := t.changes(ctx, changesCall{at: followed{Slots: key.Slots{From: slot, To: key.SlotCount}}, start: start})
	return followed{Slots: key.Slots{From: slot, To: r.end}, At: r.at, until: r.until}.asRange(), err
}

func (t *Table) askGroup(ctx context.Context, q group.Request) (group.Reply, error) {
	op := &opGroup
	if q.Do.Administers() {
		op = &opChangeGroup
	} else if q.Do.Creates() {
		op = &opCreateGroup
	}
	encoded, err := json.Marshal(q)
	if err = errors.Join(err, q.Check()); err != nil {
		return group.Reply{}, invalid(op.name, t.name, "%w", err)
	}
	r, err := prepare(t, op, key.HashIn(0), frame.RPCArionConsumers, &arion.ConsumersRequest{Request: encoded}, decodeGroupReply).wait(ctx)
	if r.Missing {
		err = &Error{Op: op.name, Table: t.name, Partition: -1, Kind: ErrGroupNotFound, Cause: fmt.Errorf("%q", q.Group)}
	}
	return r, err
}

func decodeGroupReply(c *pendingCall, body []byte) (r group.Reply, _ error) {
	resp := arion.NewConsumersResponse()
	if err := wire.Decode(body, resp); err != nil {
		return r, c.badDecode(err)
	}
	if err := c.feedRefusal(resp.Err, resp.Hint); err != nil {
		return r, err
	}
	err := json.Unmarshal(resp.Reply, &r)
	if err = errors.Join(err, r.Share.Check()); err != nil {
		return group.Reply{}, c.badDecode(err)
	}
	return r, nil
}

func (f followed) asRange() group.Range {
	return group.Range{Slots: f.Slots, At: f.At, Place: f.Place, Copying: f.Copying, From: f.From, UntilMS: uint64(max(f.until.UnixMilli(), 0))}
}

// followedOf converts ranges to feed positions. It omits their timestamps; see Changes.Until.
func followedOf(ranges group.Ranges) (all []followed) {
	for _, r := range ranges {
		all = append(all, followed{Slots: r.Slots, At: r.At, Place: r.Place, Copying: r.Copying, From: r.From})
	}
	return all
}
