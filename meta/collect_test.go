package meta

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// Servers ask again every second, so the wait ends when no new one has come, not when all is silent.
func TestGatherEndsWhenNobodyNewAsks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		heard, began := make(chan string, 10), time.Now()
		require.Empty(t, gather(t.Context(), heard))
		require.Equal(t, hearFor, time.Since(began))

		began = time.Now()
		for second, addr := range []string{"b", "b", "a", "b", "a"} {
			time.AfterFunc(time.Duration(second)*time.Second, func() { heard <- addr })
		}
		require.Equal(t, []string{"a", "b"}, gather(t.Context(), heard))
		require.Equal(t, 2*time.Second+hearQuiet, time.Since(began))
	})
}
