package shard

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/engine/mem"
)

// compare puts a marker into the log and waits for what the replicas make of it.
func compare(t *testing.T, c *cluster) []*arion.ReplicaReport {
	t.Helper()
	_, leader := c.leader(0)
	done := make(chan error, 1)
	leader.Compare(func(err error) { done <- err })
	require.NoError(t, <-done)
	index := leader.Report().MarkerIndex
	var reports []*arion.ReplicaReport
	eventually(t, "digests at the marker", func() bool {
		reports = nil
		for _, n := range c.nodes {
			r := n.shard(0).Report()
			if r.MarkerIndex != index || r.MarkerSum == "" {
				return false
			}
			reports = append(reports, r)
		}
		return true
	})
	return reports
}

// However many writes go on, replicas digest the same state, and one that differs by
// a bit says so.
func TestCompare(t *testing.T) {
	virtual(t, func(t *testing.T) {
		inMemory(t)
		c := newCluster(t, mem.Opener{}, 3)
		c.openAll(0)
		for i := range 20 {
			c.put(0, fmt.Sprintf("k%d", i), "v")
		}
		writing, stop := context.WithCancel(context.Background())
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			for i := 0; writing.Err() == nil; i++ {
				c.put(0, fmt.Sprintf("more%d", i), "v")
			}
		}()
		for range 5 {
			r := compare(t, c)
			require.Equal(t, r[0].MarkerSum, r[1].MarkerSum)
			require.Equal(t, r[1].MarkerSum, r[2].MarkerSum)
		}
		stop()
		<-ended

		h, err := c.nodes[1].shard(0).Acquire()
		require.NoError(t, err)
		defer h.Release()
		name := key.AppendStored(nil, []byte("k7"), nil)
		stored, _, err := h.Get(name, nil)
		require.NoError(t, err)
		stored[len(stored)-1] ^= 1
		var b engine.Batch
		b.Put(name, stored)
		require.NoError(t, h.Apply(&b))
		r := compare(t, c)
		require.Equal(t, r[0].MarkerSum, r[2].MarkerSum)
		require.NotEqual(t, r[0].MarkerSum, r[1].MarkerSum)
	})
}

func TestCompareDue(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := newCluster(t, mem.Opener{}, 3)
		c.openAll(0)
		_, p := c.leader(0)
		eventually(t, "the members are known", func() bool { return p.members.known.Load() != nil })
		heard := func() bool { return !p.someoneSilent() }
		eventually(t, "the others answer", heard)
		now := time.Now()
		require.False(t, p.CompareDue(now.Add(compareEvery)), "it is switched off")
		p.o.CompareRate = unlimited{}
		require.False(t, p.CompareDue(now))
		require.True(t, p.CompareDue(now.Add(compareSoon)), "once after the start")

		compare(t, c)
		now = time.Now()
		eventually(t, "the others answer", heard)
		require.False(t, p.CompareDue(now.Add(compareSoon)))
		require.True(t, p.CompareDue(now.Add(compareEvery)))

		p.absence = now.Add(time.Second) // somebody was away, and may have come back with anything
		eventually(t, "the others answer", heard)
		require.False(t, p.CompareDue(now.Add(compareSoon)))
		require.True(t, p.CompareDue(now.Add(compareAgain)))
	})
}

// A sum of another state than that at the marker would get a sound replica replaced.
func TestInterruptedDigestGivesNoWrongSum(t *testing.T) {
	for name, interrupt := range map[string]func(*solo) (index int64, sum string){
		"newer marker": func(s *solo) (int64, string) {
			s.update(s.entryOf(incrOf("n")), s.entry(command.KindCompare, nil))
			return 4, s.sum().Sum
		},
		"snapshot": func(s *solo) (int64, string) {
			require.NoError(s.t, s.takeSnapshotOf(s))
			return 0, ""
		},
		"failed read": func(s *solo) (int64, string) {
			s.faults.Add(faulty.Fault{Op: faulty.Next, Err: errInjected})
			return 2, ""
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSolo(t)
			s.faults.Add(faulty.Fault{Op: faulty.Next, Times: 1, Delay: time.Second})
			s.update(s.entryOf(incrOf("n")), s.entry(command.KindCompare, nil))
			synctest.Wait()
			index, sum := interrupt(s)
			s.machine.engines.wg.Wait()
			var r arion.ReplicaReport
			s.reportComparison(&r)
			require.Equal(t, index, r.MarkerIndex, name)
			require.Equal(t, sum, r.MarkerSum, name)
			require.False(t, s.Comparing(), name)
		})
	}
}

// holding is an engine whose iterators keep many replaced files.
type holding struct{ engine.Engine }

func (holding) Stats() engine.Stats { return engine.Stats{SizeBytes: 10 << 30, HeldBytes: 2 << 30} }

func TestComparisonGivesWayToCompactionsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := reporting(t)
		s.members.known.Store(&membership{})
		s.o.CompareRate = unlimited{}
		h, err := s.Acquire()
		require.NoError(t, err)
		h.Engine = holding{h.Engine}
		h.Release()
		s.faults.Add(faulty.Fault{Op: faulty.Next, Delay: time.Second})
		digest := func() string {
			s.update(s.entryOf(incrOf("n")), s.entry(command.KindCompare, nil))
			s.machine.engines.wg.Wait()
			return s.machine.compared.Load().sum
		}

		require.Empty(t, digest())
		require.False(t, s.CompareDue(time.Now()))
		time.Sleep(compareAgain)
		require.True(t, s.CompareDue(time.Now()))

		require.NotEmpty(t, digest(), "the repetition may hold more")
		require.False(t, s.CompareDue(time.Now().Add(compareAgain)))

		time.Sleep(compareEvery)
		require.Empty(t, digest(), "that of the next day gives way again")
	})
}

func TestNoComparisonHoldsFilesWithoutBound(t *testing.T) {
	stats := engine.Stats{SizeBytes: 9 << 30, HeldBytes: 2 << 30}
	require.False(t, new(comparison).holdsTooMuch(stats, true))
	stats.WriteDelayed = true
	require.True(t, new(comparison).holdsTooMuch(stats, true), "writers wait for space")
	require.True(t, new(comparison).holdsTooMuch(engine.Stats{SizeBytes: 9 << 30, HeldBytes: 4 << 30}, true))
}
