package client_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

// The server answers one put in each millisecond, in order, and rejects nothing. It is offered four.
func TestCallsBeyondTheCapacityEndAsBusyWithoutBeingSent(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		const offered, timeout = 8000, 250 * time.Millisecond
		s.leadAll(0)
		require.NoError(t, s.tab.Set(t.Context(), b("h"), nil, nil))
		turns := time.NewTicker(time.Millisecond)
		defer turns.Stop()
		rule := s.Script(fakekv.Match{RPC: "PUT"}, 0, fakekv.Action{Delay: time.Microsecond, Answer: func(*fakekv.Node, []byte) frame.Message {
			<-turns.C
			return nil
		}})
		var answered, busy atomic.Int64
		var calls sync.WaitGroup
		for range offered {
			calls.Go(func() {
				switch err := s.tab.Set(within(t, timeout), b("h"), nil, nil); {
				case err == nil:
					answered.Add(1)
				case assert.ErrorIs(t, err, client.ErrBusy):
					busy.Add(1)
				}
			})
			time.Sleep(time.Millisecond / 4)
		}
		calls.Wait()
		require.GreaterOrEqual(t, answered.Load(), int64(offered/4))
		require.EqualValues(t, offered, answered.Load()+busy.Load())
		require.EqualValues(t, answered.Load(), rule.Hits())
	})
}
