package shard

import (
	"testing"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
)

// leased makes the replica a leader with a lease of a second, whose clock stands still.
func (s *solo) leased() (begin time.Time) {
	s.follows(1, 2)
	begin, epoch := s.lease.start()
	s.lease.length, s.lease.now = time.Second, func() time.Time { return begin }
	require.True(s.t, s.lease.grant(begin, epoch, 2))
	return begin
}

func TestWhatEndsALease(t *testing.T) {
	for name, event := range map[string]func(*Shard){
		"leader lost":   func(p *Shard) { p.onLeader(0, 2) },
		"elected again": func(p *Shard) { p.onLeader(1, 3) },
		"other members": (*Shard).onMembers,
		"removed":       (*Shard).onRemoved,
		"failed":        func(p *Shard) { p.onFailed(errInjected) },
	} {
		s := closedSolo(t, identity{})
		s.leased()
		s.onLeader(1, 2)
		require.True(t, s.TryRead(), "nothing has changed")
		begin, epoch := s.lease.start()
		event(s.Shard)
		require.False(t, s.TryRead(), name)
		require.False(t, s.lease.grant(begin, epoch, 2), "%s: a ReadIndex from before proves nothing", name)
	}
}

func TestReadsRenewALeaseInItsSecondHalf(t *testing.T) {
	s := closedSolo(t, identity{})
	begin := s.leased()
	require.True(t, s.TryReadAt(begin.Add(500*time.Millisecond)))
	require.Empty(t, s.reader.wake)
	require.True(t, s.TryReadAt(begin.Add(501*time.Millisecond)))
	require.Len(t, s.reader.wake, 1)
}

func TestWaitingReadsAreBoundedAndAllAnswered(t *testing.T) {
	s := closedSolo(t, identity{})
	answers := map[error]int{}
	done := func(err error) { answers[err]++ }
	s.ReadBarrier(done)
	s.follows(1, 2)
	for range maxQueueReads + 1 {
		s.ReadBarrier(done)
	}
	s.reader.close(errRemoved)
	s.reader.close(errClosing)
	s.ReadBarrier(done)
	require.Equal(t, map[error]int{kv.ErrNotLeader: 1, errReadBusy: 1, errRemoved: maxQueueReads + 1}, answers)
}

func TestOnlyACompletedReadIndexAllowsARead(t *testing.T) {
	type result = dragonboat.RequestResult
	for want, is := range map[error]func(*result) bool{
		nil: (*result).Completed, errTryAgain: (*result).Dropped, kv.ErrTimeout: (*result).Timeout, kv.ErrNotLeader: (*result).Terminated,
	} {
		require.ErrorIs(t, readOutcome(resultThat(is)), want)
	}
}
