package shard

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestSendersShareOneRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := NewLimiter(1000), time.Now()
		var senders sync.WaitGroup
		for range 4 {
			senders.Go(func() {
				for range 5 {
					assert.True(t, l.Wait(500, nil))
				}
			})
		}
		senders.Wait()
		require.True(t, l.Wait(1<<20, nil))
		require.Equal(t, 10*time.Second, time.Since(began))

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.False(t, l.Wait(1, ctx.Done()))
		require.Equal(t, 11*time.Second, time.Since(began), "a replica that closes does not wait for its turn")
	})
}
