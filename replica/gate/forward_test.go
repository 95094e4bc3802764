package gate

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
)

func TestRetry(t *testing.T) {
	read, write, once := Retry{}, Retry{Write: true}, Retry{Write: true, Once: true}
	for name, tc := range map[string]struct {
		Retry
		attempts []error // exactly these are made
		want     error
	}{
		"leader is found":             {write, []error{kv.ErrNotLeader, kv.ErrForeign, kv.ErrUnknown, nil}, nil},
		"refusal is final":            {once, []error{kv.ErrNotLeader, kv.ErrNoSpace}, kv.ErrNoSpace},
		"busy is for the client":      {read, []error{kv.ErrBusy}, kv.ErrBusy},
		"busy is waited out":          {Retry{Busy: true}, []error{kv.ErrBusy, nil}, nil},
		"read is repeated":            {read, []error{kv.ErrTimeout, nil}, nil},
		"write in doubt is not":       {write, []error{kv.ErrTimeout}, kv.ErrTimeout},
		"unless it has an id":         {once, []error{kv.ErrTimeout, kv.ErrNotLeader, nil}, nil},
		"refusal does not end doubt":  {once, []error{kv.ErrTimeout, kv.ErrDenied}, kv.ErrTimeout},
		"read leaves no doubt behind": {read, []error{kv.ErrTimeout, kv.ErrDenied}, kv.ErrDenied},
	} {
		synctest.Test(t, func(t *testing.T) {
			tc.Until = time.Now().Add(Patience)
			last := len(tc.attempts) - 1
			for i, err := range tc.attempts {
				require.Equal(t, i < last, tc.Again(t.Context(), err), "%s: attempt %d", name, i)
			}
			require.Equal(t, tc.want, kv.Class(tc.Outcome(tc.attempts[last])), name)
		})
	}
}

func TestRetryEnds(t *testing.T) {
	for _, tc := range []struct {
		Retry
		always, want error
		after        time.Duration
	}{
		{Retry{Write: true}, kv.ErrNotLeader, kv.ErrNotLeader, Patience},
		{Retry{}, kv.ErrTimeout, kv.ErrBusy, Patience},
		{Retry{Write: true, Once: true}, kv.ErrTimeout, kv.ErrTimeout, DoubtPatience},
	} {
		synctest.Test(t, func(t *testing.T) {
			begin := time.Now()
			for tc.Until = begin.Add(Patience); tc.Again(t.Context(), tc.always); {
			}
			require.WithinRange(t, time.Now(), begin.Add(tc.after-maxPause), begin.Add(tc.after))
			require.Equal(t, tc.want, kv.Class(tc.Outcome(tc.always)))
		})
	}
	synctest.Test(t, func(t *testing.T) {
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		r := Retry{Until: time.Now().Add(Patience)}
		require.False(t, r.Wait(ended), "the client has gone")
		r.Stop = ended.Done()
		require.False(t, r.Wait(t.Context()), "the server closes")
	})
}

func TestSilentLeaderIsWaitedForUntilItIsDeposed(t *testing.T) {
	for successor, want := range map[int64]time.Duration{2: AnswerTimeout, 3: leaderTimeout, 1: leaderTimeout} {
		synctest.Test(t, func(t *testing.T) {
			h := heard{says(1, 2, 1), says(2, 2, 1), says(3, 2, 1)}
			g, begin := h.seenBy(10), time.Now()
			g.ShardAt(0, 0)
			h[0] = says(1, successor, 2)
			ctx, cancel := g.whileLeading(t.Context(), 0, 0, "20", "20")
			defer cancel()
			<-ctx.Done()
			require.Equal(t, want, time.Since(begin), successor)
			time.Sleep(time.Second) // the watch ends
		})
	}
}
