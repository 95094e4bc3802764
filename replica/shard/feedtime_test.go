package shard

import (
	"fmt"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/test/seed"
)

// A recordedFeed remembers the time of each write of a shard, which is also the value that is written.
type recordedFeed struct {
	*solo
	stamps []uint64
}

func newRecordedFeed(t *testing.T) *recordedFeed {
	f := &recordedFeed{solo: newSolo(t)}
	f.follows(1, 2)
	return f
}

func (f *recordedFeed) putAfter(ms uint64) {
	f.stampMS += ms
	f.write(putOf("k", fmt.Sprint(f.stampMS)))
	f.stamps = append(f.stamps, f.stampMS)
}

func (f *recordedFeed) idleFor(ms uint64) {
	f.stampMS += ms
	f.update(f.entry(command.KindNoop, nil))
}

// earliestStart tries every start time. Each must be refused, or deliver exactly the writes since then.
func (f *recordedFeed) earliestStart() (earliest uint64) {
	for ms := uint64(soloStartMS - 1); ms <= f.stampMS+2; ms++ {
		at, err := f.PositionAt(ms, 0)
		if err != nil && earliest == 0 {
			require.ErrorIs(f.t, err, kv.ErrOutdated)
			continue
		}
		require.NoError(f.t, err)
		if earliest == 0 {
			earliest = ms
		}
		var want []string
		for _, stamp := range f.stamps {
			if stamp >= ms {
				want = append(want, fmt.Sprint(stamp))
			}
		}
		got, err := f.ChangesAfter(at, math.MaxInt)
		require.NoError(f.t, err)
		require.Equal(f.t, want, valuesOf(f.t, got.Page), "since %d", ms)
	}
	return earliest
}

func TestEveryStartTimeDeliversTheChangesSince(t *testing.T) {
	r := seed.Rand(t)
	for range 4 {
		f := newRecordedFeed(t)
		f.finalize(release.FeedTimes)
		f.KeepChanges(true)
		for range 30 {
			switch r.IntN(8) {
			case 0:
				f.idleFor(r.Uint64N(10))
			case 1:
				f.ForgetChanges(8*time.Millisecond, 1<<30)
			case 2:
				f.ForgetChanges(time.Hour, 100)
			default:
				f.putAfter(r.Uint64N(3))
			}
			f.commitQueued()
			kept, err := f.ChangesAfter(f.OldestPosition(), math.MaxInt)
			if err != nil { // no entry has started the feed yet
				require.ErrorIs(t, err, kv.ErrDenied)
				continue
			}
			want := uint64(soloStartMS - 1)
			if lost := len(f.stamps) - len(valuesOf(t, kept.Page)); lost > 0 {
				want = f.stamps[lost-1] + 1
			}
			require.Equal(t, want, f.earliestStart(), "only the times of deleted changes are refused")
		}
	}
}

func TestFeedDoesNotCoverTheWritesBeforeIt(t *testing.T) {
	f := newRecordedFeed(t)
	f.finalize(release.FeedTimes)
	f.putAfter(5)
	_, err := f.PositionAt(soloStartMS, 0)
	require.ErrorIs(t, err, kv.ErrDenied)
	f.KeepChanges(true)
	f.putAfter(20)
	require.EqualValues(t, soloStartMS+6, f.earliestStart())
	_, err = f.PositionAt(soloStartMS, 0)
	require.ErrorContains(t, err, "only since 2027-01-15T08:00:00.006Z")

	restored := &recordedFeed{solo: f.restoring(), stamps: f.stamps}
	require.NoError(t, restored.machine.adoptRestored(nil))
	restored.finalize(release.FeedTimes)
	restored.KeepChanges(true)
	restored.putAfter(40)
	require.EqualValues(t, soloStartMS+26, restored.earliestStart())
}

func TestFeedFromAnEarlierLevelStartsAfterItsOldestRow(t *testing.T) {
	f := newRecordedFeed(t)
	f.KeepChanges(true)
	f.putAfter(0)
	f.putAfter(20)
	f.putAfter(5)
	f.ForgetChanges(10*time.Millisecond, 1<<30)
	queued, _ := f.proposer.queue.take(nil, 1, 0)
	f.update(f.entry(command.KindForget, queued[0].body[:16])) // entries of earlier levels have no timestamp
	f.finalize(release.FeedTimes)
	require.EqualValues(t, soloStartMS+21, f.earliestStart(), "before the first entry of the level")
	f.idleFor(10)
	require.EqualValues(t, soloStartMS+21, f.earliestStart())
}

func TestStartTimeMayBeAheadOfAnIdleShardButNotInTheFuture(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newRecordedFeed(t)
		f.finalize(release.FeedTimes)
		f.KeepChanges(true)
		f.stampMS = uint64(time.Now().UnixMilli())
		f.putAfter(0)
		time.Sleep(time.Hour)
		nowMS := uint64(time.Now().UnixMilli())
		at, err := f.PositionAt(nowMS+maxStartAheadMS, 0)
		require.NoError(t, err)
		require.Equal(t, f.machine.version.Load(), at.Version)
		_, err = f.PositionAt(nowMS+maxStartAheadMS+1, 0)
		require.ErrorIs(t, err, kv.ErrInvalid)
	})
}

func TestChangesDeletedDuringTheSearchAreReportedLost(t *testing.T) {
	f := newRecordedFeed(t)
	f.finalize(release.FeedTimes)
	f.KeepChanges(true)
	f.putAfter(1)
	f.putAfter(1)
	forget := command.Forget{Version: f.OldestPosition().Version + 1, StampMS: f.stamps[0]}
	f.faults.Add(faulty.Fault{Op: faulty.NewIter, Times: 1, Hook: func() {
		f.update(f.entry(command.KindForget, forget.AppendTo(nil)))
	}})
	_, err := f.PositionAt(f.stamps[0], 0)
	require.ErrorIs(t, err, kv.ErrOutdated)
}
