package admission

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/skip"
)

// source has all it will ever have.
type source struct{ io.Reader }

func (source) SetReadDeadline(time.Time) error { return nil }

func TestIntakeTakesWhatArrives(t *testing.T) {
	b := NewBudget(8 * stepBytes)
	in := &Intake{From: source{bytes.NewReader(bytes.Repeat([]byte("x"), stepBytes+10))}, Budget: b, Step: time.Second}
	got, err := in.Next(10)
	require.NoError(t, err)
	require.Equal(t, "xxxxxxxxxx", string(got))
	_, err = in.Next(6 * stepBytes)
	require.Error(t, err)
	require.LessOrEqual(t, b.Used(), int64(4*stepBytes), "memory for what did not arrive")
	in.Release()
	require.Zero(t, b.Used())
}

// Half messages fill no more than the budget, and who belongs here gets through.
func TestHalfMessages(t *testing.T) {
	skip.IfShort(t)
	const size, peers = 4 * stepBytes, 14
	b := NewBudget(2 * size)
	failures := make(chan error, peers)
	for range peers {
		client, server := net.Pipe()
		go func() { _, _ = client.Write(make([]byte, size-1)) }()
		go func() {
			in := &Intake{From: server, Budget: b, Step: 500 * time.Millisecond}
			defer server.Close()
			defer in.Release()
			_, err := in.Next(size)
			failures <- err
		}()
	}
	for left := peers; left > 0; {
		select {
		case err := <-failures:
			require.Error(t, err)
			left--
		default:
			friend := &Intake{From: source{bytes.NewReader(make([]byte, stepBytes))}, Budget: b, Step: time.Minute, Proven: true}
			_, err := friend.Next(stepBytes)
			friend.Release()
			require.False(t, errors.Is(err, ErrMemory))
			require.NoError(t, err)
		}
		require.LessOrEqual(t, b.Used(), int64(2*size))
	}
	require.Zero(t, b.Used())
}

func TestSlowMessageArrivesAndStalledOneDoesNot(t *testing.T) {
	for pause, want := range map[time.Duration]error{time.Second - 1: nil, time.Second + 1: os.ErrDeadlineExceeded} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			var sender sync.WaitGroup
			defer sender.Wait()
			defer near.Close()
			sender.Go(func() {
				for range 3 {
					time.Sleep(pause)
					_, _ = far.Write(make([]byte, stepBytes))
				}
			})
			_, err := (&Intake{From: near, Budget: NewBudget(1 << 30), Step: time.Second}).Next(3 * stepBytes)
			require.ErrorIs(t, err, want)
		})
	}
}

func TestMessageWaitsOneStepForMemory(t *testing.T) {
	for wait, want := range map[time.Duration]error{time.Second / 2: nil, 2 * time.Second: ErrMemory} {
		synctest.Test(t, func(t *testing.T) {
			b := NewBudget(stepBytes)
			b.Add(stepBytes)
			defer time.AfterFunc(wait, func() { b.Add(-stepBytes) }).Stop()
			_, err := (&Intake{From: source{bytes.NewReader(make([]byte, keptBytes))}, Budget: b, Step: time.Second}).Next(keptBytes)
			require.ErrorIs(t, err, want)
		})
	}
}

func TestWhatAnIntakeKeepsBetweenMessages(t *testing.T) {
	const limit = 1 << 30
	for _, tc := range []struct{ size, others, afterNext, atRest int64 }{
		{maxKept, 0, maxKept, maxKept},
		{maxKept + 1, 0, 1, 1},
		{keptBytes, limit / 2, keptBytes, 0},
		{keptBytes + 1, limit / 2, 1, 0},
	} {
		in := &Intake{From: source{bytes.NewReader(make([]byte, tc.size+1))}, Budget: NewBudget(limit)}
		in.Budget.Add(tc.others)
		for _, n := range []int64{tc.size, 1} {
			_, err := in.Next(int(n))
			require.NoError(t, err)
		}
		require.Equal(t, tc.afterNext, in.Budget.Used()-tc.others, "%+v", tc)
		in.Rest()
		require.Equal(t, tc.atRest, in.Budget.Used()-tc.others, "%+v", tc)
	}
}

func TestAnnouncedLengthTakesLittleMemory(t *testing.T) {
	in := &Intake{From: source{bytes.NewReader([]byte("x"))}, Budget: NewBudget(1 << 30)}
	_, err := in.Next(16 * stepBytes)
	require.ErrorIs(t, err, io.ErrUnexpectedEOF)
	require.EqualValues(t, Modest, in.Budget.Used())
}
