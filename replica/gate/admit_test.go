package gate_test

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/test/gatetest"
)

func within(d time.Duration) func(*probe) {
	return func(p *probe) { p.Deadline = time.Now().Add(d) }
}

func TestRequestWhoseCallerHasLeftIsNotRun(t *testing.T) {
	n := node(t, gatetest.Options{})
	for _, p := range []*probe{put("root", "a", "v"), get("root", "a"), count("root")} {
		require.Equal(t, overload.ErrLate, p.but(within(-1)).at(t, n).err)
	}
	require.Equal(t, kv.NotFound, get("root", "a").at(t, n).outcome)
	require.NoError(t, get("root", "a").but(within(-1)).but(func(p *probe) { p.Heartbeat = true }).at(t, n).err)
	require.EqualValues(t, 3, sum(t, n, "rejected_total", "deadline"))
}

func TestEndsOfTransactions(t *testing.T) {
	require.True(t, gate.EndsTransaction(&kv.TxnStep{Do: kv.TxnCommit}))
	require.False(t, gate.EndsTransaction(&kv.TxnStep{Do: kv.TxnOpen}))
	require.False(t, gate.EndsTransaction(&kv.TxnStep{Do: kv.TxnExtend}))
}

func TestThrottleRejectsAtOnceWhatItWouldHoldPastTheDeadline(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{"replica.write_throttling_by_size": "1*delay*4000,100M*reject*0"}})
	n.Await("a rejection", func() bool { return put("root", "a", spree).but(within(3*time.Second)).at(t, n).err != nil })
	require.EqualValues(t, 1, sum(t, n, "rejected_total", "throttle"))
	require.Zero(t, n.Host.Throttles().Waiting())
}

// slowQuery keeps its worker until it is released.
type slowQuery struct {
	*probe
	release <-chan struct{}
}

func (s slowQuery) Query(slots key.Slots) (kv.Query, error) {
	<-s.release
	return s.probe.Query(slots)
}

// The queue is given a past: its reads entered the gate a second before the others.
func TestSlowQueueRejectsOnlyThoseWhoCannotWait(t *testing.T) {
	n := node(t, gatetest.Options{})
	require.NoError(t, count("root").at(t, n).err)
	release, now := make(chan struct{}), time.Now()
	var waiting []*probe
	enter := func(p *probe, at time.Time) *probe {
		p.Stale = true // needs no barrier
		p.pass.Bind(n.Gate, slowQuery{p, release})
		p.pass.Enter(p.Request, at)
		return p
	}
	for range 3000 {
		waiting = append(waiting, enter(count("root"), now))
	}
	later := now.Add(time.Second)
	urgent := enter(count("root").but(func(p *probe) { p.Deadline = later.Add(2 * time.Second) }), later)
	require.Equal(t, overload.ErrOverloaded, urgent.wait(t).err)
	waiting = append(waiting, enter(count("root"), later))
	close(release)
	for _, p := range waiting {
		require.NoError(t, p.wait(t).err)
	}
	require.EqualValues(t, 1, sum(t, n, "rejected_total", "overload"))
	require.EqualValues(t, 1+len(waiting), sum(t, n, "queue_duration_seconds", "read"))
}

func TestWriteThatExpiresInTheQueueIsNotProposed(t *testing.T) {
	faults := new(faulty.Plan)
	gatetest.Virtual(t, gatetest.Options{Faults: faults, Rules: gatetest.Users}, func(t *testing.T, n *gatetest.Node) {
		applying, release := make(chan struct{}), make(chan struct{})
		unblock := sync.OnceFunc(func() { close(release) })
		defer unblock()
		faults.Add(faulty.Fault{Op: faulty.Apply, Times: 1, Hook: func() { close(applying); <-release }})
		first := put("root", "first", "v").start(n)
		<-applying
		var before []*probe // they fill the entries that may be in flight
		for range 5000 {
			before = append(before, put("root", "before", "v").start(n))
		}
		late := put("root", "late", "v").but(within(200 * time.Millisecond)).start(n)
		n.Await("the deadline", func() bool { return time.Now().After(late.Deadline) })
		unblock()
		require.NoError(t, first.wait(t).err)
		require.ErrorIs(t, late.wait(t).err, kv.ErrBusy)
		for _, p := range before {
			p.wait(t)
		}
		require.Equal(t, kv.NotFound, get("root", "late").at(t, n).outcome)
	})
}
