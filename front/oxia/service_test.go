package oxia

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/gate"
)

func TestWhatEndsAWaitingStream(t *testing.T) {
	for want, end := range map[codes.Code]func(*service, func()){
		codes.Canceled:         func(_ *service, cancel func()) { cancel() },
		codes.Unavailable:      func(s *service, _ func()) { close(s.closing) },
		codes.DeadlineExceeded: func(*service, func()) {},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &service{closing: make(chan struct{})}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			require.True(t, s.pause(ctx, time.Second))
			time.AfterFunc(time.Second, func() { end(s, cancel) })
			require.False(t, s.pause(ctx, time.Hour))
			require.Equal(t, want, status.Code(s.ended(ctx)))
			require.Equal(t, want == codes.Unavailable, infoOf(s.ended(ctx)) != nil, "only then is the client to reconnect")
		})
	}
}

// The next user of a pooled request is another client.
func TestFreedRequestKeepsNothing(t *testing.T) {
	steps := []kv.Step{{Value: []byte("secret")}}
	c := &shardRequest{peer: "ada", request: gate.Request{Who: auth.Server}, write: kv.Update{Steps: steps}, wait: true, found: func(*kv.Record) {}}
	new(service).free(c)
	require.Equal(t, &shardRequest{write: kv.Update{Steps: []kv.Step{}}}, c)
	require.Zero(t, steps[0])
}
