package client

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// Every order in which three results arrive, with every choice of failures, checked after each arrival.
func TestGatheringInEveryOrder(t *testing.T) {
	for _, order := range [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
		for failing := range 8 {
			var ds [3]*Deferred[int]
			var fire [3]func(int, error)
			outcomes := []Outcome[int]{{Value: 1}, {Value: 2}, {Value: 3}}
			for i := range ds {
				if ds[i], fire[i] = NewDeferred[int](); failing>>i&1 == 1 {
					outcomes[i] = Outcome[int]{Err: fmt.Errorf("failure %d", i)}
				}
			}
			all, values, first := Gather(ds[:]...), GatherValues(ds[:]...), GatherFirst(ds[:]...)
			var earliest Outcome[int] // the first value and the first error so far
			for _, i := range order {
				require.Equal(t, ErrPending, outcomeOf(all).Err)
				require.Equal(t, cmp.Or(earliest.Err, ErrPending), outcomeOf(values).Err)
				require.Equal(t, earliest.Value == 0, outcomeOf(first).Err == ErrPending)
				fire[i](outcomes[i].Value, outcomes[i].Err)
				require.Equal(t, outcomes[i], outcomeOf(ds[i]), "it was left running, and keeps its result")
				earliest = Outcome[int]{cmp.Or(earliest.Value, outcomes[i].Value), cmp.Or(earliest.Err, outcomes[i].Err)}
			}
			require.Equal(t, Outcome[[]Outcome[int]]{Value: outcomes}, outcomeOf(all))
			require.Equal(t, earliest.Err, outcomeOf(values).Err)
			require.Equal(t, failing == 0, slices.Equal([]int{1, 2, 3}, outcomeOf(values).Value))
			require.Equal(t, earliest.Value, outcomeOf(first).Value)
			require.Equal(t, failing == 7, outcomeOf(first).Err != nil)
		}
	}
}

func outcomeOf[T any](d *Deferred[T]) Outcome[T] {
	v, err := d.Result()
	return Outcome[T]{v, err}
}

func TestCancelReachesTheStepThatIsRunning(t *testing.T) {
	const steps = 3
	for finished := range steps {
		var started []*Deferred[int]
		var finish func(int, error)
		step := func(int) (d *Deferred[int]) {
			d, finish = NewDeferred[int]()
			started = append(started, d)
			return d
		}
		whole := GatherValues(ThenAsync(ThenAsync(step(0), step), step))
		for range finished {
			finish(0, nil)
		}
		whole.Cancel()
		require.ErrorIs(t, outcomeOf(whole).Err, ErrCanceled)
		require.Len(t, started, finished+1, "no later step begins")
		require.ErrorIs(t, outcomeOf(started[finished]).Err, ErrCanceled)
	}
}

// While the function of a step runs, there is nothing yet that a Cancel could be passed on to.
func TestCancelBetweenTwoStepsReachesTheSecond(t *testing.T) {
	for name, chain := range map[string]func(*Deferred[int], func(int) *Deferred[int]) *Deferred[int]{
		"ThenAsync": ThenAsync[int, int], "Chain": (*Deferred[int]).Chain,
	} {
		first, finish := NewDeferred[int]()
		second, _ := NewDeferred[int]()
		var whole *Deferred[int]
		whole = chain(first, func(int) *Deferred[int] {
			whole.Cancel()
			return second
		})
		finish(1, nil)
		require.ErrorIs(t, outcomeOf(second).Err, ErrCanceled, name)
		require.ErrorIs(t, outcomeOf(whole).Err, ErrCanceled, name)
	}
}

func TestCancelDoesNotOutliveItsEffect(t *testing.T) {
	next, finish := NewDeferred[int]()
	step := func(int) *Deferred[int] { return next }
	handled, _ := NewDeferred[int]()
	handled.AddErrback(func(error) (int, error) { return 0, nil }).Chain(step).Cancel()

	late, fire := NewDeferred[int]()
	late.AddCallback(func(v int) (int, error) { late.Cancel(); return v, nil })
	fire(1, nil)
	late.Cancel()
	late.Chain(step)

	finish(2, nil)
	require.Equal(t, Outcome[int]{Value: 2}, outcomeOf(handled), "an errback has dealt with it")
	require.Equal(t, Outcome[int]{Value: 2}, outcomeOf(late), "the chain had ended when the step was added")
}

func TestEachWayForThenAsyncToFail(t *testing.T) {
	for want, step := range map[string]func(int) *Deferred[string]{
		"nil Deferred":      func(int) *Deferred[string] { return nil },
		"panic in callback": func(int) *Deferred[string] { panic("oops") },
		errTest.Error():     func(int) *Deferred[string] { return Fail[string](errTest) },
	} {
		first := Succeed(1)
		require.ErrorContains(t, outcomeOf(ThenAsync(first, step)).Err, want)
		require.Equal(t, Outcome[int]{Value: 1}, outcomeOf(first))
		require.Equal(t, ErrBusy, outcomeOf(ThenAsync(Fail[int](ErrBusy), step)).Err, "the step does not run")
	}
}

func TestCancelRacingWithAResultAlwaysEndsTheChain(t *testing.T) {
	for range 500 {
		first, finish := NewDeferred[int]()
		never, _ := NewDeferred[int]()
		whole := ThenAsync(ThenAsync(first, Succeed[int]), func(int) *Deferred[int] { return never })
		var both sync.WaitGroup
		both.Go(func() { finish(1, nil) })
		both.Go(whole.Cancel)
		both.Wait()
		require.ErrorIs(t, outcomeOf(whole).Err, ErrCanceled)
	}
}
