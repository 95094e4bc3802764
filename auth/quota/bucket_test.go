package quota

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestEarlierTimeEarnsNothing(t *testing.T) {
	var b Bucket
	now := time.Now()
	for i := range 10 {
		debt, ok := b.Take(time.Second, now.Add(-time.Duration(i%2)*time.Hour), time.Minute)
		require.True(t, ok)
		require.Equal(t, time.Duration(i)*time.Second, debt)
	}
}

// The limiter does not document that a negative reservation gives tokens back.
func TestRefundLowersTheDebtButEarnsNoCredit(t *testing.T) {
	var b Bucket
	now := time.Now()
	b.Take(3*time.Second, now, 0)
	b.Add(-time.Second)
	debt, ok := b.Take(time.Second, now, time.Second)
	require.False(t, ok)
	require.Equal(t, 2*time.Second, debt)
	require.False(t, b.IdleSince(now.Add(2*time.Second-1)))
	require.True(t, b.IdleSince(now.Add(2*time.Second)))

	b.Add(-time.Hour)
	b.Add(time.Second)
	debt, _ = b.Take(0, now, 0)
	require.Equal(t, time.Second, debt)
}
