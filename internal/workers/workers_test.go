package workers

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func TestNoTaskWaitsForAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // which fails if a goroutine is left
		var p Pool
		var begun atomic.Int64
		for _, closed := range []bool{false, false, true} {
			if closed {
				p.Close()
			}
			release := make(chan struct{})
			for range 2 * MaxIdle {
				p.Go(func() {
					begun.Add(1)
					<-release
				})
			}
			synctest.Wait()
			require.EqualValues(t, 2*MaxIdle, begun.Swap(0))
			close(release)
			synctest.Wait()
			require.LessOrEqual(t, len(p.idle), MaxIdle)
		}
		p.Wait()
	})
}
