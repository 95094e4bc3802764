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

// natsSink publishes changes to an existing NATS JetStream stream. A change that is published again after a
// restart keeps its message ID, so JetStream discards the duplicate if it arrives within the stream's duplicate
// window.
//
// A message may fail or be retried while later messages are already being stored. To preserve the order within a
// hash key, the sink sends a change only after the previous change to the same hash key has been acknowledged. A
// wipe or drop affects many keys, so it is sent with no other message in flight.
type natsSink struct {
	conn      *nats.Conn
	js        jetstream.JetStream
	subject   string
	replay    string // see messageID
	omitLarge bool
	// endless is set for a feed without --count. Such a feed waits indefinitely for a server that is
	// unreachable or busy, and reports the wait through say.
	endless bool
	say     func(format string, args ...any)

	waits  []*natsMessage  // unacknowledged messages, oldest first
	busy   map[string]bool // hash keys of the unacknowledged messages
	lastID string
	// fresh contains the hashes of the keys for which the stream has stored a message during this run.
	// freshRule is set once the stream has stored a wipe or drop. See needsNewID.
	fresh     map[uint32]struct{}
	freshRule bool
}

// natsMessage is a change that has been published but not yet acknowledged.
type natsMessage struct {
	change  client.Change
	id      string
	line    []byte
	ack     jetstream.PubAckFuture
	sentAt  time.Time
	omitted bool // the value has been removed from line
	repeat  bool // same ID as the previous message
}

const (
	natsTimeout = 10 * time.Second
	// natsWindow is the maximum number of messages in flight.
	natsWindow = 1024
	// A message is sent up to natsAttempts times, natsPause apart, which is long enough to survive a leader
	// election in NATS.
	natsAttempts = 6
	natsPause    = 2 * time.Second
	// natsPoll is the interval for checking the connection while waiting for NATS to reconnect.
	natsPoll = 100 * time.Millisecond
	// freshHashes bounds the size of natsSink.fresh. At worst, a hash collision causes an unnecessary duplicate
	// message.
	freshHashes = 1 << 20
	// natsTooLarge is JetStream's error code for a message that exceeds the stream's max_msg_size.
	natsTooLarge jetstream.ErrorCode = 10054
)

// messageID returns the deterministic ID under which change c is published to subject. The ID includes the
// subject because a stream detects duplicates across all its subjects. Its length is bounded because
// JetStream limits the size of headers.
//
// A stream remembers IDs even after a purge, so a feed that publishes earlier changes again needs IDs of its own.
// replay is its checkpoint.Replay.
func messageID(subject, replay string, c *client.Change) string {
	digest := sha256.Sum256([]byte(subject + replay))
	return fmt.Sprintf("%s-%x", c.ID(), digest[:8])
}

// put publishes a change without waiting for its acknowledgement, but may block until earlier messages are
// acknowledged.
func (s *natsSink) put(ctx context.Context, c *client.Change, line []byte) error {
	m := &natsMessage{change: *c, line: line, id: messageID(s.subject, s.replay, c)}
	m.repeat, s.lastID = m.id == s.lastID, m.id
	if s.busy == nil {
		s.busy, s.fresh = map[string]bool{}, map[uint32]struct{}{}
	}
	for len(s.waits) > 0 && (m.isWipeOrDrop() || s.busy[string(c.HashKey)] || len(s.waits)+1 >= natsWindow) {
		if err := s.settleOldest(ctx); err != nil {
			return err
		}
	}
	if err := s.send(ctx, m); err != nil {
		return err
	}
	s.waits, s.busy[string(c.HashKey)] = append(s.waits, m), true
	if m.isWipeOrDrop() {
		return s.settleOldest(ctx)
	}
	return nil
}

func (m *natsMessage) isWipeOrDrop() bool {
	return m.change.Kind == client.ChangeWipe || m.change.Kind == client.ChangeDrop
}

// awaitConnection blocks until the NATS client has finished reconnecting or ctx is done. It returns
// immediately unless s.endless is set.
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

// sendWithoutValue handles a message that is too large. With --omit_large, it resends the change without the
// record's value. Otherwise it returns an error. The string parameter describes the exceeded size limit for the
// error message.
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

// settleOldest waits until the stream has acknowledged the oldest pending message, resending it if necessary.
// It keeps waiting after ctx is cancelled, so that the final checkpoint can still be taken after Ctrl-C.
func (s *natsSink) settleOldest(ctx context.Context) error {
	m := s.waits[0]
	attempt, rejections := 0, 0
	for {
		ack, err := m.await()
		// Retries against a busy server do not count as attempts, which are reserved for surviving a server
		// restart.
		waits := s.endless && isBusy(err)
		if waits {
			rejections++
		} else {
			attempt++
		}
		api, refused := errors.AsType[*jetstream.APIError](err)
		switch {
		case err == nil && !s.needsNewID(m, ack):
			s.waits = s.waits[1:]
			delete(s.busy, string(m.change.HashKey))
			return nil
		case err == nil:
			m.id, m.repeat = m.id+"-"+rand.Text(), true
			err = s.send(ctx, m)
		case refused && api.ErrorCode == natsTooLarge:
			err = s.sendWithoutValue(ctx, m, "the stream's max_msg_size")
		case ctx.Err() == nil && (waits || (attempt < natsAttempts && isTransient(err))):
			if waits && rejections == natsAttempts {
				s.say("NATS keeps rejecting messages because it is busy; still retrying")
			}
			// Measure the pause from the send time, so that the pauses do not add up when all in-flight messages
			// fail at once.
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

// isTransient reports whether err may be transient, that is, caused by a leader election, a restart or overload.
func isTransient(err error) bool {
	if api, ok := errors.AsType[*jetstream.APIError](err); ok {
		return api.Code >= 500 || isBusy(err) || api.Code == 409 // 409: the first attempt is still being stored
	}
	return errors.Is(err, jetstream.ErrNoStreamResponse) || errors.Is(err, jetstream.ErrAsyncPublishTimeout) ||
		errors.Is(err, nats.ErrDisconnected) || errors.Is(err, context.DeadlineExceeded)
}

// needsNewID records an acknowledgement, and reports whether the message must be resent with a new ID.
//
// After a restart, recent changes are published again. The stream may store an older change to a key, because it
// never received that change or no longer remembers its ID. The stream may then discard a newer change to the
// same key as a duplicate. Unless the newer change is resent, the older value ends up last in the stream.
func (s *natsSink) needsNewID(m *natsMessage, ack *jetstream.PubAck) bool {
	hash := crc32.ChecksumIEEE(m.change.HashKey) % freshHashes
	_, fresh := s.fresh[hash]
	if ack.Duplicate {
		return !m.repeat && (fresh || s.freshRule || (m.isWipeOrDrop() && len(s.fresh) > 0))
	}
	s.fresh[hash], s.freshRule = struct{}{}, s.freshRule || m.isWipeOrDrop()
	return false
}

func (s *natsSink) flush() error { return nil } // put does not buffer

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
