package changes

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"testing"
	"testing/synctest"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/key"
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

func (a fakeAck) Err() <-chan error { return a.err }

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

// serveJetStream plays a stream for one connection. It acknowledges every message, drops those
// whose ID it has seen, and returns the others as "subject payload".
func serveJetStream(conn net.Conn) (stored []string) {
	defer conn.Close()
	fmt.Fprint(conn, `INFO {"headers":true,"max_payload":65536}`+"\r\n")
	in, seen := bufio.NewReader(conn), map[string]bool{}
	for line, err := in.ReadString('\n'); err == nil; line, err = in.ReadString('\n') {
		var subject, inbox string
		var headerLen, totalLen int64
		if line == "PING\r\n" {
			fmt.Fprint(conn, "PONG\r\n")
		}
		if _, err := fmt.Sscanf(line, "HPUB %s %s %d %d", &subject, &inbox, &headerLen, &totalLen); err != nil {
			continue
		}
		message, _ := io.ReadAll(io.LimitReader(in, totalLen))
		if id := string(message[:headerLen]); !seen[id] { // the ID is the only header
			seen[id] = true
			stored = append(stored, subject+" "+string(message[headerLen:]))
		}
		const ack = `{"stream":"s","seq":1}`
		fmt.Fprintf(conn, "MSG %s 1 %d\r\n%s\r\n", inbox, len(ack), ack)
	}
	return stored
}

// The stream drops messages by their IDs. A repeated change must have the same ID, and two
// different changes must never share one.
func TestNATSDropsOnlyRepeatedChanges(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	stored := make(chan []string, 1)
	go func() {
		if conn, err := l.Accept(); err == nil {
			stored <- serveJetStream(conn)
		}
	}()
	out, err := openNATS("nats://" + l.Addr().String() + "/arion.users")
	require.NoError(t, err)

	var want []string
	for name, change := range map[string]client.Change{
		"a record":               {},
		"another group":          {Group: 1},
		"another version":        {Version: 1},
		"another place":          {Place: 1},
		"another key":            {Key: []byte{1}},
		"wipe of the lower half": {Kind: client.ChangeWipe, Version: 2, Slots: key.Slots{To: key.SlotCount / 2}},
		"wipe of the upper half": {Kind: client.ChangeWipe, Version: 2, Slots: key.Slots{From: key.SlotCount / 2, To: key.SlotCount}},
	} {
		require.NoError(t, out.put(t.Context(), &change, []byte(name)))
		require.NoError(t, out.put(t.Context(), &change, []byte("repeated")))
		want = append(want, "arion.users "+name)
	}
	_, err = out.keep(t.Context())
	require.NoError(t, err)
	require.NoError(t, out.Close())
	require.Equal(t, want, <-stored)
}

func TestMessageIDsDifferBySubjectAndReplay(t *testing.T) {
	c := new(client.Change)
	require.NotEqual(t, messageID("one", "", c), messageID("two", "", c))
	require.NotEqual(t, messageID("one", "", c), messageID("one", "R", c))
}

// Errors end up in logs, which must not get the password of the URL.
func TestUnreachableNATSIsNamedWithoutItsPassword(t *testing.T) {
	_, err := openNATS("nats://ada:secret@127.0.0.1:1/subject")
	require.ErrorContains(t, err, "127.0.0.1:1")
	require.NotContains(t, err.Error(), "secret")
}
