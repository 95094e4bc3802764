package changes

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/crc32"
	"net/http"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/transfer"
)

// natsSink publishes changes to a stream of NATS JetStream, which has to exist. What comes
// again after a restart has the same message id: the stream leaves it out within its window
// of duplicates.
//
// Any message may fail or be retried while later ones are stored. To keep the order of a hash key,
// its next change is therefore sent only once the last is acknowledged. A wipe or drop concerns many
// keys, and is on its way alone.
type natsSink struct {
	conn      *nats.Conn
	js        jetstream.JetStream
	subject   string
	omitLarge bool
	// endless is set for a feed without --count. It waits for a server that is unreachable or busy, however long
	// that takes, and reports the wait through say.
	endless bool
	say     func(format string, args ...any)

	waits  []*natsMessage  // not acknowledged yet, the oldest first
	busy   map[string]bool // their hash keys
	lastID string
	// fresh has the hashes of the keys of which the stream has stored a message in this run, and
	// freshRule says that it has stored a wipe or drop. See overtaken.
	fresh     map[uint32]struct{}
	freshRule bool
}

// natsMessage is a change on its way.
type natsMessage struct {
	change  client.Change
	id      string
	line    []byte
	ack     jetstream.PubAckFuture
	sentAt  time.Time
	omitted bool // line lacks the value
	repeat  bool // the message before it was the same
}

const (
	natsTimeout = 10 * time.Second
	// natsWindow is how many messages may be on their way.
	natsWindow = 1024
	// A message is sent natsAttempts times, natsPause apart, which outlasts an election in NATS.
	natsAttempts = 6
	natsPause    = 2 * time.Second
	// natsPoll is how often a feed that waits for its connection checks it.
	natsPoll = 100 * time.Millisecond
	// freshHashes bounds natsSink.fresh. Keys that share a hash cost a needless duplicate at worst.
	freshHashes = 1 << 20
	// natsTooLarge is JetStream's error for a message beyond the max_msg_size of a stream.
	natsTooLarge jetstream.ErrorCode = 10054
)

// messageID is the same each time that a change is published to a subject. It includes the subject because a stream
// detects duplicates across all its subjects. Its length is bounded because JetStream limits the size of headers.
func messageID(subject string, c *client.Change) string {
	digest := sha256.Sum256([]byte(subject))
	return fmt.Sprintf("%s-%x", c.ID(), digest[:8])
}

// put publishes a change without waiting for it, but may wait for earlier ones.
func (s *natsSink) put(ctx context.Context, c *client.Change, line []byte) error {
	m := &natsMessage{change: *c, line: line, id: messageID(s.subject, c)}
	m.repeat, s.lastID = m.id == s.lastID, m.id
	if s.busy == nil {
		s.busy, s.fresh = map[string]bool{}, map[uint32]struct{}{}
	}
	for len(s.waits) > 0 && (m.isRule() || s.busy[string(c.HashKey)] || len(s.waits)+1 >= natsWindow) {
		if err := s.settleOldest(ctx); err != nil {
			return err
		}
	}
	if err := s.send(ctx, m); err != nil {
		return err
	}
	if s.waits, s.busy[string(c.HashKey)] = append(s.waits, m), true; m.isRule() {
		return s.settleOldest(ctx)
	}
	return nil
}

func (m *natsMessage) isRule() bool {
	return m.change.Kind == client.ChangeWipe || m.change.Kind == client.ChangeDrop
}

// awaitConnection blocks an endless feed while the library reconnects, or until ctx ends.
func (s *natsSink) awaitConnection(ctx context.Context) {
	if !s.endless || !s.conn.IsReconnecting() {
		return
	}
	s.say("lost the connection to NATS; waiting to reconnect")
	for s.conn.IsReconnecting() && ctx.Err() == nil {
		select {
		case <-time.After(natsPoll):
		case <-ctx.Done():
		}
	}
	if s.conn.IsConnected() {
		s.say("reconnected to NATS")
	}
}

func (s *natsSink) send(ctx context.Context, m *natsMessage) (err error) {
	s.awaitConnection(ctx)
	m.sentAt = time.Now()
	m.ack, err = s.js.PublishAsync(s.subject, m.line, jetstream.WithMsgID(m.id))
	switch {
	case errors.Is(err, nats.ErrMaxPayload):
		return s.sendWithoutValue(ctx, m, fmt.Sprintf("the server's max_payload of %d bytes", s.conn.MaxPayload()))
	case err != nil:
		return fmt.Errorf("publish: %w", err)
	}
	return nil
}

// sendWithoutValue deals with a message that exceeds a limit.
func (s *natsSink) sendWithoutValue(ctx context.Context, m *natsMessage, limit string) (err error) {
	if !s.omitLarge || m.omitted {
		return &cli.Refusal{Code: "TOO_LARGE", Exit: cli.ExitFailed,
			What: fmt.Sprintf("the change to hash key %.64q, sort key %.64q needs a message of %d bytes, which exceeds %s",
				m.change.HashKey, m.change.SortKey, len(m.line), limit),
			Try: "raise that limit, or add --omit_large to send such changes without their values; the next run resumes " +
				"at this change"}
	}
	if m.line, err = transfer.ChangeLineWithoutValue(&m.change); err != nil {
		return err
	}
	m.omitted = true
	return s.send(ctx, m)
}

// settleOldest waits until the stream has the oldest message, and sends it again if need be. It
// waits also after ctx has ended, so that the final checkpoint after Ctrl-C can still be taken.
func (s *natsSink) settleOldest(ctx context.Context) error {
	m := s.waits[0]
	attempt, rejections := 0, 0
	for {
		ack, err := m.await()
		// Waiting for a busy server must not use up the attempts that outlast its restart.
		waits := s.endless && isBusy(err)
		if waits {
			rejections++
		} else {
			attempt++
		}
		api, refused := errors.AsType[*jetstream.APIError](err)
		switch {
		case err == nil && !s.overtaken(m, ack):
			s.waits = s.waits[1:]
			delete(s.busy, string(m.change.HashKey))
			return nil
		case err == nil:
			m.id, m.repeat = m.id+"-"+rand.Text(), true
			err = s.send(ctx, m)
		case refused && api.ErrorCode == natsTooLarge:
			err = s.sendWithoutValue(ctx, m, "the stream's max_msg_size")
		case ctx.Err() == nil && (waits || (attempt < natsAttempts && mayHeal(err))):
			if waits && rejections == natsAttempts {
				s.say("NATS keeps rejecting messages because it is busy; still retrying")
			}
			// A whole window can fail at once, so the pause counts from the sending.
			time.Sleep(time.Until(m.sentAt.Add(natsPause)))
			err = s.send(ctx, m)
		default:
			err = fmt.Errorf("cannot publish a change to the stream for subject %s: %w", s.subject, err)
		}
		if err != nil {
			return err
		}
	}
}

func (m *natsMessage) await() (*jetstream.PubAck, error) {
	late := time.NewTimer(natsTimeout)
	defer late.Stop()
	select {
	case ack := <-m.ack.Ok():
		return ack, nil
	case err := <-m.ack.Err():
		return nil, err
	case <-late.C:
		return nil, context.DeadlineExceeded
	}
}

// isBusy reports whether the server has rejected a message because its backlog is full.
func isBusy(err error) bool {
	api, ok := errors.AsType[*jetstream.APIError](err)
	return ok && api.Code == http.StatusTooManyRequests
}

// mayHeal reports whether an error can be the result of an election, a restart or overload.
func mayHeal(err error) bool {
	if api, ok := errors.AsType[*jetstream.APIError](err); ok {
		return api.Code >= 500 || isBusy(err) || api.Code == 409 // 409: the first attempt is still being stored
	}
	return errors.Is(err, jetstream.ErrNoStreamResponse) || errors.Is(err, jetstream.ErrAsyncPublishTimeout) ||
		errors.Is(err, nats.ErrDisconnected) || errors.Is(err, context.DeadlineExceeded)
}

// overtaken notes an acknowledgement, and reports whether the message needs a new id. That is so if
// the stream drops it as a duplicate after it has stored an earlier change of its key, whose id had
// left the window or had never arrived. The older value would otherwise be the last.
func (s *natsSink) overtaken(m *natsMessage, ack *jetstream.PubAck) bool {
	hash := crc32.ChecksumIEEE(m.change.HashKey) % freshHashes
	_, fresh := s.fresh[hash]
	if ack.Duplicate {
		return !m.repeat && (fresh || s.freshRule || m.isRule() && len(s.fresh) > 0)
	}
	s.fresh[hash], s.freshRule = struct{}{}, s.freshRule || m.isRule()
	return false
}

func (s *natsSink) flush() error { return nil } // each is on its way

// keep waits until JetStream has acknowledged every message published so far.
func (s *natsSink) keep(ctx context.Context) (int64, error) {
	for len(s.waits) > 0 {
		if err := s.settleOldest(ctx); err != nil {
			return 0, err
		}
	}
	return 0, nil
}

func (s *natsSink) Close() error {
	s.conn.Close()
	return nil
}
