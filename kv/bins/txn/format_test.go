package txn

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLayoutsOfLockAndMonitor(t *testing.T) {
	const id, digest = "\x00\x00\x00\x00\x00\x00\x00\x03", "hash of twenty bytes"
	const lock, monitor = "\x01\x00\x00\x00\x02" + id + "\x00\x00\x00\x04row", "\x01\x00\x00\x00\x02\x02" + id + digest
	l, err := DecodeLock([]byte(lock))
	require.NoError(t, err)
	require.Equal(t, Lock{Deadline: 2, ID: 3, Expire: 4, Row: []byte("row")}, l)
	m, err := DecodeMonitor([]byte(monitor))
	require.NoError(t, err)
	require.Equal(t, Monitor{Deadline: 2, State: StateCommitted, ID: 3, Digests: []byte(digest)}, m)
	require.Equal(t, []State{1, 2, 3, 4}, []State{StateOpen, StateCommitted, StateRetired, StateAborted})

	for _, damaged := range []string{lock[:LockHeadLen-1], "\x02" + lock[1:]} {
		_, err := DecodeLock([]byte(damaged))
		require.ErrorIs(t, err, ErrMalformed)
	}
	for _, damaged := range []string{monitor[:monitorHeadLen-1], monitor + "x", "\x02" + monitor[1:], monitor[:5] + "\x00" + id, monitor[:5] + "\x05" + id} {
		_, err := DecodeMonitor([]byte(damaged))
		require.ErrorIs(t, err, ErrMalformed, "%q", damaged)
	}
}

// A delete leaves a lock without a row, and a finished monitor has no digests.
func TestShortestLocksAndMonitors(t *testing.T) {
	l, err := DecodeLock((&Lock{ID: 1}).AppendTo(nil))
	require.NoError(t, err)
	require.False(t, l.Live(0))
	for state, finished := range map[State]bool{StateOpen: false, StateCommitted: false, StateRetired: true, StateAborted: true} {
		m, err := DecodeMonitor(Monitor{State: state}.AppendTo(nil))
		require.NoError(t, err)
		require.Equal(t, finished, m.Finished(), state)
	}
}

func TestProvisionalVersionExpiresLikeARecord(t *testing.T) {
	for expire, live := range map[uint32]bool{0: true, 99: false, 100: false, 101: true} {
		require.Equal(t, live, (&Lock{Expire: expire, Row: []byte("row")}).Live(100), expire)
	}
}
