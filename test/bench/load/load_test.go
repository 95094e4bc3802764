package load

import (
	"bufio"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRedisRequests(t *testing.T) {
	require.Equal(t, "*2\r\n$3\r\nGET\r\n$15\r\nuser-0000000007\r\n", string(Redis(false, HashKey, 3).Request(nil, 7)))
	set := Redis(true, HashKey, 3).Request(nil, 7)
	require.Equal(t, AppendCommand(nil, "SET", "user-0000000007", string(set[len(set)-5:][:3])), set)
}

func TestRedisRepliesAreReadWhole(t *testing.T) {
	in := bufio.NewReader(strings.NewReader("+OK\r\n*2\r\n$1\r\n\n\r\n$0\r\n\r\n:7\r\n-ERR busy\r\n*2\r\n$-1\r\n:1\r\n?\r\n"))
	for _, want := range []error{nil, nil, nil, Failure("ERR busy"), ErrMissing} {
		require.ErrorIs(t, ReadReply(in), want)
	}
	require.ErrorContains(t, ReadReply(in), "unexpected reply")
	require.ErrorIs(t, ReadReply(in), io.EOF)
}

func TestEachCallIsMadeOnceAndOnlyAFailureIsTolerated(t *testing.T) {
	made, errs := make([]int, 1000), map[int]error{7: ErrMissing}
	call := func(n int) error {
		made[n]++
		return errs[n]
	}
	p := Plan{Callers: 3, Calls: len(made)}
	r, err := p.Repeat(t.Context(), call)
	require.NoError(t, err)
	require.Equal(t, slices.Repeat([]int{1}, len(made)), made)
	require.Equal(t, []int64{999, 1}, []int64{r.Operations, r.Failed})
	errs[8] = io.EOF
	_, err = p.Repeat(t.Context(), call)
	require.ErrorIs(t, err, io.EOF)
}

func TestPacedTurnsAddUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var turns []*Result
		for _, rate := range []float64{0, 20} {
			r, err := Plan{Callers: 1, Length: time.Second, Rate: rate}.Repeat(t.Context(), func(int) error {
				time.Sleep(100 * time.Millisecond)
				return nil
			})
			require.NoError(t, err)
			r.Cores = 2
			turns = append(turns, r)
		}
		r := Join(turns)
		require.Equal(t, []float64{3, 10, 2}, []float64{r.Seconds, r.PerSecond, r.Cores})
		require.InEpsilon(t, 1.05e6, r.Max, 0.01, "latency counts from when a call was due")
	})
}
