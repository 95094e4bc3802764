package shard

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/engine/rocks"
	"github.com/arionkv/arion/test/skip"
)

const half = key.SlotCount / 2

var firstSplit = command.Split{At: half, Attempt: 1}

// childOf makes the cluster open shard 1 as the child of shard 0.
func (c *cluster) childOf(s command.Split) {
	c.tune = func(o *Options) {
		if o.Assignment.Shard == 1 {
			o.Assignment.FirstSlot = int32(s.At)
			o.Assignment.Base = &arion.SplitBase{Attempt: s.Attempt, ParentReplicaID: o.Assignment.ReplicaID}
			o.ParentDir = DirOf(filepath.Dir(o.Dir), table, 0, o.Assignment.ReplicaID, groupOf(0))
		}
	}
}

// split splits shard 0 through whoever leads.
func (c *cluster) split(s command.Split) {
	c.t.Helper()
	eventually(c.t, "split", func() bool {
		_, p := c.leader(0)
		done := make(chan error, 1)
		p.Split(s, func(err error) { done <- err })
		return <-done == nil
	})
}

func (c *cluster) basesReady(want int) {
	c.t.Helper()
	eventually(c.t, fmt.Sprint("bases on replicas: ", want), func() bool {
		ready := 0
		for _, n := range c.nodes {
			if p := n.shard(0); p != nil && p.Report().BaseReady {
				ready++
			}
		}
		return ready == want
	})
}

func owner(name string) int32 { return key.PartitionIndex(key.Hash([]byte(name), nil), 2) }

// nameOf gives the i-th of the names that belong to a half.
func nameOf(half int32, i int) string {
	for n := i * 16; ; n++ {
		if name := fmt.Sprintf("n%d", n); owner(name) == half {
			return name
		}
	}
}

// A half that reported the size of the whole would be split again, down to single partitions.
func TestHalvesReportTheirOwnSizeBeforeAnyCompaction(t *testing.T) {
	opener, err := rocks.NewOpener(rocks.DefaultConfig())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, opener.Close()) })
	c := newCluster(t, opener, 3)
	c.openAll(0)
	value := make([]byte, 64<<10)
	for i := range 12 {
		_, _ = rand.Read(value)
		c.put(0, nameOf(int32(i/8), i), string(value))
	}
	c.childOf(firstSplit)
	c.split(firstSplit)
	c.basesReady(3)
	c.openAll(1)
	for shard, records := range []int{8, 4} {
		_, p := c.leader(int32(shard))
		require.InEpsilon(t, records*len(value), p.Report().SizeBytes, 0.25)
	}
}

func TestSplit(t *testing.T) { onEngines(t, testSplit) }

// testSplit counts up records of both halves while the shard splits: every
// increment that was acknowledged counts once, whichever half it went to.
func testSplit(t *testing.T, opener engine.Opener) {
	c := newCluster(t, opener, 3)
	c.openAll(0)
	names := make([]string, 64)
	counts := make([]atomic.Int64, len(names))
	for i := range names {
		names[i] = nameOf(int32(i%2), i)
		c.put(0, "fixed"+names[i], "v")
	}
	unknown := make([]int64, len(names)) // increments without an outcome, since the last acknowledged one
	increment := func(index int32, n int) error {
		return c.atLeader(index, func(p *Shard) error {
			res, err := do(p, incrOf(names[n]))
			if errors.Is(err, kv.ErrTimeout) {
				unknown[n]++
			} else if err == nil {
				extra := res.Sum - counts[n].Swap(res.Sum) - 1
				require.True(t, 0 <= extra && extra <= unknown[n], "%s is off by %d after %d unknown outcomes", names[n], extra, unknown[n])
				unknown[n] = 0
			}
			return err
		})
	}
	var at atomic.Int32 // where records of the other half are
	stop := make(chan struct{})
	var wg sync.WaitGroup
	for w := range 4 {
		wg.Add(1)
		go func() {
			defer wg.Done()
			for i := w; !isClosed(stop); i += 4 {
				n := i % len(names)
				index := int32(0)
				if owner(names[n]) == 1 {
					index = at.Load()
				}
				if err := increment(index, n); err != nil {
					require.ErrorIs(t, err, kv.ErrForeign)
				}
			}
		}()
	}
	eventually(t, "load", func() bool { return counts[63].Load() > 2 })
	c.childOf(firstSplit)
	c.split(firstSplit)
	c.basesReady(3)
	c.openAll(1)
	_, child := c.leader(1)
	require.Equal(t, key.Slots{From: half, To: key.SlotCount}, child.Slots())
	at.Store(1)
	before := counts[63].Load()
	eventually(t, "load on the child", func() bool { return counts[63].Load() > before+2 && counts[0].Load() > before })
	close(stop)
	wg.Wait()
	for n, name := range names {
		if unknown[n] > 0 {
			require.NoError(t, increment(owner(name), n))
		}
	}
	for _, n := range c.nodes {
		require.NoDirExists(t, filepath.Join(n.shard(0).machine.dataDir.dir, baseName(firstSplit)))
	}

	// A replica that joins the child gets what is not in the log, too.
	fourth := c.addNode(3)
	eventually(t, "a member more", func() bool {
		_, p := c.leader(1)
		return p.ChangeMember(context.Background(), arion.MemberOp_ADD_NONVOTING, 4, fourth.id(), 0) == nil
	})
	joined, err := fourth.tryOpen(1, true)
	require.NoError(t, err)
	eventually(t, "the new replica to catch up", func() bool {
		_, child = c.leader(1)
		return joined.AppliedIndex() == child.AppliedIndex()
	})
	for i, name := range names {
		v, err := c.get(owner(name), name)
		require.NoError(t, err)
		require.Equal(t, fmt.Sprint(counts[i].Load()), v, name)
		v, err = c.get(owner(name), "fixed"+name)
		if owner("fixed"+name) == owner(name) {
			require.NoError(t, err)
			require.Equal(t, "v", v)
		}
		if owner(name) == 1 {
			v, err = peek(joined, name)
			require.NoError(t, err)
			require.Equal(t, fmt.Sprint(counts[i].Load()), v, name)
		}
	}
	sum, err := child.Checksum(context.Background())
	require.NoError(t, err)
	other, err := joined.Checksum(context.Background())
	require.NoError(t, err)
	require.Equal(t, sum.Sum, other.Sum)
	require.Equal(t, child.Slots(), joined.Slots())
}

// TestAdoptedReplicaTakesASnapshot: a replica that began with a base can fall
// behind and be sent another engine, at once and after a restart.
func TestAdoptedReplicaTakesASnapshot(t *testing.T) {
	virtual(t, func(t *testing.T) {
		inMemory(t)
		c := newCluster(t, mem.Opener{}, 3)
		c.openAll(0)
		c.put(0, nameOf(1, 1), "v")
		c.childOf(firstSplit)
		c.split(firstSplit)
		c.basesReady(3)
		asChild := c.tune
		c.tune = func(o *Options) { asChild(o); o.SnapshotEntries = 20 }
		c.openAll(1)
		for round := range 2 {
			leader, _ := c.leader(1)
			behind := c.nodes[(leader.number+1)%3]
			c.isolate(behind, true)
			want := fmt.Sprint("round", round)
			for range 100 {
				c.put(1, nameOf(1, 2), want)
			}
			c.isolate(behind, false)
			p := behind.shard(1)
			eventually(t, "snapshot", func() bool { v, _ := peek(p, nameOf(1, 2)); return v == want })
			v, err := peek(p, nameOf(1, 1))
			require.NoError(t, err)
			require.Equal(t, "v", v)
		}
	})
}

// TestJoinerIsNotGivenTheLog: the log of a child from its start is not its data,
// and a joining replica must not take it for that, even while all of it is there.
func TestJoinerIsNotGivenTheLog(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := newCluster(t, mem.Opener{}, 3)
		c.openAll(0)
		based := nameOf(1, 1)
		c.put(0, based, "base")
		c.childOf(firstSplit)
		c.split(firstSplit)
		c.basesReady(3)
		c.openAll(1)
		c.put(1, nameOf(1, 2), "log")
		_, p := c.leader(1)
		require.LessOrEqual(t, p.group.FirstIndex(), p.AppliedIndex(), "the only command is in the log")
		fourth := c.addNode(3)
		require.NoError(t, p.ChangeMember(context.Background(), arion.MemberOp_ADD_NONVOTING, 4, fourth.id(), 0))
		joined, err := fourth.tryOpen(1, true)
		require.NoError(t, err)
		eventually(t, "the first data", func() bool { return joined.AppliedIndex() > 0 })
		v, err := peek(joined, based)
		require.NoError(t, err)
		require.Equal(t, "base", v)
		eventually(t, "log", func() bool { v, _ := peek(joined, nameOf(1, 2)); return v == "log" })
	})
}

// A child to which nothing was ever written has data all the same.
func TestJoinerOfAnUntouchedChildGetsItsBase(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := newCluster(t, mem.Opener{}, 3)
		c.openAll(0)
		based := nameOf(1, 1)
		c.put(0, based, "base")
		c.childOf(firstSplit)
		c.split(firstSplit)
		c.basesReady(3)
		c.openAll(1)
		_, p := c.leader(1)
		fourth := c.addNode(3)
		require.NoError(t, p.ChangeMember(t.Context(), arion.MemberOp_ADD_NONVOTING, 4, fourth.id(), 0))
		joined, err := fourth.tryOpen(1, true)
		require.NoError(t, err)
		eventually(t, "snapshot", func() bool { v, _ := peek(joined, based); return v == "base" })
		eventually(t, "the same index", func() bool { return joined.AppliedIndex() > 0 && joined.AppliedIndex() == p.AppliedIndex() })
	})
}

// TestAdoptionGoesOn: a crash at any point of the adoption of a base is followed
// by its completion, or by a refusal if the base is gone.
func TestAdoptionGoesOn(t *testing.T) {
	skip.IfShort(t)
	for _, crash := range []string{"nowhere", "after the move", "after the reset", "base gone", "base gone after the start"} {
		t.Run(crash, func(t *testing.T) {
			virtual(t, func(t *testing.T) {
				c := newCluster(t, mem.Opener{}, 3)
				c.openAll(0)
				name := nameOf(1, 1)
				c.put(0, name, "v")
				c.childOf(firstSplit)
				c.split(firstSplit)
				c.basesReady(3)
				n := c.nodes[0]
				parent := n.shard(0).machine.dataDir.dir
				dir := DirOf(filepath.Dir(parent), table, 1, 1, groupOf(1))
				from, to := filepath.Join(parent, baseName(firstSplit)), filepath.Join(dir, adoptedDir)
				move := func() {
					_, err := openDataDir(dir, identity{TableID: table, Shard: 1, Group: groupOf(1), ReplicaID: 1, Rooted: true, Slots: key.Slots{From: half, To: key.SlotCount}})
					require.NoError(t, err)
					require.NoError(t, os.Rename(from, to))
				}
				switch crash {
				case "after the move":
					move()
				case "after the reset":
					move()
					e, err := mem.Opener{}.Open(to, engine.Options{MustExist: true})
					require.NoError(t, err)
					st, err := apply.Load(e, key.AllSlots)
					require.NoError(t, err)
					var b engine.Batch
					st.Child(key.Slots{From: half, To: key.SlotCount}).AppendTo(&b)
					require.NoError(t, e.Apply(&b))
					require.NoError(t, e.Close())
				case "base gone":
					require.NoError(t, os.RemoveAll(from))
					_, err := n.tryOpen(1, false)
					require.ErrorIs(t, err, ErrBaseLost)
					require.ErrorIs(t, err, ErrDataLost)
					return
				}
				c.openAll(1)
				c.put(1, nameOf(1, 2), "w")
				v, err := peek(n.shard(1), name)
				require.NoError(t, err)
				require.Equal(t, "v", v)
				if crash == "base gone after the start" {
					n.stop()
					require.NoError(t, os.RemoveAll(dir))
					require.NoError(t, os.MkdirAll(from, 0o755)) // made again by a replay
					n.start()
					_, err := n.tryOpen(1, false)
					require.ErrorIs(t, err, ErrDataLost)
				}
			})
		})
	}
}

// TestSplitIsReplayed: a replica that forgets that it has applied the entry makes
// the same base again.
func TestSplitIsReplayed(t *testing.T) {
	virtual(t, func(t *testing.T) {
		var crash atomic.Bool
		c := newCluster(t, crashing{&crash}, 3)
		c.openAll(0)
		before, after := nameOf(1, 1), nameOf(0, 2)
		c.put(0, before, "v")
		c.split(firstSplit)
		c.put(0, after, "w")
		c.basesReady(3)
		n := c.nodes[0]
		base := filepath.Join(n.shard(0).machine.dataDir.dir, baseName(firstSplit))
		crash.Store(true)
		n.kill()
		crash.Store(false)
		require.NoError(t, os.RemoveAll(base)) // as if the child had taken it
		n.start()
		p := n.open(0)
		eventually(t, "replay", func() bool { v, _ := peek(p, after); return v == "w" })
		require.Equal(t, key.Slots{To: half}, p.Slots())
		require.True(t, p.Report().BaseReady)
		e, err := mem.Opener{}.Open(base, engine.Options{MustExist: true})
		require.NoError(t, err)
		defer func() { _ = e.Close() }()
		_, found, err := e.Get(key.AppendStored(nil, []byte(before), nil), nil)
		require.NoError(t, err)
		require.True(t, found)
		_, found, err = e.Get(key.AppendStored(nil, []byte(after), nil), nil)
		require.NoError(t, err)
		require.False(t, found, "the base ends below the split entry")
		later := filepath.Join(filepath.Dir(base), baseName(command.Split{At: half / 2, Attempt: 1}))
		require.NoError(t, os.MkdirAll(later+tmpSuffix, 0o755))
		require.NoError(t, os.MkdirAll(later, 0o755))
		require.NoError(t, p.DropBases(half))
		require.NoDirExists(t, base)
		require.DirExists(t, later, "the next split is under way already")
		require.DirExists(t, later+tmpSuffix)
	})
}

// TestSplitSkippedBySnapshot: such a replica knows what it owns and has no base,
// until a later attempt gives it one.
func TestSplitSkippedBySnapshot(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := newCluster(t, mem.Opener{}, 3)
		c.tune = func(o *Options) { o.SnapshotEntries = 20 }
		c.openAll(0)
		c.put(0, nameOf(0, 0), "1")
		leader, _ := c.leader(0)
		behind := c.nodes[(leader.number+1)%3]
		behind.stop()
		c.split(firstSplit)
		lp := leader.shard(0)
		split := lp.AppliedIndex()
		for range 60 {
			c.put(0, nameOf(0, 0), "2")
		}
		eventually(t, "a log without the split", func() bool { return lp.group.FirstIndex() > split })
		behind.start()
		p := behind.open(0)
		eventually(t, "snapshot", func() bool { return p.Slots().To == half })
		require.False(t, p.Report().BaseReady)
		c.basesReady(2)
		again := firstSplit
		again.Attempt = 2
		c.split(again)
		for _, n := range c.nodes {
			eventually(t, "the base of the second attempt", func() bool {
				r := n.shard(0).Report()
				return r.SplitAttempt == 2 && r.BaseReady
			})
			require.NoDirExists(t, filepath.Join(n.shard(0).machine.dataDir.dir, baseName(firstSplit)))
		}
	})
}

func TestSplitGoesAlone(t *testing.T) {
	q := newQueue(100, time.Hour)
	q.open()
	for _, k := range []command.Kind{command.KindWrites, command.KindWrites, command.KindSplit, command.KindSplit, command.KindWrites} {
		require.NoError(t, q.put(write{kind: k}))
	}
	var sizes []int
	for q.size() > 0 {
		sizes = append(sizes, len(takeInTime(t, q, 100, 1000)))
	}
	require.Equal(t, []int{2, 1, 1, 1}, sizes)
}

func TestBaseHoldsExactlyWhatPrecedesTheSplitEntry(t *testing.T) {
	s, moved := newSolo(t), nameOf(1, 1)
	s.update(s.entryOf(incrOf(moved)), s.entry(command.KindSplit, firstSplit.AppendTo(nil)), s.entryOf(incrOf(moved)))
	child := closedSolo(t, identity{Group: 2, Slots: key.Slots{From: half, To: key.SlotCount}, Rooted: true})
	require.ErrorIs(t, child.machine.adopt(s.dir, command.Split{At: half, Attempt: 2}), ErrBaseLost)
	require.NoError(t, child.machine.adopt(s.dir, firstSplit))
	child.restart()
	require.Equal(t, "1", child.value(moved))
	require.Equal(t, s.Destination().History, child.Destination().History, "consumers of the feed go on")
}

// The entry is committed, so the other replicas give the slots up too.
func TestSlotsAreGivenUpEvenWithoutABase(t *testing.T) {
	s := newSolo(t)
	attempt := func(n int32) []string {
		s.update(s.entry(command.KindSplit, command.Split{At: half, Attempt: n}.AppendTo(nil)))
		require.NoError(t, s.halted)
		require.Equal(t, key.Slots{To: half}, s.Slots())
		bases := s.files(basePrefix + "*")
		require.Equal(t, len(bases) > 0, s.machine.owned.Load().base)
		return bases
	}
	s.faults.Add(faulty.Fault{Op: faulty.Checkpoint, Times: 1, AfterCall: true, Err: engine.ErrNoSpace})
	require.Empty(t, attempt(1))
	require.Equal(t, []string{"base-8000-2"}, attempt(2))
	require.Equal(t, []string{"base-8000-3"}, attempt(3))
	require.NoError(t, s.DropBases(half+1))
	require.Equal(t, []string{"base-8000-3"}, attempt(2), "neither an earlier split nor an earlier attempt removes it")
}

func TestRequestsWaitForAChildOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		parent, child := newSolo(t), closedSolo(t, identity{})
		parent.update(parent.entry(command.KindSplit, firstSplit.AppendTo(nil)))
		require.False(t, parent.HandsOver(half), "a follower")
		require.False(t, child.TakesOver(), "made in an earlier life")
		parent.follows(1, 2)
		child.born = time.Now()
		time.Sleep(HandoverTime - 1)
		require.True(t, parent.HandsOver(half) && child.TakesOver())
		require.False(t, parent.HandsOver(half-1))
		time.Sleep(1)
		require.False(t, parent.HandsOver(half) || child.TakesOver())

		child.born = time.Now()
		child.follows(2, firstTerm)
		require.False(t, child.TakesOver(), "another replica leads")
		child.follows(1, firstTerm+1)
		require.False(t, child.TakesOver(), "another replica has led")
	})
}

// Between two attempts the parent builds its indexes over the slots that it has kept.
func TestChildOfARepeatedSplitBuildsItsIndexesAgain(t *testing.T) {
	def := bins.Index{Bin: "n", Type: bins.ParticleInteger}
	for _, attempt := range []int32{1, 2} {
		s, split := newSolo(t), command.Split{At: half, Attempt: attempt}
		if attempt > 1 {
			s.update(s.entry(command.KindSplit, firstSplit.AppendTo(nil)))
		}
		s.write(&kv.Index{Slots: s.Slots(), Do: kv.IndexAdd, Def: def}, &kv.Index{Slots: s.Slots(), Do: kv.IndexBuild, Def: def})
		s.update(s.entry(command.KindSplit, split.AppendTo(nil)))
		require.True(t, s.Indexes().Find(def.ID()).Ready)

		child := closedSolo(t, identity{Group: 2, Slots: key.Slots{From: half, To: key.SlotCount}, Rooted: true})
		require.NoError(t, child.machine.adopt(s.dir, split))
		for range 2 {
			require.Equal(t, attempt == 1, child.Indexes().Find(def.ID()) != nil, "attempt %d", attempt)
			child.restart()
		}
	}
}

// The replicas of a child begin apart, and must agree on its versions however often each has tried.
func TestAdoptionMayFailAtEachEngineCall(t *testing.T) {
	moved, upper := nameOf(1, 1), key.Slots{From: half, To: key.SlotCount}
	failEachEngineCall(t, func() (*solo, func() error) {
		parent, s := newSolo(t), closedSolo(t, identity{Group: 2, Slots: upper, Rooted: true})
		parent.write(incrOf(moved), incrOf(moved))
		parent.update(parent.entry(command.KindSplit, firstSplit.AppendTo(nil)))
		return s, func() error { return s.machine.adopt(parent.dir, firstSplit) }
	}, func(s *solo) {
		require.Equal(t, "2", s.value(moved))
		require.Equal(t, upper, s.Slots())
		require.Equal(t, kept{history: 1, base: 2, cut: 2}, *s.machine.kept.Load())
	})
}

func TestEachSplitCostsOneCompaction(t *testing.T) {
	s := newSolo(t)
	require.True(t, s.PurgePending(half))
	require.NoError(t, s.Purged(half))
	s.restart()
	require.False(t, s.PurgePending(half))
	require.True(t, s.PurgePending(half/2))
}

// Writes wait while the checkpoint of a split flushes, so most of that is done ahead.
func TestPreparingASplitOnlyFlushes(t *testing.T) {
	s := newSolo(t)
	s.write(putOf("k", "v"))
	require.NoError(t, s.PrepareSplit())

	s.restart()
	require.Equal(t, "v", s.value("k"))
	require.Empty(t, s.files(basePrefix+"*"))
}

// The assignment repeats an order until the metas have seen it done, also to a restarted replica.
func TestEachAttemptAtASplitIsWantedOnce(t *testing.T) {
	s, second := newSolo(t), firstSplit
	second.Attempt++
	for _, split := range []command.Split{firstSplit, second} {
		require.True(t, s.Wants(split))
		s.update(s.entry(command.KindSplit, split.AppendTo(nil)))
		require.False(t, s.Wants(split))

		require.NoError(t, s.machine.Sync())
		s.restart()
		require.False(t, s.Wants(split))
		require.False(t, s.Wants(firstSplit))
	}
}

// The meta servers promote a new member once it has applied as much as the leader. An empty one has applied nothing.
func TestChildWithoutWritesIsAheadOfAnEmptyReplica(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := newCluster(t, mem.Opener{}, 3)
		c.openAll(0)
		c.put(0, nameOf(1, 1), "base")
		c.childOf(firstSplit)
		c.split(firstSplit)
		c.basesReady(3)
		c.openAll(1)
		_, child := c.leader(1)
		eventually(t, "an entry to be applied", func() bool { return child.AppliedIndex() > 0 })
	})
}
