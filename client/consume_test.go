package client_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/typed"
)

func (s *sim) putNumbers(t *testing.T, from, to int) {
	for i := from; i < to; i++ {
		require.NoError(t, s.tab.Set(t.Context(), b("h"), fmt.Append(nil, i), fmt.Append(nil, i)))
	}
}

func joinValues(batch []client.Change) (values string) {
	for _, c := range batch {
		values += string(c.Value)
	}
	return values
}

func TestBatchIsRetriedAndCommittedAsOne(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.putNumbers(t, 0, 8)
		var got []string
		o := client.ConsumeOptions{Group: "g", Start: client.StartOldest, MaxBatch: 3}
		o.OnError = func(first client.Change, attempt int, err error) error {
			require.Equal(t, "3", string(first.Value))
			if attempt == 1 {
				return nil
			}
			return err
		}
		err := s.tab.ConsumeBatches(t.Context(), o, func(_ context.Context, batch []client.Change) error {
			got = append(got, joinValues(batch))
			clear(batch)
			time.Sleep(3 * time.Second) // the worker commits meanwhile
			if len(got) > 1 {
				return errApplication
			}
			return nil
		})
		require.ErrorIs(t, err, errApplication)
		require.Equal(t, []string{"012", "345", "345"}, got)
		require.Contains(t, must(s.tab.Groups(t.Context()))[0].LeftWith, "in a batch of 3")

		got, o.MaxBatch = nil, 0
		err = s.tab.ConsumeBatches(within(t, time.Minute), o, func(_ context.Context, batch []client.Change) error {
			got = append(got, joinValues(batch))
			return nil
		})
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, []string{"34567"}, got, "a batch does not wait until it is full")
	})
}

func TestTypedBatchesFromAPastTime(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.putNumbers(t, 0, 2)
		time.Sleep(time.Second)
		o := client.ConsumeOptions{Group: "g", Start: client.StartAt(time.Now())}
		s.putNumbers(t, 2, 4)
		time.Sleep(time.Second)
		var got []int
		numbers := typed.New(s.tab, typed.JSON[int]())
		err := numbers.ConsumeBatches(within(t, time.Minute), o, func(_ context.Context, batch []typed.Change[int]) error {
			got = append(got, batch[0].Value, batch[len(batch)-1].Value)
			return nil
		})
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, []int{2, 3}, got)
	})
}

func TestContradictoryFeedOptionsAreRejected(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		ctx, o := t.Context(), client.ConsumeOptions{Group: "g", MaxBatch: -1}
		_, withCopy := s.tab.Changes(ctx, client.ChangesOptions{Copy: true, Start: client.StartOldest})
		_, zeroTime := s.tab.Changes(ctx, client.ChangesOptions{Start: client.StartAt(time.Time{})})
		for _, err := range []error{
			withCopy, zeroTime,
			s.tab.Consume(ctx, o, func(context.Context, client.Change) error { return nil }),
			s.tab.ConsumeBatches(ctx, o, func(context.Context, []client.Change) error { return nil }),
			s.tab.ConsumeBatches(ctx, client.ConsumeOptions{Group: "g"}, nil),
		} {
			require.ErrorIs(t, err, client.ErrInvalidArgument)
		}
	})
}
