package command

import (
	"context"
	"io"
	"testing"
	"testing/synctest"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
)

// fakeStream acknowledges every message, refuses it, or keeps silent.
type fakeStream struct {
	jetstream.JetStream
	refusal error
	silent  bool
}

type fakeAck struct {
	jetstream.PubAckFuture
	ok  chan *jetstream.PubAck
	err chan error
}

func (a fakeAck) Ok() <-chan *jetstream.PubAck { return a.ok }
func (a fakeAck) Err() <-chan error            { return a.err }

func (s fakeStream) PublishAsync(string, []byte, ...jetstream.PublishOpt) (jetstream.PubAckFuture, error) {
	a := fakeAck{ok: make(chan *jetstream.PubAck, 1), err: make(chan error, 1)}
	if s.refusal != nil {
		a.err <- s.refusal
	} else if !s.silent {
		a.ok <- new(jetstream.PubAck)
	}
	return a, nil
}

// The cursor is written when keep succeeds, also after an interrupt.
func TestNATSKeepsOnlyWhatWasAcknowledged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, interrupt := context.WithCancel(t.Context())
		interrupt()
		for stream, want := range map[fakeStream]error{{}: nil, {refusal: io.ErrShortWrite}: io.ErrShortWrite, {silent: true}: context.DeadlineExceeded} {
			out := &natsSink{js: stream}
			require.NoError(t, out.put(ctx, new(client.Change), nil))
			_, err := out.keep(ctx)
			require.ErrorIs(t, err, want)
		}
	})
}

func TestNATSWindowIsBounded(t *testing.T) {
	out := &natsSink{js: fakeStream{}}
	for range 3 * natsWindow {
		require.NoError(t, out.put(t.Context(), new(client.Change), nil))
		require.Less(t, len(out.waits), natsWindow)
	}
}
