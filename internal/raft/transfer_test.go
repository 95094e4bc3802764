package raft

import (
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/internal/raft/snapfile"
)

// leaveBehind stops a follower, adds 1 and truncates the logs of the others, of which the first leads.
// Only a snapshot can then bring the follower up to date.
func (c *cluster) leaveBehind(follower *member, others ...*member) {
	c.t.Helper()
	follower.stop()
	c.awaitTotal(others[0].add(1), others...)
	for _, m := range others {
		m.truncate()
	}
}

// staged lists the snapshots that the node has received and not installed.
func (n *node) staged() []string {
	return durable.Glob(n.deployment().path(snapshotsDir), "*"+snapfile.StagedExt+"*")
}

var transferSteps = []machineStep{atCheckpoint, atSend, atReceive, atStaged, atInstall, atInstalled}

// withTransferHeldAt runs a test while a snapshot from the first to the third replica has got as far as step.
func withTransferHeldAt(t *testing.T, step machineStep, test func(c *cluster, held *gate, a, b, d *member)) {
	t.Run(string(step), func(t *testing.T) {
		withCluster(t, 3, func(_ *testing.T, c *cluster) {
			c.padding = 2*maxPiece + 1
			a, b, d := c.trio(1)
			c.leaveBehind(d, a, b)
			at := d
			if step == atCheckpoint || step == atSend {
				at = a
			}
			held := at.hold(step)
			d = d.restart()
			c.await("the transfer gets there", held.reached.Load)
			test(c, held, a, b, d)
		})
	})
}

// awaitRecovery checks that an idle group comes to rest with a total of 1, and can go on.
func (c *cluster) awaitRecovery(members ...*member) {
	c.t.Helper()
	c.awaitTotal(1, members...)
	c.awaitSleep()
	c.awaitTotal(c.leaderAmong(members...).add(1), members...)
	for _, m := range members {
		require.Empty(c.t, m.failed())
		require.Empty(c.t, m.node.staged())
	}
}

func TestSnapshotSurvivesABrokenConnection(t *testing.T) {
	for _, step := range transferSteps {
		withTransferHeldAt(t, step, func(c *cluster, held *gate, a, b, d *member) {
			c.net.Reset(a.node.link, d.node.link)
			held.open()
			c.awaitRecovery(a, b, d)
		})
	}
}

func TestSnapshotSurvivesAStopOfItsReceiver(t *testing.T) {
	for _, step := range transferSteps {
		withTransferHeldAt(t, step, func(c *cluster, held *gate, a, b, d *member) {
			d.Stop()
			held.open()
			c.awaitRecovery(a, b, d.restart())
		})
	}
}

func TestSnapshotSurvivesAStopOfItsSender(t *testing.T) {
	for _, step := range transferSteps {
		withTransferHeldAt(t, step, func(c *cluster, held *gate, a, b, d *member) {
			a.Stop()
			held.open()
			c.awaitRecovery(a.restart(), b, d)
		})
	}
}

// The receiver hears nothing more on the connection, not even its end.
func TestNextLeaderDoesNotWaitForTheSnapshotOfOneThatHasLostPower(t *testing.T) {
	withTransferHeldAt(t, atSend, func(c *cluster, _ *gate, a, b, d *member) {
		a.node.powerOff()
		c.leaderAmong(b)
		require.Less(c.t, c.await("the follower has the data", func() bool { return d.total() == 1 }), 3*snapshotRetry)
	})
}

func TestPowerFailureAtEachStepOfReceivingASnapshot(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, b, d := c.trio(1)
		for step := 1; ; step++ {
			c.leaveBehind(d, a, b)
			held := a.hold(atCheckpoint)
			d = d.restart()
			happened := d.node.powerOffAtChange(step)
			held.open()
			c.await("the snapshot is installed or the power fails", func() bool { return happened() || d.total() == a.total() })
			if d.node.disk.Watch(nil); !happened() {
				require.Greater(t, step, 8)
				return
			}
			d = d.reboot()
			c.awaitTotal(uint64(step), a, b, d)
			c.awaitSleep()
			require.Empty(t, d.node.staged())
		}
	})
}

func TestFailedTransferIsRepeatedAfterAPause(t *testing.T) {
	for name, fail := range map[string]func() error{
		"error": func() error { return io.ErrShortWrite },
		"panic": func() error { panic("broken") },
	} {
		for _, step := range []machineStep{atCheckpoint, atSend, atReceive, atStaged} {
			t.Run(name+" "+string(step), func(t *testing.T) {
				withCluster(t, 3, func(t *testing.T, c *cluster) {
					a, b, d := c.trio(1)
					c.leaveBehind(d, a, b)
					a.machine.hooks.set(step, fail)
					d.machine.hooks.set(step, fail)
					d = d.restart()
					time.Sleep(5 * snapshotRetry / 2)
					require.Equal(t, 3, a.machine.hooks.count(atCheckpoint))
					require.Zero(t, d.total())
					a.machine.hooks.set(step, nil)
					d.machine.hooks.set(step, nil)
					c.awaitRecovery(a, b, d)
				})
			})
		}
	}
}

func TestFailedInstallStopsTheReplicaAndIsFinishedByTheNextStart(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, b, d := c.trio(1)
		c.leaveBehind(d, a, b)
		broken := errors.New("broken")
		d.machine.hooks.set(atInstall, func() error { return broken })
		d = d.restart()
		c.await("the replica stops", d.unloaded)
		require.ErrorIs(t, d.failed()[0], broken)
		_, err := d.node.tryStart(t.Context(), d.spec)
		require.ErrorIs(t, err, broken)

		d.machine.hooks.set(atInstall, nil)
		d = d.restart()
		require.EqualValues(t, 1, d.total())
		c.awaitRecovery(a, b, d)
		require.Equal(t, 1, d.machine.hooks.count(atReceive))
	})
}

func TestOneSnapshotIsEnoughUnderSteadyWrites(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		members := c.found(Spec{ShardID: 1, SnapshotEntries: 10}, c.nodes...)
		a, b, d := members[0], members[1], members[2]
		c.leaveBehind(d, a, b)
		held := d.hold(atReceive)
		d = d.restart()
		c.await("the transfer begins", held.reached.Load)
		for range 50 {
			a.add(1)
		}
		held.open()
		c.awaitTotal(51, d)
		require.Equal(t, 1, d.machine.hooks.count(atReceive))
	})
}

func TestJoinerOfARootedGroupGetsASnapshot(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *cluster) {
		a := c.found(Spec{ShardID: 1, Rooted: true}, c.nodes[0])[0]
		require.NoError(t, a.change(AddNonVoter, c.nodes[1]))
		joiner := c.nodes[1].start(Spec{ShardID: 1, Rooted: true, Join: true})
		c.awaitTotal(rootTotal, joiner) // although there has been no command
		require.Equal(t, a.Members().NonVoting, joiner.Members().NonVoting)

		joiner.node.powerOff()
		joiner = joiner.reboot()
		require.EqualValues(t, rootTotal, joiner.total())
		require.NoError(t, a.change(Promote, joiner.node))
		c.awaitTotal(a.add(1), joiner)
		require.Equal(t, 1, joiner.machine.hooks.count(atReceive))
	})
}

func TestHostSendsOnlySoManySnapshotsAtOnce(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *cluster) {
		held, joiners := c.gate(), []*member{}
		var arriving atomic.Int64
		for shard := range uint64(maxSnapshotsSent + 2) {
			require.NoError(t, c.found(Spec{ShardID: 1 + shard, Rooted: true}, c.nodes[0])[0].change(AddNonVoter, c.nodes[1]))
			c.nodes[1].hooksOf(1+shard).set(atReceive, func() error {
				arriving.Add(1)
				return held.pass()
			})
			joiners = append(joiners, c.nodes[1].start(Spec{ShardID: 1 + shard, Rooted: true, Join: true}))
		}
		time.Sleep(testElection)
		require.EqualValues(t, maxSnapshotsSent, arriving.Load())
		held.open()
		c.awaitTotal(rootTotal, joiners...)
	})
}

// offer is the first frame of a snapshot for the replica that a stranger speaks to.
func offer(change func(*proto.Message, *proto.Snapshot)) []byte {
	m := toReplica(proto.Message{Kind: proto.MsgSnapshot, Term: 4})
	s := proto.Snapshot{Index: 26, Term: 4, DataIndex: 26, Members: Members{
		Index: 3, Voting: map[uint64]Target{2: NodeTarget(2)}, NonVoting: map[uint64]Target{1: NodeTarget(1)},
	}}
	change(&m, &s)
	return framed(s.AppendTo(m.AppendTo(nil)))
}

func piecesOf(data []byte) []byte {
	return append(framed(append([]byte{pieceData}, data...)), framed([]byte{pieceEnd})...)
}

func TestForgedSnapshotIsRefusedBeforeItsData(t *testing.T) {
	withStranger(t, func(t *testing.T, s *stranger) {
		type (
			message  = proto.Message
			snapshot = proto.Snapshot
		)
		for name, forge := range map[string]func(*message, *snapshot){
			"replica not here":      func(m *message, _ *snapshot) { m.To = 3 },
			"another kind":          func(m *message, _ *snapshot) { m.Kind = proto.MsgAppend },
			"sender without a term": func(m *message, _ *snapshot) { m.Term = 0 },
			"no term":               func(_ *message, s *snapshot) { s.Term = 0 },
			"a future term":         func(_ *message, s *snapshot) { s.Term++ },
			"data beyond the log":   func(_ *message, s *snapshot) { s.DataIndex++ },
			"members from later":    func(_ *message, s *snapshot) { s.Members.Index = s.Index + 1 },
			"no voter":              func(_ *message, s *snapshot) { s.Members.Voting = nil },
			"receiver is no member": func(_ *message, s *snapshot) { s.Members.NonVoting = nil },
			"receiver was removed":  func(_ *message, s *snapshot) { s.Members.Removed = map[uint64]bool{1: true} },
			"receiver twice":        func(_ *message, s *snapshot) { s.Members.Voting[1] = NodeTarget(1) },
			"member without target": func(_ *message, s *snapshot) { s.Members.Voting[2] = "a:1" },
		} {
			answer, _ := io.ReadAll(s.connect(s.hello(kindSnapshots), offer(forge), piecesOf(number(7))))
			require.Empty(t, answer, name)
		}
		require.Zero(t, s.replica.machine.hooks.count(atReceive))
		require.Empty(t, s.replica.failed())
	})
}

func TestOnlyAWholeSnapshotIsInstalled(t *testing.T) {
	withStranger(t, func(t *testing.T, s *stranger) {
		begin, pieces := append(s.hello(kindSnapshots), offer(func(*proto.Message, *proto.Snapshot) {})...), piecesOf(number(7))
		for at := range pieces {
			s.connect(begin, pieces[:at]).Close()
			require.Zero(t, s.open())
		}
		require.Equal(t, len(pieces), s.replica.machine.hooks.count(atReceive))
		s.connect(begin, framed([]byte{pieceEnd + 1}))
		require.Equal(t, 1, s.node.counted("bad_connections"))
		require.Zero(t, s.replica.total())
		require.Empty(t, s.node.staged())

		s.connect(begin)
		answer, _ := io.ReadAll(s.connect(begin, pieces))
		require.Empty(t, answer, "one at a time")
		require.Zero(t, s.open(), "the sender has evidently given up the first")
		answer, _ = io.ReadAll(s.connect(begin, pieces))
		require.Len(t, answer, 2, "accepted and installed")
		require.EqualValues(t, 7, s.replica.total())
	})
}

// The replica fails at every start, and nothing else does.
func TestSnapshotThatOnlyTheMachineFindsWrongStopsItsReplica(t *testing.T) {
	withStranger(t, func(t *testing.T, s *stranger) {
		s.connect(s.hello(kindSnapshots), offer(func(*proto.Message, *proto.Snapshot) {}), piecesOf([]byte("garbage")))
		require.Len(t, s.replica.failed(), 1)
		s.node.close()
		s.node.open()
		_, err := s.node.tryStart(t.Context(), s.replica.spec)
		require.ErrorIs(t, err, errNoNumber)
		require.EqualValues(t, 1, s.node.c.found(Spec{ShardID: 1}, s.node)[0].add(1))
	})
}

func TestSnapshotWaitsForRoomOnItsReceiver(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		c.padding = 4 * maxPiece
		a, b, d := c.trio(1)
		c.leaveBehind(d, a, b)
		var free atomic.Int64
		d.spec.HasRoom = func(bytes int64) bool { return bytes <= free.Load() }

		free.Store(8 * maxPiece)
		held := a.hold(atSend)
		d = d.restart()
		c.await("the offer is accepted", held.reached.Load)
		free.Store(2 * maxPiece)
		held.open()
		c.await("the leader knows the cause", func() bool {
			return strings.Contains(a.Progress().Followers[1].Obstacle, "no room for the snapshot")
		})
		require.Empty(t, d.node.staged())

		free.Store(8 * maxPiece)
		time.Sleep(noRoomRetry)
		c.awaitRecovery(a, b, d)
		require.Empty(t, a.Progress().Followers[1].Obstacle)
	})
}
