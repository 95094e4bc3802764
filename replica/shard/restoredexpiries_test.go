package shard

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/eval"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/test/skip"
)

// lifetimes returns the seconds after soloStartMS at which the records with an empty sort key expire, by hash key. It
// has 0 for a permanent record, and omits the records that are not visible at the given second.
func (s *solo) lifetimes(second uint32) map[string]uint32 {
	all, start := map[string]uint32{}, record.SecondsAt(soloStartMS)
	records := engine.IterOptions{Upper: engine.InternalPrefix}
	require.NoError(s.t, scanRecords(s.live(), records, func(k, value []byte, h record.Header) error {
		_, hashKey, sortKey, err := key.DecodeStored(k)
		if len(sortKey) == 0 && eval.Visible(start+second, s.Drops(), k, value, h.Expire, h.Index, h.WriteTimeMS) {
			all[string(hashKey)] = h.Expire - min(h.Expire, start)
		}
		return err
	}))
	return all
}

func (s *solo) putFor(hashKey string, seconds uint32) {
	put := &kv.Put{Key: key.AppendStored(nil, []byte(hashKey), nil), Value: []byte("v")}
	if seconds > 0 {
		put.Expire = record.SecondsAt(s.stampMS) + seconds
	}
	s.write(put)
}

func TestRestoreChangesOnlyTheExpiriesOfVisibleRecords(t *testing.T) {
	s := newSolo(t)
	s.SetReleaseLevel(release.Latest)
	s.KeepChanges(true)
	s.update(s.entry(command.KindSent, command.Sent{Duplication: 1, Cursor: []byte("c")}.AppendTo(nil)))
	s.putFor("wiped", 50)
	s.write(&kv.Wipe{Slots: key.AllSlots, WipeRule: kv.WipeRule{What: kv.WipeAll}})
	s.putFor("permanent", 0)
	s.putFor("expired", 3)
	s.putFor("saved", 5)
	s.putFor("tombstone", 50)
	s.stampMS += 2000
	s.write(&kv.Remove{Key: key.AppendStored(nil, []byte("tombstone"), nil)})
	const moment = soloStartMS + 3000
	cases := []struct {
		expiries        setting.RestoredExpiries
		replays         bool
		want            map[string]uint32
		restored        *solo
		visibleAtSecond uint32
	}{
		{setting.RestoredExpiries{}, true, map[string]uint32{"permanent": 0}, s.restoring(), 10},
		{
			setting.RestoredExpiries{MomentMS: moment}, true,
			map[string]uint32{"permanent": 0, "saved": 0, "archived": 0}, s.restoring(), 3,
		},
		{
			setting.RestoredExpiries{MomentMS: moment, ShiftSec: 100}, true,
			map[string]uint32{"permanent": 0, "saved": 105, "archived": 107}, s.restoring(), 3,
		},
		{ // a moment before the shard's clock must not revive the tombstone
			setting.RestoredExpiries{MomentMS: soloStartMS, ShiftSec: 100}, false,
			map[string]uint32{"permanent": 0, "expired": 103, "saved": 105}, s.restoring(), 3,
		},
	}
	s.putFor("archived", 5)
	for i, c := range cases {
		steps := &ReplaySteps{Expiries: c.expiries, Level: release.Latest}
		if c.replays {
			steps.Changes = s.replay
		}
		require.NoError(t, c.restored.machine.adoptRestored(steps))
		c.restored.restart()
		require.Equal(t, c.want, c.restored.lifetimes(c.visibleAtSecond), i)
	}
}

func TestRestoreShiftsTheExpiryOfAPendingRule(t *testing.T) {
	for shift, expire := range map[uint32]uint32{0: 0, 100: record.SecondsAt(soloStartMS) + 106} {
		s := newSolo(t)
		s.SetReleaseLevel(release.Latest)
		s.write(fieldsOf("kept"), lazily("kept", object.Expire, object.Timed, 5000))
		s.write(fieldsOf("deleted"), lazily("deleted", object.Expire, object.Timed, 5000))
		s.write(lazily("deleted", object.Delete, 0, 0))
		restored := s.restoring()
		steps := &ReplaySteps{Expiries: setting.RestoredExpiries{MomentMS: soloStartMS + 1000, ShiftSec: shift}}
		require.NoError(t, restored.machine.adoptRestored(steps))
		restored.restart()
		restored.stampMS += 60_000
		restored.update(restored.entry(command.KindNoop, nil))
		require.NotNil(t, restored.machine.rules.Load())
		for more := true; more; more = restored.step() {
			restored.compact()
			require.Equal(t, map[uint32]int{expire: manyFields}, expiries(t, restored.Shard, "kept"))
			require.Empty(t, expiries(t, restored.Shard, "deleted"))
		}
	}
}

func TestRestoreShiftsOnceAfterAnyCrash(t *testing.T) {
	skip.IfShort(t)
	s := newSolo(t)
	s.SetReleaseLevel(release.Latest)
	s.KeepChanges(true)
	large := func(name string) kv.Write {
		return &kv.Put{Key: recordKey(name), Value: make([]byte, replayBytes), Expire: record.SecondsAt(s.stampMS) + 5}
	}
	s.write(large("a"), large("b"), large("c"))
	const batches = 7
	var replicas []*solo
	for range batches + 1 {
		replicas = append(replicas, s.restoring())
	}
	s.write(large("b"), large("d"))
	steps := &ReplaySteps{Changes: s.replay, Expiries: setting.RestoredExpiries{MomentMS: soloStartMS, ShiftSec: 100}}
	undisturbed := replicas[batches]
	require.NoError(t, undisturbed.machine.adoptRestored(steps))
	for skip, restored := range replicas[:batches] {
		restored.faults.Add(faulty.Fault{Op: faulty.Apply, Skip: skip, Times: 1, Err: errInjected})
		require.ErrorIs(t, restored.machine.adoptRestored(steps), errInjected)
		restored.kill()
		restored.begin()
		require.NoError(t, restored.machine.adoptRestored(steps))
		require.Equal(t, undisturbed.sum(), restored.sum(), "after %d batches", skip)
		require.Equal(t, undisturbed.lifetimes(0), restored.lifetimes(0))
		require.Equal(t, undisturbed.machine.version.Load(), restored.machine.version.Load())
	}
}

func TestShiftedExpirySaturates(t *testing.T) {
	last := record.LastMS(math.MaxUint32)
	require.Equal(t, last, shiftedMS(soloStartMS, math.MaxUint32))
	require.Equal(t, last+5, shiftedMS(last+5, 1), "an expiry is never shortened")
	require.Zero(t, shiftedMS(0, 1))
}
