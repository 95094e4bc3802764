package wal

import (
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/test/seed"
)

// failWhen makes the disk fail the writes and syncs for which fails returns true.
func (d *hookedDisk) failWhen(err error, fails func(op string) bool) {
	d.before = func(op string) error {
		if (op == "write" || op == "sync") && fails(op) {
			return err
		}
		return nil
	}
}

func TestEachWriteAndSyncIsRepeatedAfterALackOfSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for n, seen := 1, 1; seen >= n; n++ {
			d, c := &hookedDisk{memDisk: newMemDisk()}, new(chronicle)
			seen = 0
			d.failWhen(syscall.ENOSPC, func(string) bool {
				if c.acknowledged[1] > 0 && c.acknowledged[2] < chronicleEntries { // neither opening nor closing
					seen++
				}
				return seen == n && c.acknowledged[2] < chronicleEntries
			})
			when := fmt.Sprint("operation ", n)
			require.NoError(t, c.run(d), when)
			c.verify(t, syncedPart(d.kept), when)
		}
	})
}

func TestConcurrentSavesSurviveExceededQuotas(t *testing.T) {
	const shards, entries = 4, 60
	for _, interval := range []time.Duration{0, 10 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			d, random := &hookedDisk{memDisk: newMemDisk()}, seed.Rand(t)
			var (
				mu     sync.Mutex
				active atomic.Bool
				savers sync.WaitGroup
			)
			d.failWhen(syscall.EDQUOT, func(string) bool {
				mu.Lock()
				defer mu.Unlock()
				return active.Load() && random.IntN(4) == 0
			})
			s, err := Open(Options{Dir: "test", disk: d, maxSegment: tinySegment, SyncInterval: interval})
			require.NoError(t, err)
			active.Store(true)
			for shard := range uint64(shards) {
				savers.Go(func() {
					for index := range uint64(entries) {
						assert.NoError(t, s.SaveRaftState([]proto.Update{putOf(shard+1, index+1, 1, 500)}))
						time.Sleep(3 * time.Millisecond)
					}
				})
			}
			savers.Wait()
			require.NoError(t, s.Sync())
			active.Store(false)
			time.Sleep(3 * tick)
			require.NoError(t, s.Close())
			after := afterPowerFailure(t, d.memDisk)
			for shard := range uint64(shards) {
				entriesOf(t, after, shard+1, 1, entries)
			}
		})
	}
}

func TestEntriesAreReadableWhileAChangeOfSegmentWaitsForSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &hookedDisk{memDisk: newMemDisk()}
		s, err := openTiny(d)
		require.NoError(t, err)
		s.want = 1
		require.NoError(t, s.prepare())
		save(t, s, putOf(1, 1, 1, 10))
		d.failWhen(syscall.ENOSPC, func(op string) bool { return op == "write" })
		saved := make(chan error)
		go func() { saved <- s.SaveRaftState([]proto.Update{putOf(2, 1, 1, 5000)}) }()
		time.Sleep(time.Minute)
		entries, err := s.Entries(1, 2, 1, 2, 1)
		require.NoError(t, err)
		require.Len(t, entries, 1)

		require.ErrorIs(t, s.Close(), syscall.ENOSPC)
		require.ErrorIs(t, <-saved, syscall.ENOSPC)
		entriesOf(t, afterPowerFailure(t, d.memDisk), 1, 1, 1)
	})
}

// A failed sync ends the process. The next one finds the record in the page cache, and appends to it.
func TestRecordOfAFailedSyncIsWrittenAgainAtRecovery(t *testing.T) {
	d := &hookedDisk{memDisk: newMemDisk()}
	s, err := openTiny(d)
	require.NoError(t, err)
	d.failWhen(errDisk, func(op string) bool { return op == "sync" })
	require.ErrorIs(t, s.SaveRaftState([]proto.Update{putOf(1, 1, 1, 1500)}), errDisk)
	save(t, openUnkept(t, d.memDisk), putOf(1, 2, 1, 10))
	entriesOf(t, afterPowerFailure(t, d.memDisk), 1, 1, 2)
}
