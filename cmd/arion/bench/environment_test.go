package bench

import (
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/memnet"
)

// A figure for writes means nothing without what their acknowledgement promised.
func TestDurabilityIsNeverOverstated(t *testing.T) {
	memnet.Run(t, func(t *testing.T, n *memnet.Network) {
		cluster := fakekv.Start(t, fakekv.Options{Listen: n.Listen})
		c, err := client.Open(t.Context(), cluster.Metas(), client.WithDialer(n.Dial))
		require.NoError(t, err)
		defer c.Close()
		for _, tc := range []struct {
			status     int
			body, want string
		}{
			{200, `{"value":"0s"}`, "synced by a majority of replicas"},
			{200, `{"value":"100ms"}`, "written to files on a majority of replicas, synced every 100ms"},
			{403, `{"value":"0s"}`, "unknown"},
			{200, `<html>`, "unknown"},
		} {
			cluster.ServeHTTP(func(_ *fakekv.Node, w http.ResponseWriter, r *http.Request) {
				assert.Contains(t, config.Default().Effective(), r.FormValue("name"))
				http.Error(w, tc.body, tc.status)
			})
			require.Equal(t, tc.want, durability(t.Context(), c, cluster.Node(0).Addr()))
		}
	})
}

func TestPercentilesOfAProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		next := 200 * time.Microsecond // down to 1
		p50, p99 := sampleFor(200*201/2*time.Microsecond, func() error {
			time.Sleep(next)
			next -= time.Microsecond
			return nil
		})
		require.InDeltaSlice(t, []float64{100, 198}, []float64{p50, p99}, 1)
		p50, _ = sampleFor(time.Second, func() error { time.Sleep(time.Millisecond); return io.EOF })
		require.Zero(t, p50, "a sync that fails is not a quick one")
	})
}
