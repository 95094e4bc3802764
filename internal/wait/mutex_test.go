package wait

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTimePassesWhileWaitingForAMutex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Mutex
		var all sync.WaitGroup
		start := time.Now()
		for range 5 {
			all.Go(func() {
				m.Lock()
				defer m.Unlock()
				time.Sleep(time.Second)
			})
		}
		all.Wait()
		require.Equal(t, 5*time.Second, time.Since(start))
		require.Panics(t, m.Unlock)
	})
}
