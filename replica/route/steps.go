package route

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
)

// target is the table to which all steps of an attempt go, also if another takes its name meanwhile.
type target struct {
	rt     *Router
	table  int32
	riders *kv.Riders // see Client
}

// reply is the answer to a kv.KeyStep. It owns its memory.
type reply struct {
	kv.Verdict
	status      kv.Status // of the step
	fingerprint uint64
	nowSec      uint32
}

func (r *reply) succeeded() bool { return r.status == kv.OK && r.Status == kv.OK }

// send runs a step in the server's own name.
func (t target) send(ctx context.Context, s *kv.KeyStep) (reply, error) {
	return t.sendAs(ctx, &Client{Who: auth.Server, Table: TableRef{id: t.table}}, acl.Write, s)
}

// sendAs runs a step. Locks and commits cannot be repeated as they are; see settlesItself.
func (t target) sendAs(ctx context.Context, as *Client, needs acl.Rights, s *kv.KeyStep) (r reply, err error) {
	c := t.rt.calls.Get().(*Call)
	defer c.Release()
	c.Who, c.Peer, c.Table, c.Trace, c.Op, c.Needs = as.Who, as.Peer, as.Table, as.Trace, load.Txn, needs
	c.Stage = as.stage
	if s.Do == kv.KeyCommit && t.riders != nil {
		c.Riders = *t.riders
	}
	c.Write, c.Once, c.onlyTable = s, s.Do != kv.KeyLock && s.Do != kv.KeyCommit, t.table
	if err := t.rt.Do(ctx, c); err != nil {
		return r, err
	}
	r.status, r.fingerprint, r.nowSec = c.Status, c.Outcome.Seen, c.NowSec
	if r.status == kv.Invalid {
		return r, errOperand
	}
	if len(c.Outcome.Results) > 0 {
		if r.Verdict, err = kv.DecodeVerdict(bytes.Clone(c.Outcome.Results)); err != nil {
			return r, InDoubt(err)
		}
	}
	return r, nil
}

// spansSlots reports whether a split can divide a write, so that repeating it as it is may be in vain.
func spansSlots(w kv.Write) bool {
	s, ok := w.(*kv.KeyStep)
	if !ok {
		return false
	}
	slot, _ := s.Place().Slot()
	return !s.Within(key.Slots{From: uint32(slot), To: uint32(slot) + 1})
}

// slotsAround returns the slots of the shard that has a slot, or that slot alone if none is known. The news of a split
// may come from the child first.
func slotsAround(shards []Shard, slot uint16) key.Slots {
	end := uint32(key.SlotCount)
	for _, s := range slices.Backward(shards) {
		if s.Slots.Has(slot) {
			return key.Slots{From: s.Slots.From, To: min(s.Slots.To, end)}
		}
		end = s.Slots.From
	}
	return key.Slots{From: uint32(slot), To: uint32(slot) + 1}
}

// byShard groups hash keys by what this server knows of the shards.
func (t target) byShard(hashKeys [][]byte) [][][]byte {
	shards, groups := t.rt.Shards(t.table), map[key.Slots][][]byte{}
	for _, hashKey := range hashKeys {
		slots := slotsAround(shards, key.SlotOf(key.Hash(hashKey, nil)))
		groups[slots] = append(groups[slots], hashKey)
	}
	return slices.Collect(maps.Values(groups))
}

// fence returns the final decision on an attempt: the status is kv.OK if it has committed, and otherwise kv.Late.
func (t target) fence(ctx context.Context, a gate.Attempt) (reply, error) {
	return t.send(ctx, &kv.KeyStep{Do: kv.KeyFence, ID: a.ID, Home: a.Home, Deadline: a.Deadline})
}

// roll ends the locks on some hash keys, which are expected to be in one shard.
func (t target) roll(ctx context.Context, do kv.KeyAction, a gate.Attempt, hashKeys [][]byte) error {
	for some := range slices.Chunk(hashKeys, kv.MaxStepKeys) {
		if err := t.rollInOneStep(ctx, do, a, some); err != nil {
			return err
		}
	}
	return nil
}

func (t target) rollInOneStep(ctx context.Context, do kv.KeyAction, a gate.Attempt, hashKeys [][]byte) error {
	_, err := t.send(ctx, &kv.KeyStep{Do: do, ID: a.ID, Parts: bareParts(hashKeys), Places: make([]uint16, len(hashKeys))})
	if !errors.Is(err, kv.ErrForeign) || len(hashKeys) == 1 {
		return err
	}
	if !t.rollAll(do, a, slices.Collect(slices.Chunk(hashKeys, 1))) {
		return fmt.Errorf("roll after a split: %w", err)
	}
	return nil
}

// rollAll rolls in several shards at once, and reports whether all have confirmed it.
func (t target) rollAll(do kv.KeyAction, a gate.Attempt, byShard [][][]byte) bool {
	if len(byShard) == 1 {
		return t.roll(t.rt.coordinator.ctx, do, a, byShard[0]) == nil
	}
	var work panics.WaitGroup
	var failed atomic.Bool
	for _, hashKeys := range byShard {
		work.Go(func() {
			if t.roll(t.rt.coordinator.ctx, do, a, hashKeys) != nil {
				failed.Store(true)
			}
		})
	}
	work.Wait()
	return !failed.Load()
}

// finish decides an attempt unless it is decided, and rolls its locks accordingly.
func (t target) finish(a gate.Attempt, byShard [][][]byte) {
	r, err := t.fence(t.rt.coordinator.ctx, a)
	if err != nil {
		return
	}
	do, outcome := kv.KeyRollBack, "aborted"
	if r.status == kv.OK {
		do, outcome = kv.KeyRollForward, "committed"
	}
	if t.rollAll(do, a, byShard) {
		t.rt.coordinator.recovered.WithLabelValues(outcome).Inc()
	}
}

// maxMonitorsPerStep keeps the apply of a step short.
const maxMonitorsPerStep = 1000

// endMonitors retires or closes the monitors of attempts, with one step for many.
func (t target) endMonitors(do kv.KeyAction, attempts []gate.Attempt) {
	shards, byShard := t.rt.Shards(t.table), map[key.Slots][]gate.Attempt{}
	for _, a := range attempts {
		slots := slotsAround(shards, a.Home)
		byShard[slots] = append(byShard[slots], a)
	}
	var work panics.WaitGroup
	for _, all := range byShard {
		work.Go(func() {
			for some := range slices.Chunk(all, maxMonitorsPerStep) {
				s := &kv.KeyStep{Do: do, Home: some[0].Home}
				for _, a := range some {
					s.Monitors = append(s.Monitors, kv.MonitorName(a.Home, a.ID)...)
				}
				if _, err := t.send(t.rt.coordinator.ctx, s); err != nil {
					return // the leader of the shard finds the others
				}
			}
		})
	}
	work.Wait()
}
