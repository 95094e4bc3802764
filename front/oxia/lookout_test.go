package oxia

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/wait"
)

func TestOneLookoutServesAllWhoJoinIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ls lookouts
		dies := make(chan struct{})
		awaitLoss := func(ctx context.Context, _ string) {
			select {
			case <-dies:
			case <-ctx.Done():
			}
		}
		first := ls.join("a", awaitLoss)
		require.Same(t, first, ls.join("a", awaitLoss))
		ls.leave(first)
		synctest.Wait()
		require.False(t, wait.IsClosed(first.lost))

		dies <- struct{}{}
		<-first.lost
		second := ls.join("a", awaitLoss)
		ls.leave(first)
		require.Same(t, second, ls.all["a"], "a server that has come back is watched anew")
		ls.leave(second)
		<-second.lost
		require.Empty(t, ls.all)
	})
}
