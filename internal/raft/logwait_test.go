package raft

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"
	"github.com/stretchr/testify/require"
)

func TestStuckLog(t *testing.T) {
	require.NoError(t, stuckLog(0))
	require.NoError(t, stuckLog(time.Second), "a new segment on a slow disk")
	require.EqualError(t, stuckLog(7*time.Second),
		"the raft log has been waiting for its disk for 7s: the disk is full or not responding")
}

func TestStuckLogIsReportedOnceAndSoIsItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, lines := test.NewNullLogger()
		h := &Host{log: logrus.NewEntry(log), delays: newDelays(time.Now), closing: make(chan struct{})}
		defer close(h.closing)
		go h.watchLog()
		for _, took := range []time.Duration{logPatience - 1, time.Minute} {
			h.delays.begin()
			time.Sleep(took)
			h.delays.end()
			time.Sleep(5 * time.Second)
			require.Equal(t, took, h.LogDelay())
		}
		all := lines.AllEntries()
		require.Len(t, all, 2)
		require.Equal(t, logrus.ErrorLevel, all[0].Level)
		require.Equal(t, "raft log accepts writes again", all[1].Message)
	})
}
