package track

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
)

type clock struct{ at time.Time }

func (c *clock) now() time.Time       { return c.at }
func (c *clock) pass(d time.Duration) { c.at = c.at.Add(d) }
func newTracker() (*Tracker, *clock) {
	c := &clock{time.Unix(1000, 0)}
	return New(4*time.Second, c.now), c
}
func (t *Tracker) sync(node, boot int64) { t.Synced(request(node, boot)) }

func request(node, boot int64, reports ...*arion.ReplicaReport) *arion.SyncRequest {
	return &arion.SyncRequest{Node: &arion.NodeEndpoint{NodeID: node, Boot: boot}, Replicas: reports}
}

func report(replica, term, leader int64) *arion.ReplicaReport {
	return &arion.ReplicaReport{TableID: 1, ReplicaID: replica, Term: term, LeaderReplicaID: leader, State: arion.ReplicaState_SERVING}
}

// table has one shard with replica i on node 10+i.
func table() *catalog.Table {
	p := catalog.Shard{}
	for i := int64(1); i <= 3; i++ {
		p.Replicas = append(p.Replicas, catalog.Replica{ID: i, NodeID: 10 + i, Voting: true})
	}
	return &catalog.Table{ID: 1, PartitionCount: 1, Shards: []catalog.Shard{p}}
}

func TestLiveness(t *testing.T) {
	for _, c := range []struct {
		name string
		run  func(*Tracker, *clock)
		want bool
	}{
		{"never heard of", func(*Tracker, *clock) {}, false},
		{"synced just now", func(tr *Tracker, _ *clock) { tr.sync(1, 1) }, true},
		{"silent, no gossip", func(tr *Tracker, c *clock) { tr.sync(1, 1); c.pass(5 * time.Second) }, false},
		{"silent for a while, gossip vouches", func(tr *Tracker, c *clock) { tr.sync(1, 1); tr.Member(1, 1, true); c.pass(5 * time.Second) }, true},
		{"silent for long, gossip vouches", func(tr *Tracker, c *clock) { tr.sync(1, 1); tr.Member(1, 1, true); c.pass(25 * time.Second) }, false},
		{"gossip says dead, synced just now", func(tr *Tracker, _ *clock) { tr.sync(1, 1); tr.Member(1, 1, false) }, true},
		{"gossip says dead and it is silent", func(tr *Tracker, c *clock) { tr.sync(1, 1); tr.Member(1, 1, false); c.pass(2 * time.Second) }, false},
		{"the death of an earlier life", func(tr *Tracker, c *clock) {
			tr.sync(1, 2)
			tr.Member(1, 2, true)
			tr.Member(1, 1, false)
			c.pass(5 * time.Second)
		}, true},
		{"dead, then back under the next boot", func(tr *Tracker, _ *clock) { tr.Member(1, 1, false); tr.sync(1, 2) }, true},
		{"a new leader gives time", func(tr *Tracker, c *clock) { tr.sync(1, 1); c.pass(time.Minute); tr.Lead() }, true},
		{"but not for ever", func(tr *Tracker, c *clock) { tr.sync(1, 1); c.pass(time.Minute); tr.Lead(); c.pass(5 * time.Second) }, false},
		{"and not to the dead", func(tr *Tracker, c *clock) {
			tr.sync(1, 1)
			tr.Member(1, 1, false)
			c.pass(time.Minute)
			tr.Lead()
		}, false},
	} {
		tr, clk := newTracker()
		c.run(tr, clk)
		require.Equal(t, c.want, tr.Alive(1), c.name)
	}
}

func TestNewestTermWins(t *testing.T) {
	tr, clk := newTracker()
	tab := table()
	v := tr.Shard(tab, 0)
	require.Zero(t, v.Leader.ID)
	require.Zero(t, v.Term)

	tr.Synced(request(11, 1, report(1, 3, 1)))
	tr.Synced(request(12, 1, report(2, 2, 3)))
	v = tr.Shard(tab, 0)
	require.Equal(t, int64(1), v.Leader.ID)
	require.Equal(t, int64(3), v.Term)
	require.True(t, v.LeaderUp)
	require.Len(t, v.Followers, 1)
	require.Empty(t, v.Secondaries(), "it serves, but does not follow this leader")
	tr.Synced(request(12, 1, report(2, 3, 1)))
	v = tr.Shard(tab, 0)
	require.Equal(t, v.Followers, v.Secondaries())

	clk.pass(time.Minute) // everybody falls silent: the claim stands, its holder does not count as up
	v = tr.Shard(tab, 0)
	require.Equal(t, int64(1), v.Leader.ID)
	require.False(t, v.LeaderUp)
	require.Empty(t, v.Followers)

	tr.Synced(request(12, 1, report(2, 4, 3))) // a follower names the new leader before that one reports
	v = tr.Shard(tab, 0)
	require.Equal(t, int64(3), v.Leader.ID)
	require.False(t, v.LeaderUp)
	tr.Synced(request(13, 1, report(3, 4, 3)))
	require.True(t, tr.Shard(tab, 0).LeaderUp)

	tr.Synced(request(12, 1, report(2, 5, 0))) // an election runs: the last known leader stays in the routes
	require.Equal(t, int64(3), tr.Shard(tab, 0).Leader.ID)
}

func TestOnlyHoldersCount(t *testing.T) {
	tr, _ := newTracker()
	tr.Synced(request(99, 1, report(1, 9, 1)))  // replica 1 lives on node 11
	tr.Synced(request(12, 1, report(2, 9, 42))) // 42 is no member
	require.Zero(t, tr.Shard(table(), 0).Leader.ID)
}

func TestAnswersNeverLower(t *testing.T) {
	tr, _ := newTracker()
	tr.Synced(request(11, 1, report(1, 5, 1)))
	tr.Told(11, []*arion.ReplicaReport{report(1, 4, 2)})
	require.Equal(t, int64(5), tr.Shard(table(), 0).Term)
	tr.Told(11, nil)
	require.Equal(t, int64(1), tr.Shard(table(), 0).Leader.ID)
	tr.Told(11, []*arion.ReplicaReport{report(1, 6, 2)})
	require.Equal(t, int64(2), tr.Shard(table(), 0).Leader.ID)
	tr.Synced(request(11, 2)) // the next life holds nothing
	require.Nil(t, tr.Report(11, 1, 0, 1))
}

// What gossip says changes nothing but whom to ask.
func TestGossipIsARumour(t *testing.T) {
	tr, _ := newTracker()
	tr.Synced(request(11, 1, report(1, 5, 1)))
	require.False(t, tr.Rumoured(11))
	tr.Heard(11, []*arion.ReplicaReport{report(1, 5, 1), report(1, 4, 2)})
	require.False(t, tr.Rumoured(11), "nothing new")
	tr.Heard(11, []*arion.ReplicaReport{report(1, 1<<62, 1)})
	require.True(t, tr.Rumoured(11))
	require.Equal(t, int64(5), tr.Shard(table(), 0).Term)
	tr.Asking(11)
	require.False(t, tr.Rumoured(11))
	tr.Lead()
	require.True(t, tr.Rumoured(11), "a new leader asks everybody")
}

// A new leader names no leaders of the past that others know to be deposed.
func TestInformed(t *testing.T) {
	tr, clk := newTracker()
	known := []*catalog.Node{{ID: 11}, {ID: 12}, {ID: 13}, {ID: 14, State: catalog.NodeReplaced}}
	tr.Synced(request(11, 1))
	tr.Told(12, nil)
	require.True(t, tr.Rumoured(13), "never asked")
	require.False(t, tr.Informed(known))
	tr.Member(13, 1, false)
	require.True(t, tr.Informed(known), "the dead are not waited for")
	clk.pass(time.Second)
	tr.Lead()
	require.False(t, tr.Informed(known))
	tr.Told(11, nil)
	require.False(t, tr.Informed(known))
	tr.Synced(request(12, 1))
	require.True(t, tr.Informed(known))
}

func TestConfirmedTermIsAFloor(t *testing.T) {
	tr, _ := newTracker()
	tab := table()
	tab.Shards[0].Term, tab.Shards[0].Leader = 8, 2
	tr.Synced(request(11, 1, report(1, 5, 1)))
	v := tr.Shard(tab, 0)
	require.Equal(t, int64(8), v.Term)
	require.Equal(t, int64(2), v.Leader.ID)
}

// Raft refuses a change that was planned on an old membership, and only leaders report theirs.
func TestMembershipNeverGoesBack(t *testing.T) {
	tr, _ := newTracker()
	for i, step := range []struct{ replica, index, want int64 }{{1, 7, 7}, {1, 0, 7}, {1, 5, 7}, {2, 6, 7}, {2, 9, 9}, {1, 8, 9}} {
		r := report(step.replica, 3, 1)
		if r.ConfigIndex = step.index; step.index != 0 {
			r.Members = []*arion.ReplicaMember{{ReplicaID: step.index}}
		}
		tr.Synced(request(10+step.replica, 1, r))
		v := tr.Shard(table(), 0)
		require.Equal(t, step.want, v.ConfigIndex, "step %d", i)
		require.NotNil(t, v.Member(step.want))
		require.Equal(t, step.index, r.ConfigIndex, "the report is shared with others")
	}
}

// The raft terms of a group that was formed anew begin at 1, those that clients see do not.
func TestTermsCountOnInANewGroup(t *testing.T) {
	tr, _ := newTracker()
	tab := table()
	tab.Shards[0].Term, tab.Shards[0].TermBase = 40, 40
	require.EqualValues(t, 40, tr.Shard(tab, 0).Term)
	tr.Synced(request(11, 1, report(1, 2, 1)))
	tr.Synced(request(12, 1, report(2, 2, 1)))
	v := tr.Shard(tab, 0)
	require.EqualValues(t, 42, v.Term)
	require.True(t, v.LeaderUp)
	require.Len(t, v.Secondaries(), 1)
}

func TestStrangersTakeBoundedMemory(t *testing.T) {
	tr, _ := newTracker()
	tr.sync(1, 1)
	for id := int64(2); id < maxNodes+10; id++ {
		q := request(id, 1, report(1, 1, 1))
		q.Node.RPCAddress = fmt.Sprint(id)
		tr.Member(id, 1, true)
		tr.Told(id, q.Replicas)
		tr.Refused(q, Refusal{Node: q.Node})
	}
	require.Equal(t, []int{maxNodes, maxNodes}, []int{len(tr.nodes), len(tr.refused)})
	require.True(t, tr.Alive(1))
	require.True(t, tr.Informed([]*catalog.Node{{ID: -1}}), "routing does not wait for a node that cannot be remembered")
}

func TestSilenceThatANodeIsAllowed(t *testing.T) {
	for limit, gossip := range map[time.Duration]func(*Tracker){
		4 * time.Second:  func(*Tracker) {},
		24 * time.Second: func(tr *Tracker) { tr.Member(1, 1, true) },
		2 * time.Second:  func(tr *Tracker) { tr.Member(1, 1, false) },
	} {
		tr, clk := newTracker()
		tr.sync(1, 1)
		gossip(tr)
		clk.pass(limit - 1)
		tr.Told(1, nil) // answering is not syncing
		require.True(t, tr.Alive(1), limit)
		clk.pass(1)
		require.False(t, tr.Alive(1), limit)
	}
}

// The planner counts replicas that follow before it takes one away.
func TestWhatItTakesToFollow(t *testing.T) {
	opening := report(2, 5, 1)
	opening.State = arion.ReplicaState_OPENING
	for r, follows := range map[*arion.ReplicaReport]bool{report(2, 5, 1): true, report(2, 4, 1): false, report(2, 5, 0): false, report(2, 6, 0): false, opening: false} {
		tr, _ := newTracker()
		tr.Synced(request(11, 1, report(1, 5, 1)))
		tr.Synced(request(12, 1, r))
		require.Equal(t, follows, tr.Shard(table(), 0).Replicas[1].CaughtUp, "%+v", r)
	}
}

func TestGossipDuringAQuestionCausesAnother(t *testing.T) {
	tr, _ := newTracker()
	tr.Synced(request(11, 1, report(1, 5, 0)))
	tr.Asking(11)
	tr.Heard(11, []*arion.ReplicaReport{report(1, 5, 2)})
	tr.Told(11, []*arion.ReplicaReport{report(1, 5, 0)})
	require.True(t, tr.Rumoured(11))
}

// Verdicts wait while the leader is young. By the end of that time a silent node must show as dead,
// or they would be given on its old reports.
func TestYouthEndsWhenSilentNodesShow(t *testing.T) {
	tr, clk := newTracker()
	tr.sync(1, 1)
	clk.pass(time.Hour)
	tr.Lead()

	clk.pass(tr.suspectAfter - 1)
	require.True(t, tr.Young())
	require.True(t, tr.Alive(1))
	clk.pass(1)
	require.False(t, tr.Young())
	require.False(t, tr.Alive(1))
}

// Gossip may take long to notice that a node has restarted.
func TestRestartOutdatesWhatGossipSaid(t *testing.T) {
	for _, gossipSaid := range []bool{true, false} {
		tr, clk := newTracker()
		tr.Member(1, 1, gossipSaid)
		tr.sync(1, 2)
		clk.pass(tr.suspectAfter - 1)
		require.True(t, tr.Alive(1))
		clk.pass(1)
		require.False(t, tr.Alive(1))
	}
}

// An answer that was overtaken by a SYNC of the same term must not bring an earlier state back.
func TestLateAnswerDoesNotLowerTheIndex(t *testing.T) {
	tr, _ := newTracker()
	newer, older := report(1, 5, 1), report(1, 5, 0)
	newer.AppliedIndex, older.AppliedIndex = 8, 7
	tr.Synced(request(11, 1, newer))
	tr.Told(11, []*arion.ReplicaReport{older})
	require.Same(t, newer, tr.Report(11, 1, 0, 1))
}

// A leader that has lost its quorum steps down within its term, while followers still name it.
func TestLeaderIsUpOnlyByItsOwnWord(t *testing.T) {
	failed := report(1, 5, 1)
	failed.State = arion.ReplicaState_FAILED
	for name, own := range map[string]*arion.ReplicaReport{
		"stepped down":        report(1, 5, 0),
		"led an earlier term": report(1, 4, 1),
		"failed":              failed,
	} {
		tr, _ := newTracker()
		own.WritesPerSec = 1000
		tr.Synced(request(11, 1, own))
		tr.Synced(request(12, 1, report(2, 5, 1)))
		tr.Synced(request(13, 1, report(3, 6, 0)))

		v := tr.Shard(table(), 0)
		require.False(t, v.LeaderUp, name)
		require.Zero(t, v.Writes, "old load must not split the shard")
		require.Len(t, v.Secondaries(), 2, "either may be the next leader")
	}
}

// Reports arrive at different times, so a follower may seem to be ahead of its leader.
func TestWhichReplicaEachFigureComesFrom(t *testing.T) {
	tr, _ := newTracker()
	follower, leader := report(1, 5, 2), report(2, 5, 2)
	follower.AppliedIndex, follower.SizeBytes, follower.WritesPerSec, follower.BusySlot = 90, 900, 9, 99
	leader.AppliedIndex, leader.SizeBytes, leader.WritesPerSec, leader.BusySlot = 80, 800, 8, 88
	tr.Synced(request(11, 1, follower))
	tr.Synced(request(12, 1, leader))

	v := tr.Shard(table(), 0)
	require.EqualValues(t, 90, v.Applied)
	require.EqualValues(t, 900, v.SizeBytes)
	require.EqualValues(t, 80, v.LeaderApplied())
	require.EqualValues(t, 8, v.Writes)
	require.EqualValues(t, 88, v.BusySlot)
}

// A node that cannot look at its disk for once must not lose its mark as full. A negative version
// must not wrap around to "knows everything".
func TestSyncWithMissingOrWrongFigures(t *testing.T) {
	tr, _ := newTracker()
	q, full := request(1, 1), arion.DiskStat{CapacityBytes: 100}
	q.Disk = &full
	tr.Synced(q)

	q.Disk, q.KnownVersion = nil, -1
	tr.Synced(q)
	require.Equal(t, full, tr.Disk(1))
	require.Zero(t, tr.KnownVersion(1))
}
