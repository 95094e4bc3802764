package oxia

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/wait"
)

func TestOneMonitorServesAllWhoJoinIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ms serverMonitors
		dies := make(chan struct{})
		awaitLoss := func(ctx context.Context, _ string) {
			select {
			case <-dies:
			case <-ctx.Done():
			}
		}
		first := ms.join("a", awaitLoss)
		require.Same(t, first, ms.join("a", awaitLoss))
		ms.leave(first)
		synctest.Wait()
		require.False(t, wait.IsClosed(first.lost))

		dies <- struct{}{}
		<-first.lost
		second := ms.join("a", awaitLoss)
		ms.leave(first)
		require.Same(t, second, ms.all["a"], "a server that has come back is watched anew")
		ms.leave(second)
		<-second.lost
		require.Empty(t, ms.all)
	})
}
