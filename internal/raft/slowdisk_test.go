package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft/proto"
)

func TestDiskIsSlowOnlyIfItIsNeverFast(t *testing.T) {
	c := &fakeClock{t: time.Now()}
	d := newDelays(c.now)
	saves := func(n int, each time.Duration) error {
		for range n {
			began := c.now()
			c.sleep(each)
			d.noteOrdinary(began)
		}
		return d.slowDisk()
	}
	require.NoError(t, saves(3, 2*time.Second), "too few")
	require.NoError(t, saves(1, time.Millisecond))
	require.NoError(t, saves(10, 400*time.Millisecond), "too brief")
	require.ErrorContains(t, saves(3, 500*time.Millisecond), "last 13 writes to the raft log took 400ms or more")
	require.NoError(t, saves(1, time.Millisecond), "mended")
	require.Error(t, saves(20, 400*time.Millisecond))
	c.sleep(delayMemory + time.Second)
	require.NoError(t, d.slowDisk(), "forgotten while idle")
	require.NoError(t, saves(1, 400*time.Millisecond))
}

func TestOnlySmallSavesWithEntriesTellOfTheDisk(t *testing.T) {
	of := func(bytes int) []proto.Update {
		return []proto.Update{{}, {EntriesToSave: []proto.Entry{{Cmd: make([]byte, bytes)}}}}
	}
	require.False(t, isOrdinary([]proto.Update{{}}))
	require.True(t, isOrdinary(of(0)))
	require.False(t, isOrdinary(of(ordinarySaveBytes+1)))
}
