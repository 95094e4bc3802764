package apply

import (
	"encoding/binary"
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
)

func wipeName(name string) kv.Write {
	return &kv.Wipe{Slots: key.AllSlots, WipeRule: kv.WipeRule{What: kv.WipeName, Name: []byte(name)}}
}

func TestTruncationByTimeSparesItsOwnMillisecond(t *testing.T) {
	for before, left := range map[uint64]int{stampAt(now): 2, stampAt(now) + 1: 1, stampAt(now + 1): 1, stampAt(now+1) + 1: 0} {
		r := newReplica(t)
		r.at(now, countIn(0, "few"))
		r.at(now+1, countIn(1, "few"))
		r.at(now+2, &kv.Drop{Slots: key.AllSlots, BeforeMS: before})
		require.Len(t, r.counters(), left, before)
	}
}

func TestTruncationCannotReachIntoTheFuture(t *testing.T) {
	r := newReplica(t)
	outs := r.at(now, plainAdd(), &kv.Drop{Slots: key.AllSlots, BeforeMS: math.MaxUint64}, plainAdd(), plainAdd())
	r.counted(t, outs[3], 2, 2)
	require.Equal(t, stampAt(now)+1, r.State().ClockMS, "records would expire if the clock followed it")
}

func TestRulesSpareWritesAfterTheClockWasSetBack(t *testing.T) {
	for rule, write := range map[kv.Write]kv.Write{&kv.Drop{Slots: key.AllSlots}: plainAdd(), wipeName("s"): put("h", "s", "v", 0)} {
		r := newReplica(t)
		r.at(now+500, write, rule)
		r.run(other(command.KindClockBack, now, nil))
		require.Empty(t, r.records(now, false), "%T", rule)
		r.do(write)
		require.Len(t, r.records(now, false), 1, "%T", rule)
	}
}

func TestRuleBeyondTheLimitChangesNothing(t *testing.T) {
	r := newReplica(t)
	r.followed(now, put("h", "s", "v", 0))
	for i, fits := 0, true; fits; i++ {
		r.state.Drops, fits = r.state.Drops.WithWipe(kv.WipeRule{What: kv.WipeName, Name: fmt.Append(nil, i)}, 1, 1)
	}
	want := r.State()
	want.AppliedIndex++
	require.Equal(t, kv.Invalid, r.followed(now, wipeName("s"))[0].Status)
	require.True(t, want == r.State(), "neither the clock nor the feed has moved")
}

func TestDuplicatedTableKeepsSweptRulesForLateWrites(t *testing.T) {
	r := newReplica(t)
	r.run(sentEntry(now, 1, "cursor"))
	r.at(now+5, put("h", "s", "v", 0), wipeName("s"))
	r.run(sweepEntry(now+6, r.sweepOfDrops()))
	r.do(foreignPut("as old as the wipe", stampAt(now+5), 9, 1))
	r.requireAbsent("h", "s")
	r.do(foreignPut("newer", stampAt(now+5)+1, 9, 2))
	r.requireStored("h", "s", "newer", 0)

	r.run(sweepEntry(now+2*keepDeletesSec, r.sweepOfDrops()))
	r.restart()
	require.Nil(t, r.State().Drops, "duplication has ended")
}

func TestTruncationBeyondTheLimitIsNotAcknowledged(t *testing.T) {
	// The stored form of as many foreign rules as a shard takes; adding them one by one is slow.
	const limit = 16384
	stored := binary.BigEndian.AppendUint32(make([]byte, 4), limit)
	for i := range limit {
		stored = fmt.Appendf(append(stored, make([]byte, 16)...), "\x05%05d\x00\x00\x00\x00\x00\x00\x00\x01", i)
	}
	full, err := kv.DecodeDrops(stored)
	require.NoError(t, err)

	r := newReplica(t)
	r.state.Drops = full
	drop := fromBins(now+5, feed.Change{Kind: feed.Drop, Key: []byte("few"), Slots: key.AllSlots})
	require.Equal(t, kv.Invalid, r.followed(now, drop)[0].Status)
	require.Zero(t, r.State().ChangesBytes)
	require.Equal(t, stampAt(now), r.State().ClockMS)
}

// A truncation for which a shard has no room must be refused: its records would stay readable. It
// must not reach other clusters either.
func TestTruncationOfOneSetTooMany(t *testing.T) {
	const limit = 4096
	truncate := func(set string) kv.Write { return &kv.Drop{Slots: key.AllSlots, Set: []byte(set)} }
	r := newReplica(t)
	r.followed(now, countIn(0, "last"), countIn(0, "extra"))
	for i := range limit - 1 {
		r.state.Drops, _ = r.state.Drops.With(fmt.Appendf(nil, "%04d", i), 1, 1)
	}
	require.Equal(t, kv.OK, r.followed(now, truncate("last"))[0].Status)

	want := r.State()
	want.AppliedIndex++
	require.Equal(t, kv.Invalid, r.followed(now, truncate("extra"))[0].Status)
	require.True(t, want == r.State(), "neither the rules, the clock nor the feed have changed")
	require.Len(t, r.counters(), 1)

	require.Equal(t, kv.OK, r.followed(now, truncate(""))[0].Status, "this rule replaces all others")
	require.Empty(t, r.counters())
}
