package oxia

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

// throttleAnew gives the table new throttles that one request uses up.
func (n *node) throttleAnew() {
	for _, name := range []string{"replica.read_throttling", "replica.write_throttling"} {
		n.Set(name, "")
		n.Set(name, "1*reject*0")
	}
}

func TestOneCallCountsOnceAndWatchingIsFree(t *testing.T) {
	skip.IfShort(t)
	leader, other := pair(t, gatetest.Options{Shards: 4})
	for _, n := range []*node{leader, other} {
		c, python := n.dial("root").at(wholePartition), n.dialPython("root")
		leader.throttleAnew()
		changes := c.subscribe(nil)
		python.at(firstSide).subscribe(nil)
		c.write(puts("a", "b", "c", "d"))
		receive(t, changes)
		require.NotContains(t, c.values(gets("a", "b")...), "")

		leader.throttleAnew()
		c.write(deletesRange("a", "c"))
		leader.throttleAnew()
		for _, partition := range python.shown() {
			python.at(partition).write(deletesRange("c", "e"))
		}
		require.Equal(t, []string{"", "", "", ""}, c.values(gets("a", "b", "c", "d")...))
		leader.throttleAnew()
		require.NoError(t, c.end(c.session()))
		require.Zero(t, leader.Throttled())
	}
}

func TestTheEndOfASessionPassesAThrottle(t *testing.T) {
	leader, other := pair(t, gatetest.Options{})
	here, there := leader.dial("root"), other.dial("root")
	one, two := here.session(), there.session()
	here.own(one, "a")
	there.own(two, "b")
	leader.Set("replica.write_throttling_by_size", "1*reject*0")
	here.write(under("", "c", strings.Repeat("v", 10_000), nil))
	require.NoError(t, here.end(one))
	require.NoError(t, there.end(two))
	require.Equal(t, []string{"c"}, here.list(bounds{}))
}

func TestClientsWithADeadlineWaitForTheirTurn(t *testing.T) {
	skip.IfShort(t)
	leader, other := pair(t, gatetest.Options{Envs: map[string]string{"replica.write_throttling": "100*reject*0"}})
	ctx, cancel := context.WithTimeout(t.Context(), gatetest.Patience)
	defer cancel()
	var writers sync.WaitGroup
	for _, c := range []client{leader.dial("root"), other.dial("root")} {
		c.ctx = ctx
		for i := range 100 {
			writers.Go(func() { assert.NoError(t, c.try(puts(fmt.Sprint(i)))) })
		}
	}
	writers.Wait()
}

func TestARejectedCallSendsNoOtherWrite(t *testing.T) {
	var w work
	var sent atomic.Int32
	var partitions sync.WaitGroup
	for range 16 {
		partitions.Go(func() {
			assert.ErrorIs(t, w.step(true, func(gate.Stage) error {
				sent.Add(1)
				return kv.ErrBusy
			}), kv.ErrBusy)
		})
	}
	partitions.Wait()
	require.EqualValues(t, 1, sent.Load())
}

func TestARangeDeleteThatBreaksOffIsInDoubt(t *testing.T) {
	skip.IfShort(t)
	_, other := pair(t, gatetest.Options{Shards: 2})
	var sent atomic.Int32
	other.intercept.Store(new(func(send func() error) error {
		if sent.Add(1) > 1 {
			return kv.ErrBusy
		}
		return send()
	}))
	err := other.dial("root").at(wholePartition).try(deletesRange("a", "z"))
	require.Equal(t, codes.DeadlineExceeded, status.Code(err))
	require.ErrorContains(t, err, "partially applied")
}
