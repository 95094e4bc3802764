package shard

import (
	"errors"
	"math"
	"math/rand/v2"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/faulty"
)

// restoring returns a replica that is about to begin with a backup of s as it is now.
func (s *solo) restoring() *solo {
	c, err := s.Copy(s.t.Context(), s.AppliedIndex())
	require.NoError(s.t, err)
	next := closedSolo(s.t, identity{Group: 2, Slots: key.AllSlots, Rooted: true})
	require.NoError(s.t, os.Rename(c.Dir, RestoreDir(next.dir)))
	return next
}

// replay is the Replay of all that s has kept.
func (s *solo) replay(after feed.Position, to Replayer) (failed error) {
	err := s.eachChange(after.Version+1, math.MaxUint64, func(version uint64, batch []byte) bool {
		failed = to.Take(version, batch)
		return failed == nil
	})
	return errors.Join(err, failed)
}

// visible encodes the records that a client sees, with their versions and times.
func (s *solo) visible() []byte {
	all, err := s.CopyFrom(feed.Position{History: s.Destination().History}, nil, math.MaxInt)
	require.NoError(s.t, err)
	return all.Page
}

func (s *solo) writeAtRandom(r *rand.Rand, n int) {
	for range n {
		s.stampMS += r.Uint64N(3)
		sortKey := []byte{'a' + byte(r.IntN(3))}
		k := key.AppendStored(nil, []byte{byte(r.IntN(8))}, sortKey)
		switch r.IntN(12) {
		case 0:
			s.write(&kv.Wipe{Slots: key.AllSlots, WipeRule: kv.WipeRule{What: kv.WipeName, Name: sortKey}})
		case 1:
			s.write(&kv.Wipe{Slots: key.AllSlots, WipeRule: kv.WipeRule{What: kv.WipeAll, Spare: sortKey, BeforeMS: s.stampMS - 10}})
		case 2, 3:
			s.write(&kv.Remove{Key: k})
		default:
			s.write(&kv.Add{Key: k, Delta: 1, KeepExpire: true})
		}
	}
}

func TestBackupAndChangesGiveTheOriginal(t *testing.T) {
	for seed := range uint64(6) {
		s, r := newSolo(t), rand.New(rand.NewPCG(seed, 0))
		s.KeepChanges(true)
		s.writeAtRandom(r, 30)
		restored := s.restoring()
		s.writeAtRandom(r, 30)
		s.write(putOf("last", "v"))
		require.NoError(t, restored.machine.adoptRestored(&ReplaySteps{Changes: s.replay}))
		require.Equal(t, s.visible(), restored.visible(), "seed %d", seed)
		require.Zero(t, restored.AppliedIndex(), "the new group has no log yet")
		require.GreaterOrEqual(t, restored.machine.kept.Load().base, s.AppliedIndex(), "versions must not be used twice")
	}
}

// A failed attempt closes its engine in order, so the next one meets a part of the changes.
func TestRestoreMayFailAtEachEngineCall(t *testing.T) {
	for _, op := range []faulty.Op{faulty.Open, faulty.Get, faulty.NewIter, faulty.Next, faulty.Apply, faulty.Flush} {
		s := newSolo(t)
		s.KeepChanges(true)
		s.write(putOf("old", "v"))
		restored := s.restoring()
		s.write(putOf("wiped", "v"), &kv.Wipe{Slots: key.AllSlots, WipeRule: kv.WipeRule{What: kv.WipeAll}}, incrOf("n"), incrOf("n"))
		for skip := 0; !HasData(restored.dir); skip++ {
			restored.faults.Add(faulty.Fault{Op: op, Skip: skip, Times: 1, Err: errInjected})
			if err := restored.machine.adoptRestored(&ReplaySteps{Changes: s.replay}); err != nil || skip == 0 {
				require.ErrorIs(t, err, errInjected, op)
			}
			restored.kill()
			restored.begin()
		}
		restored.restart()
		require.Equal(t, s.visible(), restored.visible(), op)
	}
}

// After a split each half archives its own wipe, and both are replayed into one shard.
func TestReplayedWipeStaysWithinTheSlotsOfItsShard(t *testing.T) {
	s := newSolo(t)
	s.write(putOf(nameOf(0, 1), "lower"), putOf(nameOf(1, 1), "upper"))
	restored := s.restoring()
	var w feed.Writer
	w.Reset(s.stampMS)
	w.Wipe((&kv.WipeRule{What: kv.WipeAll}).AppendTo(nil), key.Slots{From: half, To: key.SlotCount})
	require.NoError(t, restored.machine.adoptRestored(&ReplaySteps{Changes: func(_ feed.Position, to Replayer) error { return to.Take(9, w.Bytes()) }}))
	require.Equal(t, "lower", restored.value(nameOf(0, 1)))
	require.Empty(t, restored.value(nameOf(1, 1)))
}

func TestFollowerCatchesUpBeforeItIsCopied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSolo(t)
		go func() {
			for range 2 {
				time.Sleep(behind / 3)
				s.write(incrOf("n"))
			}
		}()
		c, err := s.Copy(t.Context(), 2)
		require.NoError(t, err)
		require.Equal(t, feed.Position{History: 1, Version: 2}, c.At)
		c.Release()
		_, err = s.Copy(t.Context(), 3)
		require.ErrorIs(t, err, kv.ErrTimeout)
		require.Empty(t, s.files(pinPrefix+"*"))
	})
}

// measured notes the size of the largest batch.
type measured struct {
	engine.Engine
	largest int
}

func (e *measured) Apply(b *engine.Batch) error {
	e.largest = max(e.largest, b.Size())
	return e.Engine.Apply(b)
}

func TestReplayedWipeDeletesInBoundedBatches(t *testing.T) {
	const keyBytes = 32 << 10
	s := newSolo(t)
	for i := range 3 * replayBytes / keyBytes {
		s.write(&kv.Put{Key: key.AppendStored(nil, []byte{byte(i)}, make([]byte, keyBytes))})
	}
	e := &measured{Engine: s.live()}
	r := replayed{engine: e, slots: key.AllSlots}
	require.NoError(t, r.clear(&feed.Change{Kind: feed.Wipe, Key: (&kv.WipeRule{What: kv.WipeAll}).AppendTo(nil), Slots: key.AllSlots}))
	require.NoError(t, r.end())
	require.Zero(t, s.sum().Records)
	require.Less(t, e.largest, replayBytes+2*keyBytes)
}

// Replayed changes bypass package apply, which is what maintains the indexes.
func TestIndexesSurviveARestoreOnlyWithoutAReplay(t *testing.T) {
	s, def := newSolo(t), bins.Index{Bin: "n", Type: bins.ParticleInteger}
	s.write(&kv.Index{Slots: key.AllSlots, Do: kv.IndexAdd, Def: def}, &kv.Index{Slots: key.AllSlots, Do: kv.IndexBuild, Def: def})
	for _, replay := range []Replay{nil, {Changes: s.replay}} {
		restored := s.restoring()
		require.NoError(t, restored.machine.adoptRestored(replay))
		restored.restart()
		require.Equal(t, replay == nil, restored.Indexes().Find(def.ID()) != nil)
	}
}

func TestCopyTellsOfIndexesOfRecords(t *testing.T) {
	s := newSolo(t)
	indexed := func() bool {
		c, err := s.Copy(t.Context(), s.AppliedIndex())
		require.NoError(t, err)
		defer c.Release()
		return c.Indexed
	}
	x, err := setting.ParseRecordIndex(setting.RecordIndex{Name: "x", Paths: []string{"a"}})
	require.NoError(t, err)
	require.False(t, indexed())
	s.write(&kv.Index{Slots: key.AllSlots, Do: kv.IndexAdd, Fields: x.Fields})
	require.True(t, indexed())
	require.NoError(t, s.machine.Sync())
	s.restart()
	require.True(t, indexed())
	s.write(&kv.Index{Slots: key.AllSlots, Do: kv.IndexDrop, Fields: x.Fields})
	require.False(t, indexed())
}

func TestReplayedTruncateSparesOtherSetsAndLaterWrites(t *testing.T) {
	for set, left := range map[string]uint64{"a": 3, "": 2} {
		s := newSolo(t)
		writeBoth := func(name string) {
			for _, set := range []string{"a", "b"} {
				const writeOfANumber = "\x00\x00\x00\x0d\x02\x01\x00\x01n12345678"
				s.write(&kv.Operate{Key: []byte("\x00\x10" + set + name), Set: []byte(set), Ops: []byte(writeOfANumber)})
			}
		}
		s.KeepChanges(true)
		writeBoth("old")
		restored := s.restoring()
		s.stampMS += 10
		writeBoth("new")
		s.write(&kv.Drop{Slots: key.AllSlots, Set: []byte(set), BeforeMS: s.stampMS})
		require.NoError(t, restored.machine.adoptRestored(&ReplaySteps{Changes: s.replay}))
		require.Equal(t, left, restored.sum().Records)
		require.Equal(t, s.visible(), restored.visible())
	}
}
