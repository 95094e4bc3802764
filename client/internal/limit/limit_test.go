package limit

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestBounds(t *testing.T) {
	l := New(2, 100)
	require.True(t, l.TryAcquire(60))
	require.False(t, l.TryAcquire(60), "too many bytes")
	require.True(t, l.TryAcquire(40))
	require.False(t, l.TryAcquire(0), "too many calls")
	l.Force(1000)
	l.Release(1000)
	l.Release(60)
	l.Release(40)
	require.True(t, l.TryAcquire(1000), "alone, anything fits")
	l.Release(1000)
	calls, bytes := l.InFlight()
	require.Zero(t, calls)
	require.Zero(t, bytes)
}

func TestWaitersInOrder(t *testing.T) {
	l := New(1, 100)
	require.True(t, l.TryAcquire(1))
	var mu sync.Mutex
	var order []int
	var wg sync.WaitGroup
	for i := range 5 {
		wg.Add(1)
		go func() {
			defer wg.Done()
			if l.Acquire(context.Background(), 1) != nil {
				t.Error("refused")
			}
			mu.Lock()
			order = append(order, i)
			mu.Unlock()
			l.Release(1)
		}()
		require.Eventually(t, func() bool { return l.waiting.Load() == int64(i+1) }, time.Minute, time.Millisecond)
	}
	require.False(t, l.TryAcquire(1), "nobody jumps the queue")
	l.Release(1)
	wg.Wait()
	require.Equal(t, []int{0, 1, 2, 3, 4}, order)
}

func TestGivingUp(t *testing.T) {
	l := New(1, 100)
	require.True(t, l.TryAcquire(1))
	ctx, cancel := context.WithTimeout(context.Background(), time.Millisecond)
	defer cancel()
	require.ErrorIs(t, l.Acquire(ctx, 1), context.DeadlineExceeded)
	l.Release(1)
	require.True(t, l.TryAcquire(1))
}

func TestNobodyIsForgotten(t *testing.T) {
	l := New(4, 1000)
	var wg sync.WaitGroup
	for range 32 {
		wg.Add(1)
		go func() {
			defer wg.Done()
			for range 500 {
				ctx, cancel := context.WithCancel(context.Background())
				if rand.N(4) == 0 {
					ctx, cancel = context.WithTimeout(ctx, rand.N(50*time.Microsecond))
				}
				n := rand.Int64N(600)
				if l.Acquire(ctx, n) == nil {
					l.Release(n)
				}
				cancel()
			}
		}()
	}
	wg.Wait()
	calls, bytes := l.InFlight()
	require.Zero(t, calls)
	require.Zero(t, bytes)
	require.Zero(t, l.waiting.Load())
}

// After each random arrival, release and departure, exactly those are admitted whom a plain queue admits.
func TestLimiterAgainstAQueue(t *testing.T) {
	const maxCalls, maxBytes = 3, 10
	type call struct {
		bytes  int64
		cancel context.CancelFunc
		result chan error
	}
	synctest.Test(t, func(t *testing.T) {
		rnd, l := rand.New(rand.NewPCG(1, 1)), New(maxCalls, maxBytes)
		var admitted, queue []call
		var used int64
		for range 2000 {
			switch choice := rnd.IntN(5); {
			case choice < 2 && len(admitted) > 0:
				i := rnd.IntN(len(admitted))
				used -= admitted[i].bytes
				l.Release(admitted[i].bytes)
				admitted = slices.Delete(admitted, i, i+1)
			case choice == 2 && len(queue) > 0:
				i := rnd.IntN(len(queue))
				queue[i].cancel()
				require.ErrorIs(t, <-queue[i].result, context.Canceled)
				queue = slices.Delete(queue, i, i+1)
			default:
				ctx, cancel := context.WithCancel(t.Context())
				c := call{rnd.Int64N(maxBytes + 3), cancel, make(chan error, 1)}
				queue = append(queue, c)
				go func() { c.result <- l.Acquire(ctx, c.bytes) }()
			}
			for ; len(queue) > 0 && (len(admitted) == 0 || len(admitted) < maxCalls && used+queue[0].bytes <= maxBytes); queue = queue[1:] {
				require.NoError(t, <-queue[0].result)
				admitted, used = append(admitted, queue[0]), used+queue[0].bytes
			}
			synctest.Wait()
			calls, size := l.InFlight()
			require.Equal(t, []int64{int64(len(admitted)), used}, []int64{calls, size})
		}
	})
}
