package command

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/arionkv/arion/client"
)

// natsSink publishes changes to a stream of NATS JetStream, which has to exist. What comes
// again after a restart has the same message id: the stream leaves it out within its window
// of duplicates.
type natsSink struct {
	conn    *nats.Conn
	js      jetstream.JetStream
	subject string
	waits   []jetstream.PubAckFuture
}

const (
	natsTimeout = 10 * time.Second
	// natsWindow is how many messages may be on their way.
	natsWindow = 1024
)

func openNATS(to string) (sink, error) {
	u, err := url.Parse(to)
	subject := ""
	if err == nil {
		subject, u.Path = strings.Trim(u.Path, "/"), ""
	}
	if err != nil || subject == "" {
		return nil, usagef("--to " + quoted(to) + " names no subject: nats://HOST:PORT/SUBJECT")
	}
	conn, err := nats.Connect(u.String(), nats.Name("arion changes"), nats.Timeout(natsTimeout))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", u.Redacted(), err)
	}
	js, err := jetstream.New(conn, jetstream.WithPublishAsyncMaxPending(natsWindow))
	if err != nil {
		conn.Close()
		return nil, err
	}
	return &natsSink{conn: conn, js: js, subject: subject}, nil
}

// put publishes a change without waiting, unless natsWindow are unacknowledged. The message ID
// consists of the fields that identify a change in the feed, so a repetition has the same one.
//
// A wipe or drop from before a split arrives once for each new shard. Those parts differ only in
// their slots, and the stream must keep them all.
func (s *natsSink) put(ctx context.Context, c *client.Change, line []byte) error {
	id := fmt.Sprintf("%x-%x-%d-%x-%x-%x", c.Group, c.Version, c.Place, c.Key, c.Slots.From, c.Slots.To)
	f, err := s.js.PublishAsync(s.subject, line, jetstream.WithMsgID(id))
	if err != nil {
		return fmt.Errorf("publish: %w", err)
	}
	if s.waits = append(s.waits, f); len(s.waits) < natsWindow {
		return nil
	}
	_, err = s.keep(ctx)
	return err
}

func (s *natsSink) flush() error { return nil } // each is on its way

// keep waits until JetStream has acknowledged every message published so far. It ignores the
// cancellation of ctx so that the final checkpoint after Ctrl-C can still be taken.
func (s *natsSink) keep(ctx context.Context) (int64, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), natsTimeout)
	defer cancel()
	for _, f := range s.waits {
		select {
		case <-f.Ok():
		case err := <-f.Err():
			return 0, fmt.Errorf("the stream has not taken a change: %w", err)
		case <-ctx.Done():
			return 0, fmt.Errorf("the stream does not answer: %w", ctx.Err())
		}
	}
	s.waits = s.waits[:0]
	return 0, nil
}

func (s *natsSink) Close() error {
	s.conn.Close()
	return nil
}
