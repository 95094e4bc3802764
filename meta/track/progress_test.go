package track

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/ops"
)

// watched is the shard of table, as a tracker hears of it.
type watched struct {
	*Tracker
	*clock
	table        *catalog.Table
	term, leader int64
}

// watch begins with three replicas that have long been at index 100, led by the first.
func watch() *watched {
	tr, c := newTracker()
	w := &watched{Tracker: tr, clock: c, table: table(), term: 1, leader: 1}
	for range 10 {
		w.second(100, 100, 100)
	}
	return w
}

func (w *watched) tell(replica, applied int64, edits ...func(*arion.ReplicaReport)) {
	r := report(replica, w.term, w.leader)
	r.AppliedIndex = applied
	for _, edit := range edits {
		edit(r)
	}
	w.Synced(request(10+replica, 1, r))
}

// second lets a second pass, in which the replicas report these indexes in turn.
func (w *watched) second(applied ...int64) {
	for i, index := range applied {
		w.pass(time.Second / time.Duration(len(applied)))
		w.tell(int64(i)+1, index)
	}
}

func (w *watched) view() *View    { return new(w.Shard(w.table, 0)) }
func (w *watched) third() Replica { return w.view().Replicas[2] }

func opening(r *arion.ReplicaReport) { r.State = arion.ReplicaState_OPENING }

func TestCaughtUpHoldsUnderLoadAndThroughElections(t *testing.T) {
	for _, perSecond := range []int64{0, 1, 100_000} {
		w, random := watch(), rand.New(rand.NewPCG(1, uint64(perSecond)))
		began, due := w.at, [3]time.Time{}
		tell := func(replica int64) {
			delay := time.Duration(random.Int64N(int64(time.Second))) * time.Duration(min(1, max(replica-w.leader, w.leader-replica)))
			applied := 100 + perSecond*int64(max(0, w.at.Sub(began)-delay))/int64(time.Second)
			w.tell(replica, max(applied, w.Report(10+replica, 1, 0, replica).AppliedIndex))
			due[replica-1] = w.at.Add(time.Duration(random.Int64N(int64(2 * time.Second))))
		}
		for step := range 3000 {
			w.pass(20 * time.Millisecond)
			elected := step%500 == 499
			if elected {
				w.term, w.leader = w.term+1, w.leader%3+1
			}
			for i := range due {
				if elected || !due[i].After(w.at) {
					tell(int64(i) + 1)
				}
			}
			require.Len(t, w.view().Secondaries(), 2, "%d entries a second, step %d", perSecond, step)
		}
	}
}

func TestRestartedReplicaCountsOnceItHasWhatItMissed(t *testing.T) {
	w := watch()
	w.tell(3, 0, opening)
	w.pass(10 * time.Millisecond)
	w.tell(3, 100)
	require.False(t, w.third().CaughtUp, "the leader's last report may be older than the writes that it missed")

	w.pass(10 * time.Millisecond)
	w.tell(1, 1100)
	w.tell(2, 1100)
	require.Equal(t, &ops.Lag{Entries: 1000}, w.third().Lag)
	require.False(t, w.view().Group().CanStop(2))
	require.False(t, w.view().Group().CanRemove(2))
	require.True(t, w.view().Group().CanStop(3))
	require.True(t, w.view().Group().CanRemove(3))

	w.second(1200, 1200, 1100)
	require.True(t, w.third().CaughtUp)
	require.True(t, w.view().Group().CanStop(2))
}

func TestReplicaThatStandsStillIsNoticedWithoutNews(t *testing.T) {
	w := watch()
	w.second(101, 101, 100)
	for range 4 {
		require.True(t, w.third().CaughtUp)
		w.TakeChanged()
		w.second(101, 101, 100)
	}
	w.second(101, 101, 100)
	require.False(t, w.third().CaughtUp, "one entry is enough")
	require.True(t, w.TakeChanged()[1], "the reconciler must look again")
	w.second(101, 101, 100)
	require.Empty(t, w.TakeChanged())
}

func TestTimeLeftFollowsFromTheRates(t *testing.T) {
	w := watch()
	for i := range int64(10) {
		w.second(10_000+100*i, 10_000+100*i, 100+600*i)
	}
	require.EqualValues(t, 5400, w.third().Lag.Entries)
	require.InDelta(t, 11, w.third().Lag.LeftSec, 1)

	for i := range int64(10) {
		w.second(11_000+100*i, 11_000+100*i, 5500+50*i)
	}
	require.Zero(t, w.third().Lag.LeftSec, "it loses ground")
}

func TestLeaderOverrulesTheIndexes(t *testing.T) {
	w := watch()
	w.tell(1, 101, func(r *arion.ReplicaReport) {
		r.StalledSec, r.Lagging = 7, []*arion.FollowerLag{{ReplicaID: 3, Snapshot: true, SentBytes: 1, TotalBytes: 4, LeftSec: 9}}
	})
	require.Equal(t, &ops.Lag{Entries: 1, Snapshot: true, SentBytes: 1, TotalBytes: 4, LeftSec: 9}, w.third().Lag)
	require.True(t, w.view().SendsSnapshot())
	require.Equal(t, 7*time.Second, w.view().Stalled)
}

func TestNewMetaLeaderGivesNoCredit(t *testing.T) {
	w := watch()
	w.pass(time.Hour)
	w.Lead()
	w.second(5000, 5000, 100)
	require.False(t, w.third().CaughtUp)
	require.True(t, w.view().Replicas[1].CaughtUp)
}

func TestStoppedServerCeasesToCountAtOnce(t *testing.T) {
	for name, news := range map[string]func(*watched){
		"left":      func(w *watched) { w.Member(13, 1, false) },
		"restarted": func(w *watched) { w.Member(13, 2, true) },
	} {
		w := watch()
		news(w)
		require.True(t, w.Alive(13), name)
		require.False(t, w.view().Group().CanStop(2), name)
		w.tell(3, 100)
		require.True(t, w.view().Group().CanStop(2), "%s: a SYNC outweighs gossip", name)
	}
}

func TestOnlyTheFoundersOfANewShardCountAtOnce(t *testing.T) {
	for founders, want := range map[int]bool{3: true, 2: false} {
		tr, c := newTracker()
		w := &watched{Tracker: tr, clock: c, table: table(), term: 1, leader: 1}
		w.table.Shards[0].Initial = w.table.Shards[0].Replicas[:founders]
		for node := int64(11); node <= 13; node++ {
			w.sync(node, 1)
		}
		w.second(1, 0, 0)
		require.Equal(t, want, w.third().CaughtUp)
		for range 5 {
			w.second(1, 1, 0)
		}
		require.False(t, w.third().CaughtUp)
	}
}

// tellAfterRestart reports the third replica from the second boot of its node.
func (w *watched) tellAfterRestart(applied int64) {
	w.pass(10 * time.Millisecond)
	r := report(3, w.term, w.leader)
	r.AppliedIndex = applied
	w.Synced(request(13, 2, r))
	w.pass(10 * time.Millisecond)
}

func TestRestartedFounderMustCatchUp(t *testing.T) {
	for name, c := range map[string]struct {
		before, after func(*watched) // the creation of the shard
		caughtUp      bool
	}{
		"restart after its first report":  {after: func(w *watched) { w.tell(3, 1) }},
		"restart before its first report": {},
		"restart before the shard existed": {
			before: func(w *watched) { w.sync(13, 2) }, caughtUp: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			tr, clock := newTracker()
			w := &watched{Tracker: tr, clock: clock, table: table(), term: 1, leader: 1}
			w.table.Shards[0].Initial = w.table.Shards[0].Replicas
			for node := int64(11); node <= 13; node++ {
				w.sync(node, 1)
			}
			if c.before != nil {
				c.before(w)
			}
			w.second(1, 1)
			if c.after != nil {
				c.after(w)
			}
			w.second(1000, 1000)
			w.tellAfterRestart(1)
			w.tell(1, 1000)
			require.Equal(t, c.caughtUp, w.third().CaughtUp)

			w.tellAfterRestart(1000)
			require.True(t, w.third().CaughtUp)
		})
	}
}

func TestRestartIsNoticedWithoutAChangeOfState(t *testing.T) {
	w := watch()
	w.second(1100, 1100)
	w.tellAfterRestart(100)
	w.tell(1, 1100)
	require.Equal(t, &ops.Lag{Entries: 1000}, w.third().Lag)

	w.tellAfterRestart(1100)
	require.True(t, w.third().CaughtUp)
	w.tell(1, 1200)
	w.tellAfterRestart(1100)
	require.True(t, w.third().CaughtUp, "a restart suspends the allowance only once")
}

func TestRestartUnderAnotherMetaLeaderIsIgnored(t *testing.T) {
	w := watch()
	w.pass(time.Hour)
	w.Lead()
	for range 3 {
		w.second(100, 100)
		w.tellAfterRestart(100)
		require.True(t, w.third().CaughtUp)
	}
}

func TestStallsOfSuccessiveLeadersAddUp(t *testing.T) {
	stalled := func(r *arion.ReplicaReport) { r.StalledSec = 1 }
	turns := func(w *watched, gain int64) {
		for i := range int64(3) {
			w.term, w.leader = w.term+1, i+1
			w.pass(3 * time.Second)
			w.tell(w.leader, 100+i*gain, stalled)
		}
	}
	w := watch()
	turns(w, 0)
	require.Equal(t, 7*time.Second, w.view().Stalled)
	w.tell(w.leader, 101)
	require.Zero(t, w.view().Stalled, "a write has got through")

	w = watch()
	turns(w, 0)
	w.pass(ops.MaxLag)
	require.Zero(t, w.view().Stalled, "nothing waits any more")

	w = watch()
	turns(w, 1)
	require.Zero(t, w.view().Stalled, "it is slow, but commits")
}
