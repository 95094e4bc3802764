package apply

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
)

func (r *replica) runLatest(k command.Kind, sec uint32, body []byte) kv.Outcome {
	h := command.Header{Kind: k, StampMS: stampAt(sec), Level: release.Latest, Follow: true}
	return r.run(append(command.AppendHeader(nil, h), body...))[0]
}

func (r *replica) writeLatest(sec uint32, w kv.Write) kv.Status {
	return r.runLatest(command.KindWrites, sec, command.AppendWrite(nil, w, nil)).Status
}

func (r *replica) sweepAt(sec uint32) {
	r.runLatest(command.KindSweep, sec, r.sweepOfDrops().AppendTo(nil))
}

// forgetAt applies a ForgetRules, and checks that the leader has predicted its effect.
func (r *replica) forgetAt(sec uint32, delivered uint64) {
	before := r.State()
	r.runLatest(command.KindForgetRules, sec, command.ForgetRules{Delivered: delivered}.AppendTo(nil))
	oldest := before.OldestOutlived(stampAt(sec))
	require.Equal(r.t, oldest != 0 && oldest <= delivered, r.State().Swept != before.Swept)
	r.restart()
}

// stayDuplicated applies what an idle sender does, so that the shard keeps its tombstones until sec.
func (r *replica) stayDuplicated(sec uint32) {
	for at := r.State().ClockSec(); ; at = min(at+keepDeletesSec/2, sec) {
		r.run(sentEntry(max(at, now), 1, "cursor"))
		if at == sec {
			return
		}
	}
}

func foreignWipe(name string, atMS uint64) kv.Write {
	rule := kv.WipeRule{What: kv.WipeName, Name: []byte(name)}
	c := feed.Change{Kind: feed.Wipe, Key: rule.AppendTo(nil), TimeMS: atMS, Slots: key.AllSlots}
	return &kv.Duplicate{Table: 8, Slots: key.AllSlots, Page: c.AppendTo(nil, 1)}
}

func TestLateWriteLosesAgainstAWipeAsLongAsAgainstADelete(t *testing.T) {
	longAgo := stampAt(now) - 3*KeepDeletesMS
	for name, removal := range map[string]kv.Write{
		"local delete": remove("h", "s"), "local wipe": wipeName("s"),
		"delayed delete": foreignPut("", longAgo, 8, 1), "delayed wipe": foreignWipe("s", longAgo),
	} {
		for late, arrives := range map[uint32]bool{9 * 3600: false, keepDeletesSec: false, keepDeletesSec + 1: true} {
			r := newReplica(t)
			r.writeLatest(now, foreignPut("first", longAgo-2, 9, 1))
			r.writeLatest(now, removal)
			r.sweepAt(now)
			require.Nil(t, r.State().Drops, "readers no longer consult the rule")
			r.stayDuplicated(now + late)
			r.forgetAt(now+late, math.MaxUint64)
			r.writeLatest(now+late, foreignPut("late", longAgo-1, 9, 2))
			require.Equal(t, arrives, len(r.records(now+late, false)) == 1, "%s, after %d s", name, late)
		}
	}
}

func TestSweptTruncationRejectsOnlyOlderWritesToItsSet(t *testing.T) {
	for set, rejects := range map[string]bool{"few": true, "": true, "other": false} {
		r := newReplica(t)
		r.writeLatest(now+5, &kv.Drop{Slots: key.AllSlots, Set: []byte(set)})
		r.sweepAt(now + 6)
		r.restart()
		r.writeLatest(now+7, fromBins(now+5, counterAt(t, 0, 1)))
		require.Equal(t, rejects, len(r.counters()) == 0, set)
		r.writeLatest(now+7, fromBins(now+6, counterAt(t, 0, 1)))
		require.Len(t, r.counters(), 1, set)
	}
}

// A paused duplication causes no entries, so the shard stops keeping tombstones after a day.
func TestRuleIsKeptUntilItIsDelivered(t *testing.T) {
	r, resumed := newReplica(t), uint32(now+3*keepDeletesSec)
	r.stayDuplicated(now)
	delivered := r.State().Version()
	r.writeLatest(resumed-10, wipeName("s"))
	r.sweepAt(resumed - 9)
	require.Zero(t, r.State().DeletesFrom)
	r.forgetAt(resumed, delivered)
	require.NotEmpty(t, AppendRules(nil, r.State().Swept, key.AllSlots, 1))
	r.forgetAt(resumed, r.State().Version())
	require.Nil(t, r.State().Swept)
}

func TestRuleThatIsDeliveredAgainIsNotPassedOn(t *testing.T) {
	truncation := fromBins(now, feed.Change{Kind: feed.Drop, Key: []byte("few"), Slots: key.AllSlots})
	for _, rule := range []kv.Write{foreignWipe("s", stampAt(now)), truncation} {
		r := newReplica(t)
		r.writeLatest(now, rule)
		r.sweepAt(now + 1)
		feedBytes := r.State().ChangesBytes
		require.Equal(t, kv.OK, r.writeLatest(now+2, rule))
		require.Nil(t, r.State().Drops)
		require.Equal(t, feedBytes, r.State().ChangesBytes)
	}
}

func TestFullStandbyRecoversWithItsFirstSweepAtTheNewLevel(t *testing.T) {
	r := newReplica(t)
	for i := range 1000 {
		r.state.Drops, _ = r.state.Drops.WithWipe(kv.WipeRule{What: kv.WipeName, Name: fmt.Append(nil, i)}, 1, 1)
	}
	r.stayDuplicated(now)
	r.run(sweepEntry(now, r.sweepOfDrops()))
	require.Equal(t, kv.Invalid, r.do(foreignWipe("s", stampAt(now))).Status)
	r.sweepAt(now + 1)
	require.Equal(t, kv.OK, r.writeLatest(now+1, foreignWipe("s", stampAt(now))))
	require.Len(t, r.State().Swept.All(), 1000)
}

func TestSweepLeavesItsRulesWhileTooManyAreUndelivered(t *testing.T) {
	r := newReplica(t)
	for i := range 17 {
		r.writeLatest(now, wipeName(fmt.Sprint(i, strings.Repeat("x", 63<<10))))
	}
	r.sweepAt(now)
	require.True(t, r.State().Swept.Full())
	r.writeLatest(now, wipeName("s"))
	r.sweepAt(now)
	require.NotNil(t, r.State().Drops)
	r.forgetAt(now, math.MaxUint64)
	r.sweepAt(now)
	require.Nil(t, r.State().Drops)
}

// Otherwise a wipe from the future would block every new duplication.
func TestSettingTheClockBackEndsTheWaitOfSweptRules(t *testing.T) {
	r := newReplica(t)
	r.stayDuplicated(now + 3600)
	r.writeLatest(now+3600, wipeName("s"))
	r.runLatest(command.KindClockBack, now, nil)
	r.sweepAt(now)
	r.forgetAt(now, math.MaxUint64)
	require.Nil(t, r.State().Swept)
}

// A backup can be restored in a cluster in which some replicas do not know swept rules.
func TestEntriesOfEarlierLevelsIgnoreSweptRules(t *testing.T) {
	r := newReplica(t)
	r.writeLatest(now, wipeName("s"))
	r.sweepAt(now)
	r.do(foreignPut("late", stampAt(now-1), 9, 1))
	r.requireStored("h", "s", "late", 0)
}

// A full copy begins with all of the sender's rules.
func TestPageOfRulesStoresThemOnce(t *testing.T) {
	r, w := newReplica(t), &kv.Duplicate{Table: 8, Slots: key.AllSlots}
	for i := range 1001 {
		w.Page = append(w.Page, foreignWipe(fmt.Sprint(i), stampAt(now)).(*kv.Duplicate).Page...)
	}
	e, err := command.Decode(entry(command.Header{StampMS: stampAt(now), Level: release.Latest}, w))
	require.NoError(t, err)
	var b engine.Batch
	outcomes, err := r.Apply(r.engine, e, 1, &b, nil)
	require.NoError(t, err)
	require.Equal(t, kv.Invalid, outcomes[0].Status, "the last rule does not fit")
	require.Less(t, b.Size(), 2*len(w.Page))

	require.NoError(t, r.engine.Apply(&b))
	stored, err := LoadDrops(r.engine)
	require.NoError(t, err)
	require.Equal(t, r.State().Drops.Digest(), stored.Digest())
}
