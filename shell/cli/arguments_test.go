package cli

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSeconds(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"0": 0, "90": 90 * time.Second, "1500ms": time.Second, "1h30m": 90 * time.Minute, "1.5d": 36 * time.Hour, "1w": 168 * time.Hour,
	} {
		got, err := Seconds("ttl", text)
		require.NoError(t, err)
		require.Equal(t, want, got, text)
	}
	// 30501 weeks are three days more than 2^64 nanoseconds.
	for _, text := range []string{"", "-1", "999ms", "0d", "d", "2147483648", "30000d", "30501w"} {
		_, err := Seconds("ttl", text)
		require.True(t, IsUsage(err), text)
	}
}

func TestPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := Pace{rate: 100}
		require.Zero(t, p.Wait(50))
		require.Equal(t, 500*time.Millisecond, p.Wait(100))
		require.Equal(t, 1500*time.Millisecond, p.Wait(1))
		time.Sleep(time.Hour)
		require.Zero(t, p.Wait(100))
		require.Equal(t, time.Second, p.Wait(1), "a pause earns no burst")
	})
}
