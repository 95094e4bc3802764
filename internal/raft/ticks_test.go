package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Nobody asks the group for anything. With two followers, the second stays out of the election, so that no
// vote is split.
func TestSleepingGroupFailsOverInTime(t *testing.T) {
	for name, lose := range map[string]func(*member){
		"host closes":   func(m *member) { m.node.close() },
		"replica stops": (*member).stop,
		"power fails":   func(m *member) { m.node.powerOff() },
		"network cut":   func(m *member) { m.node.c.isolate(m.node) },
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 3, func(t *testing.T, c *cluster) {
				a, b, d := c.trio(1)
				a.add(1)
				c.awaitSleep()
				d.SetUnfit(true)
				lose(a)
				took := c.await("another replica leads", b.leads)
				require.GreaterOrEqual(t, took, testElection-testTick)
				require.LessOrEqual(t, took, 2*testElection+testTick)

				c.net.Heal()
				a = a.reboot()
				c.awaitSleep()
				require.True(t, b.leads())
				require.EqualValues(t, 2, b.add(1))
				c.awaitTotal(2, a, b, d)
			})
		})
	}
}

func TestIdleGroupStaysAsleepAndWritesNothing(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, b, _ := c.trio(1)
		c.awaitSleep()
		time.Sleep(5 * time.Second)
		written := b.node.wal.Stats().WrittenBytes
		for range 100 {
			time.Sleep(testTick)
			require.Equal(t, 2, a.node.Asleep()+b.node.Asleep())
		}
		require.Equal(t, written, b.node.wal.Stats().WrittenBytes)
		began := time.Now()
		a.add(1)
		require.Zero(t, time.Since(began), "waking costs no time")
	})
}

func TestHostThatWithholdsVotesStillFollows(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, b, d := c.trio(1)
		b.node.WithholdVotes(true)
		c.awaitTotal(a.add(1), b)
		a.stop()
		time.Sleep(5 * testElection)
		require.False(t, b.leads() || d.leads())
		require.Positive(t, b.node.counted("messages_withheld"))
		b.node.WithholdVotes(false)
		c.leaderAmong(b, d)
	})
}
