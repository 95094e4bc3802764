package httpapi

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/arionkv/arion/replica/gateway"
	"github.com/arionkv/arion/test/skip"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"
)

func smallestHandler() *Handler {
	return &Handler{maxBytes: 2 * maxBody, memory: semaphore.NewWeighted(2 * maxBody)}
}

// takeBody receives a body of a length, which is -1 for a chunked one, and ends the request.
func (h *Handler) takeBody(body io.Reader, length int64) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), gateway.RequestTimeout)
	defer cancel()
	r := &request{Handler: h, w: httptest.NewRecorder(), http: httptest.NewRequest(http.MethodPost, "/", body)}
	r.http.ContentLength = length
	defer r.releaseMemory()
	if err := r.reserveMemory(ctx); err != nil {
		return nil, err
	}
	return r.body()
}

// stall starts uploads that stop after their first bytes. finish lets them end, and waits for them.
func (h *Handler) stall(count int, first string, length int64) (finish func() error) {
	var all errgroup.Group
	rest, sender := io.Pipe()
	for range count {
		all.Go(func() error {
			_, err := h.takeBody(io.MultiReader(strings.NewReader(first), rest), length)
			return err
		})
	}
	synctest.Wait()
	return func() error {
		_ = sender.Close() // never fails
		return all.Wait()
	}
}

func TestAnnouncedBodiesHoldNoMemory(t *testing.T) {
	for _, length := range []int64{-1, maxBody} {
		synctest.Test(t, func(t *testing.T) {
			h := smallestHandler()
			finish := h.stall(100, "{", length)
			require.True(t, h.memory.TryAcquire(h.maxBytes))
			h.memory.Release(h.maxBytes)
			require.NoError(t, finish())
		})
	}
}

func TestLargeBodiesAllArriveAndDelayNoSmallRequest(t *testing.T) {
	skip.IfShort(t)
	synctest.Test(t, func(t *testing.T) {
		h := smallestHandler()
		finish := h.stall(5, strings.Repeat("x", maxBody*2/3), -1)
		began := time.Now()
		for _, body := range []string{"", "{}", strings.Repeat("x", smallBody/2)} {
			_, err := h.takeBody(strings.NewReader(body), int64(len(body)))
			require.NoError(t, err)
		}
		require.Zero(t, time.Since(began))
		require.NoError(t, finish())
		require.True(t, h.memory.TryAcquire(h.maxBytes))
		require.Zero(t, h.uploads.shared)
	})
}

func TestBodiesOfEveryLengthArriveWhole(t *testing.T) {
	text := strings.Repeat("0123456789", maxBody/10+1)
	for _, size := range []int{1, firstBuffer - 1, firstBuffer, firstBuffer + 1, maxBody} {
		for _, length := range []int{-1, size} {
			got, err := smallestHandler().takeBody(strings.NewReader(text[:size]), int64(length))
			require.NoError(t, err)
			require.True(t, string(got) == text[:size], "%d bytes", size)
		}
	}
	_, err := smallestHandler().takeBody(strings.NewReader(text[:maxBody+1]), -1)
	require.Equal(t, errBodyTooLarge, err)
}

func TestWaitingPollHoldsNoMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := smallestHandler()
		poll := &feedRequest{request: &request{Handler: h}}
		require.True(t, poll.hold(maxBody, answerReserve))
		var waiting errgroup.Group
		waiting.Go(func() error { return poll.await(t.Context(), time.Now().Add(time.Second)) })
		synctest.Wait()
		require.True(t, h.memory.TryAcquire(h.maxBytes))
		require.NoError(t, waiting.Wait())
	})
}
