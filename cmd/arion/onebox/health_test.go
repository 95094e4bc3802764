package onebox

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/cmd/arion/server"
)

func TestHealthNeedsTheTablesAndEveryServer(t *testing.T) {
	b := &box{metas: []server.Server{&slowServer{}}}
	require.ErrorIs(t, b.ready(), errNotServing)
	b.serving.Store(true)
	require.NoError(t, b.ready())
	b.replicas = []server.Server{&slowServer{name: "r1", readyAt: time.Now().Add(time.Hour)}}
	require.EqualError(t, b.ready(), "r1 is not ready: replaying")
}

func TestHealthWaitsOnlyIfAsked(t *testing.T) {
	var asked atomic.Int32
	peer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		switch asked.Add(1) {
		case 1:
			_, _ = w.Write([]byte("<html>"))
		case 2, 3:
			http.Error(w, "starting", http.StatusServiceUnavailable)
		default:
			_, _ = w.Write([]byte("ok\n"))
		}
	}))
	defer peer.Close()
	address := peer.Listener.Addr().String()
	require.ErrorContains(t, AwaitHealthy(t.Context(), address, 0), "not a onebox")
	require.ErrorContains(t, AwaitHealthy(t.Context(), address, 0), "is not ready: starting")
	require.NoError(t, AwaitHealthy(t.Context(), address, startLimit))
}
