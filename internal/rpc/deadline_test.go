package rpc

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/frame"
)

func TestOnlyOurOwnSendersHaveDeadlines(t *testing.T) {
	const readAt, now = int64(time.Second), int64(2 * time.Second)
	for name, c := range map[string]struct {
		frame.Header
		want int64
	}{
		"a client of Pegasus":     {frame.Header{TimeoutMS: 100, ThreadHash: -1}, 0},
		"no timeout":              {frame.Header{Reroutes: true}, 0},
		"a negative one":          {frame.Header{Reroutes: true, TimeoutMS: -5}, 0},
		"without a clock":         {frame.Header{Reroutes: true, TimeoutMS: 3000, ThreadHash: 7919}, 4 * readAt},
		"a hedged or traced call": {frame.Header{NameTag: 1, TimeoutMS: 3000}, 4 * readAt},
	} {
		require.Equal(t, c.want, (&conn{readAt: readAt}).deadlineOf(&c.Header, now), name)
	}
}

func TestDeadlineCountsFromWhenARequestWasSent(t *testing.T) {
	var c conn
	deadline := func(sent, read time.Duration) time.Duration {
		b := request(rpcEcho, 1, text("x"))
		frame.SetRoute(b, frame.Route{TableID: 1, NameTag: 1, TimeoutMS: 250, SentMS: frame.Stamp(time.Hour + sent)})
		h, _, err := frame.ParseRequest(b)
		require.NoError(t, err)
		return time.Duration(c.deadlineOf(&h, int64(read)))
	}
	require.Equal(t, 250*time.Millisecond, deadline(0, 0))
	require.InDelta(t, 260*time.Millisecond, deadline(10*time.Millisecond, time.Second), float64(time.Millisecond))
}
