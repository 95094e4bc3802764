package oxia

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLargeReadsTakeTurns(t *testing.T) {
	m := newMemory(4 * reservedPages * pageBytes)
	a := m.open(func(int64) {})
	call := func(a *account) *reservation { return &reservation{account: a, weight: 1} }
	first, second, third := call(a), call(a), call(a)
	require.True(t, first.admit(pageBytes/2))
	require.True(t, second.admit(pageBytes/2))
	require.False(t, third.admit(pageBytes/2), "a connection gets half")
	require.False(t, third.admit(1), "no row overtakes a refused one")
	require.True(t, call(a).admit(100), "small reads go on")

	other := call(m.open(nil))
	require.True(t, other.admit(pageBytes/2), "so do other connections")
	other.release()

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	require.Equal(t, errNoMemory, third.await(ended))
	require.True(t, first.admit(2*pageBytes), "a call that holds memory never waits")
	first.release()
	require.NoError(t, third.await(t.Context()))
	require.True(t, third.admit(pageBytes/2))

	a.close()
	require.Equal(t, errNoMemory, second.await(t.Context()))
	second.release()
	require.Zero(t, m.answers.Used())
	require.Zero(t, m.bytes.Used())
}

func TestWaitingRequestsDoNotBlockTheirAnswers(t *testing.T) {
	a := newMemory(64 << 20).open(nil)
	a.add(64 << 20)
	require.True(t, (&reservation{account: a, weight: 1}).admit(16<<20))
}
