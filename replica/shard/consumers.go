package shard

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv"
	consumers "github.com/arionkv/arion/kv/feed/group"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// A table's consumer groups are stored in the shard that owns slot 0. That shard's leader reads a group,
// computes the new state with package group, and writes it on the condition that the group has not changed.

// ConsumerGroups returns the status of the consumer groups stored on this replica. oldest optionally gives
// the earliest retained positions of other shards.
func (p *Shard) ConsumerGroups(caller consumers.Caller, oldest []consumers.Range) ([]consumers.Status, error) {
	// read before the groups, whose positions only advance
	own := consumers.Range{At: p.OldestPosition(), Slots: p.Slots()}
	stored, err := p.storedGroups()
	if err != nil {
		return nil, err
	}
	env := consumers.Env{NowMS: p.NowMS(), Caller: caller}
	groups, err := consumers.Describe(stored, append(slices.Clip(oldest), own), env)
	if !p.follow.Load() && p.machine.kept.Load().from == 0 { // the change feed has been disabled
		for i := range groups {
			groups[i].Lost = true
		}
	}
	return groups, err
}

// HideRestoredGroups makes the shard treat the groups that came with its backup as absent. They belong to the table
// that was saved, and not to a copy of it. Their rows are kept, because the copy may replace that table by a swap.
func (p *Shard) HideRestoredGroups(on bool) { p.hidesGroups.Store(on) }

func (p *Shard) isHiddenGroup(h record.Header) bool {
	return p.hidesGroups.Load() && h.Index <= p.machine.kept.Load().base
}

func (p *Shard) storedGroups() (map[string][]byte, error) {
	stored := map[string][]byte{}
	first := apply.GroupKey("")
	err := p.scanGroups(first, key.Successor(first), func(k, value []byte, h record.Header) error {
		if !p.isHiddenGroup(h) {
			stored[string(k[len(first):])] = bytes.Clone(value)
		}
		return nil
	})
	return stored, err
}

func (p *Shard) scanGroups(lower, upper []byte, visit func(k, value []byte, h record.Header) error) error {
	h, err := p.Acquire()
	if err != nil {
		return kv.ErrUnknown // the replica has just been closed
	}
	defer h.Release()
	err = scanRecords(h, engine.IterOptions{Lower: lower, Upper: upper, Label: "groups"}, visit)
	p.NoteDamage(err)
	return err
}

// Coordinate executes a consumer group request, which must already have been validated.
func (p *Shard) Coordinate(
	ctx context.Context, q *consumers.Request, c consumers.Caller,
) (r consumers.Reply, err error) {
	queue := q.Group
	if q.Do.Creates() { // serialise all creations, so that each sees the current number of groups
		queue = ""
	}
	turn, leave := p.turns.Join(queue)
	defer leave()
	select {
	case <-turn:
	case <-ctx.Done():
		return r, kv.ErrBusy
	}
	switch err = wait.Callback(ctx, p.ReadBarrier); {
	case err != nil:
	case q.Do == consumers.List:
		r.Groups, err = p.ConsumerGroups(c, q.Ranges)
	default:
		r, err = p.changeGroup(ctx, q, c)
	}
	if err != nil && ctx.Err() != nil {
		err = kv.ErrTimeout
	}
	return r, err
}

func (p *Shard) changeGroup(
	ctx context.Context, q *consumers.Request, c consumers.Caller,
) (r consumers.Reply, err error) {
	var stored []byte
	next := command.Group{Name: q.Group}
	err = p.scanGroups(apply.GroupKey(q.Group), apply.GroupKey(q.Group+"\x00"), func(_, value []byte, h record.Header) error {
		if next.Version = h.Index; !p.isHiddenGroup(h) {
			stored = bytes.Clone(value)
		}
		return nil
	})
	if err == nil && stored == nil && q.Do.Creates() {
		err = p.checkRoomForGroup(c)
	}
	if err != nil {
		return r, err
	}
	next.State, r, err = consumers.Apply(stored, q, consumers.Env{NowMS: p.NowMS(), Caller: c})
	if err != nil || bytes.Equal(next.State, stored) {
		return r, err
	}
	return r, wait.Callback(ctx, func(done func(error)) {
		p.proposeForOutcome(command.KindGroup, next.AppendTo(nil), func(out kv.Outcome, err error) {
			if err == nil && out.Status != kv.OK {
				err = fmt.Errorf("%w: the group was modified concurrently", kv.ErrBusy)
			}
			done(err)
		})
	})
}

func (p *Shard) checkRoomForGroup(c consumers.Caller) error {
	stored, err := p.storedGroups()
	if err != nil {
		return err
	}
	return consumers.CheckRoom(stored, c)
}
