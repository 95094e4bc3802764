package overload

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
)

const (
	ms      = time.Millisecond
	timeout = 250 * ms
)

func TestQueueKeepsOrder(t *testing.T) {
	var q Queue[int]
	r, pushed, popped := rand.New(rand.NewPCG(1, 0)), 0, 0
	for range 20000 {
		if q.Len() > 0 && r.IntN(2) == 0 {
			require.Equal(t, popped, q.Pop(time.Time{}))
			popped++
		} else {
			q.Push(pushed, 1, time.Time{})
			pushed++
		}
		require.Equal(t, pushed-popped, q.Len())
	}
	require.Less(t, cap(q.items), 2000, "the room of those that have left is used again")
}

func TestQueueAdmitsByTheCallersTime(t *testing.T) {
	var q Queue[int]
	now := time.Now()
	within := func(d time.Duration) Ticket { return Ticket{Deadline: now.Add(d)} }
	require.True(t, q.Admits(within(1), now), "an empty queue")
	q.Push(0, 1, now)
	now = now.Add(timeout / 2)
	require.False(t, q.Admits(within(timeout), now))
	require.True(t, q.Admits(within(timeout+ms), now))
	require.True(t, q.Admits(Ticket{}, now))
	now = now.Add(MaxWait)
	require.False(t, q.Admits(Ticket{}, now))
	require.False(t, q.Admits(within(time.Hour), now))
	require.True(t, q.Admits(Ticket{Vital: true}, now))
}

func TestLate(t *testing.T) {
	began := time.Now()
	for _, c := range []struct {
		timeout, waited time.Duration
		late            bool
	}{
		{ms, 0, false}, {0, 0, true}, {400 * ms, 299 * ms, false}, {400 * ms, 300 * ms, true}, {5000 * ms, 4899 * ms, false}, {5000 * ms, 4900 * ms, true},
	} {
		require.Equal(t, c.late, Ticket{Deadline: began.Add(c.timeout)}.Late(began, began.Add(c.waited)), c)
	}
	require.False(t, Ticket{}.Late(began, began.Add(time.Hour)))
}

// job is a request that keeps a worker for its cost.
type job struct {
	Ticket
	began time.Time
	cost  time.Duration
	tally *tally
}

type tally struct{ inTime, tooLate, dropped, rejected, longest atomic.Int64 }

const perTable = 4

func newWorkers() *Workers[job] {
	return NewWorkers(perTable, func(j job, now time.Time) {
		if j.Late(j.began, now) {
			j.tally.dropped.Add(1)
			return
		}
		time.Sleep(j.cost)
		if took := time.Since(j.began); took <= timeout {
			j.tally.inTime.Add(1)
			j.tally.longest.Store(max(j.tally.longest.Load(), int64(took)))
		} else {
			j.tally.tooLate.Add(1)
		}
	})
}

// offer adds jobs at a multiple of the capacity for a time, whatever becomes of them.
func offer(w *Workers[job], table int32, cost time.Duration, load float64, d time.Duration) *tally {
	t := new(tally)
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Duration(float64(cost) / perTable / load)) {
		j := job{Ticket{Deadline: time.Now().Add(timeout)}, time.Now(), cost, t}
		if w.Add(table, j, j.Ticket, j.began) != nil {
			t.rejected.Add(1)
		}
	}
	return t
}

func TestWorkersAnswerInTimeUnderOverloadAndRecover(t *testing.T) {
	// Of the calls that are not answered, one in so many may wait for its rejection.
	for load, oneIn := range map[float64]int64{2: 20, 4: 20, 16: 5} {
		t.Run(fmt.Sprint(load), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const cost, capacity = 4 * ms, 1000
				w := newWorkers()
				before := offer(w, 1, cost, 0.9, time.Second)
				during := offer(w, 1, cost, load, 2*time.Second)
				offer(w, 1, cost, 0.5, timeout)
				after := offer(w, 1, cost, 0.5, time.Second)
				w.Close()
				require.InDelta(t, 0.9*capacity, before.inTime.Load(), 1)
				require.GreaterOrEqual(t, during.inTime.Load(), int64(2*capacity))
				require.Zero(t, during.tooLate.Load())
				require.Less(t, during.dropped.Load(), during.rejected.Load()/oneIn)
				require.EqualValues(t, capacity/2, after.inTime.Load())
			})
		})
	}
}

func TestLightTableDoesNotWaitForAHeavyOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorkers()
		var wg sync.WaitGroup
		var heavy *tally
		wg.Go(func() { heavy = offer(w, 1, 40*ms, 4, 2*time.Second) })
		light := offer(w, 2, ms, 0.1, 2*time.Second)
		wg.Wait()
		w.Close()
		require.Positive(t, heavy.rejected.Load())
		require.Zero(t, light.rejected.Load())
		require.EqualValues(t, ms, light.longest.Load())
	})
}

func TestHeavyTablesGetEqualTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorkers()
		var wg sync.WaitGroup
		var dear *tally
		wg.Go(func() { dear = offer(w, 1, 20*ms, 4, 3*time.Second) })
		cheap := offer(w, 2, 2*ms, 2, 3*time.Second)
		wg.Wait()
		w.Close()
		require.InEpsilon(t, 10*dear.inTime.Load(), cheap.inTime.Load(), 0.1)
	})
}

func TestWidthLimitsOnlyABacklogOfLongTasks(t *testing.T) {
	for name, c := range map[string]struct {
		cost               time.Duration
		width, tasks, want int
	}{
		"long tasks":       {cost: ms, width: 2, tasks: 200, want: 2},
		"no width":         {cost: ms, tasks: 200, want: perTable},
		"short tasks":      {cost: longTask / 2, width: 2, tasks: 200, want: perTable},
		"no backlog":       {cost: ms, width: 2, tasks: perTable, want: perTable},
		"a greater width":  {cost: ms, width: 2 * perTable, tasks: 200, want: perTable},
		"the width is one": {cost: ms, width: 1, tasks: 200, want: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var running, width atomic.Int64
				var stopped atomic.Bool
				var w *Workers[int]
				add := func() { _ = w.Add(1, 0, Ticket{Width: int(width.Load())}, time.Now()) } // fails after Close
				w = NewWorkers(perTable, func(int, time.Time) {
					running.Add(1)
					time.Sleep(c.cost)
					running.Add(-1)
					if !stopped.Load() {
						add()
					}
				})
				defer w.Close()
				defer stopped.Store(true)
				runningLater := func() int {
					time.Sleep(100*c.cost + c.cost/2)
					synctest.Wait()
					return int(running.Load())
				}
				width.Store(int64(c.width))
				for range c.tasks {
					add()
				}
				require.Equal(t, c.want, runningLater())
				width.Store(0)
				require.Equal(t, perTable, runningLater(), "the idle workers must return to a backlog that never drains")
			})
		})
	}
}

func TestClosedWorkersFinishWhatTheyTook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var done atomic.Int64
		release := make(chan struct{})
		w := NewWorkers(perTable, func(int, time.Time) { <-release; done.Add(1) })
		taken := int64(0)
		for w.Add(1, 0, Ticket{}, time.Now()) == nil {
			taken++
		}
		require.InDelta(t, maxTasks, taken, perTable)
		close(release)
		w.Close()
		require.Equal(t, taken, done.Load())
		require.Equal(t, kv.ErrBusy, w.Add(1, 0, Ticket{}, time.Now()))
	})
}

func TestWorkersAllocateNothing(t *testing.T) {
	done := make(chan struct{})
	w := NewWorkers(perTable, func(int, time.Time) { done <- struct{}{} })
	defer w.Close()
	require.Zero(t, testing.AllocsPerRun(1000, func() {
		_ = w.Add(1, 0, Ticket{}, time.Now()) // the receive would hang
		<-done
	}))
}

// The path has a fixed round trip and a fixed rate. The window must fill it, and add little delay.
func TestWindowFindsTheRateOfItsPath(t *testing.T) {
	const bytesPerMS = 100 << 10
	for _, trip := range []time.Duration{ms, 20 * ms} {
		type entry struct {
			bytes       int
			sent, ended time.Duration
		}
		var w Window
		var flights []entry
		var now, free, took time.Duration
		moved := 0
		for now < 20*time.Second {
			for bytes, open := w.Room(); open; bytes, open = w.Room() {
				free = max(free, now) + time.Duration(bytes)*ms/bytesPerMS
				flights = append(flights, entry{bytes, now, free + trip})
				w.Begin(bytes)
			}
			e := flights[0]
			flights, now, took, moved = flights[1:], e.ended, e.ended-e.sent, moved+e.bytes
			w.End(e.bytes)
			w.Applied(e.bytes, took, trip)
			require.Less(t, took, 2*trip+2*queueTarget)
		}
		require.Greater(t, moved, 19000*bytesPerMS, trip)
	}
}

// sender has a clock of its own, which is about to wrap around.
type sender struct {
	Transit
	behind time.Duration
}

// left returns how much time the server finds left of a request that was sent and is read at these times.
func (s *sender) left(sent, read time.Duration) time.Duration {
	return s.Deadline(1<<31-100+uint32((sent-s.behind)/ms), timeout, read) - read
}

func TestTransitCountsTheTimeInBuffers(t *testing.T) {
	var s sender
	require.Equal(t, timeout, s.left(0, 30*ms), "nothing is known yet")
	require.Equal(t, timeout, s.left(50*ms, 50*ms))
	require.InDelta(t, 50*ms, s.left(60*ms, 260*ms), float64(ms), "one slow request is still served")
	require.Equal(t, timeout, s.left(300*ms, 300*ms))
	require.Negative(t, s.left(310*ms, 10*time.Second), "the server was paused")
}

// The reader needs a millisecond for a request, and a tenth of that to reject it.
func TestTransitKeepsABacklogShort(t *testing.T) {
	var s sender
	var now time.Duration
	inTime := 0
	for sent := time.Duration(0); sent < 5*time.Minute; sent += ms / 4 {
		if now = max(now, sent); s.left(sent, now) <= 0 {
			now += ms / 10
		} else if now += ms; now-sent < timeout {
			inTime++
		}
	}
	require.Greater(t, inTime, 5*60*660) // of 667 a second that the rejections leave time for
}

func TestTransitFollowsTheSendersClock(t *testing.T) {
	var s sender
	now := time.Duration(0)
	for ; now < time.Hour; now += time.Second {
		s.behind = now / 10000
		require.InDelta(t, timeout, s.left(now, now), float64(2*ms), "a slow clock")
	}
	s.behind += 3 * time.Second
	for end := now + steadyFor; now < end; now += ms {
		s.left(now, now)
	}
	require.Equal(t, timeout, s.left(now, now), "a clock that stood still")
	now += 20 * 24 * time.Hour
	require.Equal(t, timeout, s.left(now, now), "a long silence")
}
