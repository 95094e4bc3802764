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

// A target is the table that all steps of an attempt are sent to, even if another table takes over its name
// in the meantime.
type target struct {
	rt       *Router
	table    int32
	combined *kv.CombinedRequests // see Client
}

// A reply is the response to a kv.KeyStep. It owns its memory.
type reply struct {
	kv.Verdict
	status      kv.Status // the status of the step itself, as opposed to the verdict
	fingerprint uint64
	nowSec      uint32
}

func (r *reply) succeeded() bool { return r.status == kv.OK && r.Status == kv.OK }

// send runs a step with the server's own identity.
func (t target) send(ctx context.Context, s *kv.KeyStep) (reply, error) {
	return t.sendAs(ctx, &Client{Who: auth.Server, Table: TableRef{id: t.table}}, acl.Write, s)
}

// sendAs runs a step on behalf of the given client. Lock and commit steps are not idempotent; see settlesItself.
func (t target) sendAs(ctx context.Context, as *Client, needs acl.Rights, s *kv.KeyStep) (r reply, err error) {
	c := t.rt.calls.Get().(*Call)
	defer c.Release()
	c.Who, c.Peer, c.Table, c.Trace, c.Op, c.Needs = as.Who, as.Peer, as.Table, as.Trace, load.Txn, needs
	c.Stage = as.stage
	if s.Do == kv.KeyCommit && t.combined != nil {
		c.Combined = *t.combined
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

// spansSlots reports whether w covers several slots. A split can then divide it between shards, so retrying
// it unchanged may be pointless.
func spansSlots(w kv.Write) bool {
	s, ok := w.(*kv.KeyStep)
	if !ok {
		return false
	}
	slot, _ := s.Place().Slot()
	return !s.Within(key.Slots{From: uint32(slot), To: uint32(slot) + 1})
}

// slotsAround returns the slot range of the shard that owns the given slot, or a range of just that slot if the
// shard is unknown. During a split, the new shard may be listed while its parent still reports the old, wider
// range. The result therefore ends no later than the start of the next shard.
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

// byShard groups hash keys by shard, using this server's view of the shards.
func (t target) byShard(hashKeys [][]byte) [][][]byte {
	shards, groups := t.rt.Shards(t.table), map[key.Slots][][]byte{}
	for _, hashKey := range hashKeys {
		slots := slotsAround(shards, key.SlotOf(key.Hash(hashKey, nil)))
		groups[slots] = append(groups[slots], hashKey)
	}
	return slices.Collect(maps.Values(groups))
}

// fence returns the final outcome of an attempt, aborting the attempt if it is still undecided. The status is
// kv.OK if it committed, and otherwise kv.Late.
func (t target) fence(ctx context.Context, a gate.Attempt) (reply, error) {
	return t.send(ctx, &kv.KeyStep{Do: kv.KeyFence, ID: a.ID, Home: a.Home, Deadline: a.Deadline})
}

// roll rolls the locks on the given hash keys forward or back. The keys are expected to be in one shard.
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

// rollAll rolls locks in several shards in parallel, and reports whether all shards confirmed it.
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

// finish aborts an attempt unless it has already been decided, and then rolls its locks forward or back
// accordingly.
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

// maxMonitorsPerStep limits the monitors ended in one step, so that the step is quick to apply.
const maxMonitorsPerStep = 1000

// endMonitors retires or closes the monitors of the given attempts, in batches.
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
					return // the shard's leader will clean up the rest
				}
			}
		})
	}
	work.Wait()
}
