package mux

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/mux/wheel"
	"github.com/arionkv/arion/test/skip"
)

const ms = wheel.Time(time.Millisecond)

// flowSink is a request of a flow that only waits.
type flowSink struct {
	Sink
	flow     Flow
	deadline wheel.Time
}

func (s flowSink) Flow() Flow           { return s.flow }
func (s flowSink) Deadline() wheel.Time { return s.deadline }

// path is a model of a server that rejects nothing and answers in order, ten requests in a millisecond.
type path struct {
	flows   flows
	now     wheel.Time
	trip    wheel.Time // that every request takes at least
	timeout wheel.Time
	paused  bool
	queue   []place
}

const pathCapacity = 10

type tally struct{ inTime, late, rejected int }

// offer sends so many requests in each millisecond.
func (p *path) offer(perMS int, length wheel.Time) (o tally) {
	for end := p.now + length; p.now < end; p.now += ms {
		for n := 0; n < pathCapacity && !p.paused && len(p.queue) > 0 && p.queue[0].sentAt+p.trip <= p.now; n++ {
			if at := p.queue[0]; p.now-at.sentAt <= p.timeout {
				at.succeed(p.now)
				o.inTime++
			} else {
				at.abandon(p.now)
				o.late++
			}
			p.queue = p.queue[1:]
		}
		for range perMS {
			if at, ok := p.flows.join(flowSink{deadline: p.now + p.timeout}, p.now); ok {
				p.queue = append(p.queue, at)
			} else {
				o.rejected++
			}
		}
	}
	return o
}

func TestFlowRejectsTheExcessAndRecovers(t *testing.T) {
	skip.IfShort(t)
	for _, trip := range []wheel.Time{ms, 100 * ms} {
		for _, timeout := range []wheel.Time{250 * ms, 5000 * ms} {
			for _, factor := range []int{2, 4} {
				p := path{trip: trip, timeout: timeout}
				require.Zero(t, p.offer(pathCapacity/2, 1000*ms).rejected)
				p.offer(factor*pathCapacity, 4*timeout)
				o := p.offer(factor*pathCapacity, 1000*ms)
				require.Zero(t, o.late, "trip %v, timeout %v, ×%d", trip, timeout, factor)
				require.Equal(t, 1000*pathCapacity, o.inTime)
				p.offer(pathCapacity/2, 100*ms)
				o = p.offer(pathCapacity/2, 1000*ms)
				require.Zero(t, o.rejected+o.late)
			}
		}
	}
}

func TestFlowRejectsNothingThatIsAnsweredInTime(t *testing.T) {
	for name, disturb := range map[string]func(*path) tally{
		"a burst":            func(p *path) tally { return p.offer(170*pathCapacity, ms) },
		"a step in the load": func(p *path) tally { return p.offer(pathCapacity, 1000*ms) },
		"a longer way":       func(p *path) tally { p.trip = 150 * ms; return p.offer(pathCapacity/2, 3000*ms) },
		"a pause":            func(p *path) tally { p.paused = true; return p.offer(pathCapacity/2, 90*ms) },
	} {
		p := path{trip: ms, timeout: 250 * ms}
		p.offer(pathCapacity/2, 1000*ms)
		require.Zero(t, disturb(&p).rejected, name)
		p.paused = false
		o := p.offer(pathCapacity/2, 1000*ms)
		require.Zero(t, o.rejected+o.late, name)
	}
}

func TestUnreadConnectionGetsLittleOnceCallersHaveLeft(t *testing.T) {
	p := path{trip: ms, timeout: 250 * ms}
	p.offer(1, 1000*ms)
	p.paused = true
	require.Zero(t, p.offer(4, p.timeout).rejected)
	p.queue[0].abandon(p.now)
	require.Equal(t, 400, p.offer(4, 100*ms).rejected)
	_, ok := p.flows.join(flowSink{deadline: p.now + 5000*ms}, p.now)
	require.True(t, ok, "a patient caller")
}

func TestBacklogRejectsOnlyThoseWhoWouldWaitForIt(t *testing.T) {
	p := path{trip: ms, timeout: 5000 * ms}
	p.offer(2*pathCapacity, 1000*ms)
	join := func(f Flow, timeout wheel.Time) (place, bool) {
		return p.flows.join(flowSink{flow: f, deadline: p.now + timeout}, p.now)
	}
	_, ok := join(Flow{}, 250*ms)
	require.False(t, ok)
	for _, other := range []Flow{{Table: 1}, {Call: "other"}} {
		_, ok = join(other, 250*ms)
		require.True(t, ok, other)
	}
	patient, ok := join(Flow{}, 5000*ms)
	require.True(t, ok)
	patient.succeed(p.now + ms) // so the others wait for a shard of their own
	_, ok = join(Flow{}, 250*ms)
	require.True(t, ok)
}

func TestIdleFlowsAreForgotten(t *testing.T) {
	p := path{trip: ms, timeout: 250 * ms}
	p.offer(1, ms)
	p.flows.forgetIdle(p.now + 1000*ms)
	require.Len(t, p.flows.all, 1, "a request is pending")
	p.offer(0, 1000*ms)
	p.flows.forgetIdle(p.now)
	require.Empty(t, p.flows.all)
}
