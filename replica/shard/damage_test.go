package shard

import (
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/engine/mem"
)

// rotting opens engines that cannot read once on is set.
type rotting struct{ on *atomic.Bool }

type rotten struct {
	engine.Engine
	on *atomic.Bool
}

func (r rotting) Open(dir string, o engine.Options) (engine.Engine, error) {
	e, err := mem.Opener{}.Open(dir, o)
	return rotten{e, r.on}, err
}

func (r rotten) Get(key, dst []byte) ([]byte, bool, error) {
	if r.on.Load() {
		return nil, false, fmt.Errorf("get: %w: checksum", engine.ErrCorruption)
	}
	return r.Engine.Get(key, dst)
}

func noteWhatGetSays(t *testing.T, p *Shard) {
	h, err := p.Acquire()
	require.NoError(t, err)
	defer h.Release()
	_, _, err = h.Get([]byte("k"), nil)
	p.NoteDamage(err)
}

// Whoever finds its data damaged leads no more, and says so to the metas.
func TestDamagedLeaderYields(t *testing.T) {
	virtual(t, func(t *testing.T) {
		var rot atomic.Bool
		c := newCluster(t, rotting{&rot}, 3)
		c.openAll(0)
		c.put(0, "k", "v")
		_, p := c.leader(0)
		noteWhatGetSays(t, p)
		require.NoError(t, p.Damage())
		require.Equal(t, arion.ReplicaState_SERVING, p.Report().State)

		rot.Store(true)
		noteWhatGetSays(t, p)
		rot.Store(false)
		require.ErrorIs(t, p.Damage(), engine.ErrCorruption)
		eventually(t, "report of a replica that failed", func() bool {
			r := p.Report()
			return r.State == arion.ReplicaState_FAILED && r.Error != ""
		})
		_, next := c.leader(0)
		require.NotSame(t, p, next)
		require.Equal(t, arion.ReplicaState_SERVING, next.Report().State)
		require.True(t, p.Yields())
		require.False(t, next.Yields())

		// Two damaged ones do not pass leadership back and forth.
		time.Sleep(damageRetry)
		require.Error(t, next.TransferLeader(t.Context(), p.ReplicaID()))
		next.NoteDamage(engine.ErrCorruption)
		eventually(t, "the sound replica to lead", func() bool {
			_, q := c.leader(0)
			return q != p && q != next
		})

		// If all are damaged, the leader stays and serves what it can read.
		_, last := c.leader(0)
		last.NoteDamage(engine.ErrCorruption)
		time.Sleep(10 * damageRetry)
		require.True(t, last.leadership.get().mine)
		require.False(t, last.Yields())
		c.put(0, "k", "w")
	})
}

// The last replica serves what it can read.
func TestDamagedLastReplicaServes(t *testing.T) {
	virtual(t, func(t *testing.T) {
		var rot atomic.Bool
		c := newCluster(t, rotting{&rot}, 1)
		c.openAll(0)
		c.put(0, "k", "v")
		_, p := c.leader(0)
		rot.Store(true)
		noteWhatGetSays(t, p)
		rot.Store(false)
		eventually(t, "an answer to who else there is", func() bool { return !p.Yields() })
		c.put(0, "k", "w")
		v, err := get(p, "k")
		require.NoError(t, err)
		require.Equal(t, "w", v)
		r := p.Report()
		require.Equal(t, arion.ReplicaState_SERVING, r.State)
		require.Contains(t, r.Error, "corruption")
	})
}

// An entry that damaged data keeps from being applied stops the replica, which then
// stays shut, and nothing else.
func TestDamageWhileApplyingKeepsShut(t *testing.T) {
	virtual(t, func(t *testing.T) {
		var rot atomic.Bool
		c := newCluster(t, rotting{&rot}, 1)
		c.openAll(0)
		c.openAll(1)
		c.put(0, "k", "v")
		c.put(1, "k", "v")
		n, p := c.leader(0)
		rot.Store(true)
		_, err := do(p, incrOf("k"))
		require.Error(t, err)
		rot.Store(false)
		require.ErrorIs(t, p.Failure(), engine.ErrCorruption)
		require.Equal(t, arion.ReplicaState_FAILED, p.Report().State)
		c.put(1, "k", "w")
		rot.Store(false)
		require.NoError(t, p.Close())
		_, err = n.tryOpen(0, false)
		require.ErrorIs(t, err, engine.ErrCorruption)
		require.ErrorContains(t, err, damagedFile)

		// Whoever knows better may open it.
		marks, err := filepath.Glob(filepath.Join(n.dir, "shards", "*", damagedFile))
		require.NoError(t, err)
		require.Len(t, marks, 1)
		require.NoError(t, os.Remove(marks[0]))
		n.open(0)
	})
}

// No walk over the engine takes an error for the end of the data, or keeps its view.
func TestEveryWalkReportsFailureAndDamage(t *testing.T) {
	start := feed.Position{History: 1}
	for name, walk := range map[string]func(*solo) (any, error){
		"changes":  func(s *solo) (any, error) { return s.ChangesAfter(start, 1<<20) },
		"copy":     func(s *solo) (any, error) { return s.CopyFrom(start, nil, 1<<20) },
		"part":     func(s *solo) (any, error) { return s.CopyPart(nil, 1<<20) },
		"checksum": func(s *solo) (any, error) { return s.Checksum(t.Context()) },
	} {
		s := newSolo(t)
		s.KeepChanges(true)
		s.write(putOf("k", "v"))
		for _, fault := range []faulty.Fault{
			{Op: faulty.NewIter, Err: errInjected}, {Op: faulty.Next, Skip: 1, Err: errInjected}, {Op: faulty.Next, Err: engine.ErrCorruption},
		} {
			require.NoError(t, s.Damage(), name)
			undo := s.faults.Add(fault)
			_, err := walk(s)
			undo()
			require.ErrorIs(t, err, fault.Err, name)
			require.Zero(t, s.live().Stats().OpenIters, name)
			require.EqualValues(t, 1, s.live().refs.Load(), name)
		}
		require.ErrorIs(t, s.Damage(), engine.ErrCorruption, name)
		s.kill()
		_, err := walk(s)
		require.Error(t, err, name)
	}
}

func TestFailedReadIsDamageWhileItPersists(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := newCluster(t, mem.Opener{}, 3)
		c.openAll(0)
		c.put(0, "k", "v")
		_, p := c.leader(0)
		var bad atomic.Bool
		failed := fmt.Errorf("get: %w", &engine.ReadError{Err: syscall.EIO, Persists: bad.Load})

		bad.Store(true)
		p.NoteDamage(failed)
		time.Sleep(2 * firstRecheck)
		bad.Store(false)
		time.Sleep(lastRecheck)
		require.NoError(t, p.Damage())
		require.True(t, p.leadership.get().mine)

		bad.Store(true)
		p.NoteDamage(failed)
		time.Sleep(time.Minute)
		require.ErrorIs(t, p.Damage(), syscall.EIO)
		require.Equal(t, arion.ReplicaState_FAILED, p.Report().State)
		c.put(0, "k", "w")

		bad.Store(false)
		time.Sleep(2 * lastRecheck)
		require.Equal(t, arion.ReplicaState_SERVING, p.Report().State)
		eventually(t, "the replica to lead again", func() bool {
			_, q := c.leader(0)
			return q == p || q.TransferLeader(t.Context(), p.ReplicaID()) == nil
		})
	})
}
