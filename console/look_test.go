package console

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

func TestLooks(t *testing.T) {
	scenario(t, "pages share one", unsecured, func(t *testing.T, s *site) {
		s.request(API+"heat?minutes=1", "") // connects
		slow := s.kv.Script(fakekv.Match{RPC: frame.RPCListNodes}, 0, fakekv.Action{Delay: 100 * time.Millisecond})
		var pages sync.WaitGroup
		for range 5 {
			pages.Go(func() { assert.Contains(t, s.request(API+"cluster", "").Body.String(), `"known":true`) })
		}
		pages.Wait()
		time.Sleep(5 * lookEvery)
		require.Equal(t, 1, slow.Hits(), "and nothing is asked while nobody watches")
	})
	scenario(t, "a page does not wait for that of another", unsecured, func(t *testing.T, s *site) {
		first := fetch[clusterView](s, "cluster", "")
		time.Sleep(lookEvery + 1)
		s.kv.Node(0).Pause()
		var slow sync.WaitGroup
		defer slow.Wait()
		slow.Go(func() { s.request(API+"cluster", "") })
		synctest.Wait()
		require.Equal(t, first.At, fetch[clusterView](s, "cluster", "").At)
	})
	scenario(t, "rates need two that are close", unsecured, func(t *testing.T, s *site) {
		begin := time.Now()
		s.kv.ServeHTTP(func(_ *fakekv.Node, w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintln(w, `arion_replica_requests_total{operation="get",table="temp"}`, 10*time.Since(begin).Seconds())
		})
		reads := func() *float64 { return fetch[clusterView](s, "cluster", "").Tables[0].Reads }
		require.Nil(t, reads())
		time.Sleep(2 * lookEvery)
		require.InDelta(t, 3*10, *reads(), 0.01)
		time.Sleep(lookFade + 1)
		require.Nil(t, reads())
	})
}
