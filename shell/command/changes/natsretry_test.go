package changes

import (
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"
)

// busyStream rejects its first messages as a server with a full backlog does.
func busyStream(rejections int) *scriptedStream {
	return &scriptedStream{answer: func(string) (bool, error) {
		if rejections == 0 {
			return false, nil
		}
		rejections--
		return false, &jetstream.APIError{Code: http.StatusTooManyRequests, Description: "too many requests"}
	}}
}

func TestNATSRetriesWhileTheServerIsBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		require.NoError(t, publish(t, &natsSink{js: busyStream(natsAttempts - 1)}, "a1"))
		require.ErrorContains(t, publish(t, &natsSink{js: busyStream(natsAttempts)}, "a1"), "too many requests")

		stream, notices := busyStream(100), 0
		endless := &natsSink{conn: new(nats.Conn), js: stream, endless: true, say: func(string, ...any) { notices++ }}
		require.NoError(t, publish(t, endless, "a1", "a2"))
		require.Equal(t, []string{"a1", "a2"}, stream.stored)
		require.Equal(t, 1, notices)
	})
}

func TestNATSRetriesAfterABusyServerHasRestarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stream, restarted := busyStream(2*natsAttempts), false
		busy := stream.answer
		stream.answer = func(line string) (bool, error) {
			if duplicate, err := busy(line); err != nil || restarted {
				return duplicate, err
			}
			restarted = true
			return false, nats.ErrDisconnected
		}
		endless := &natsSink{conn: new(nats.Conn), js: stream, endless: true, say: func(string, ...any) {}}
		require.NoError(t, publish(t, endless, "a1"))
		require.Equal(t, []string{"a1"}, stream.stored)
	})
}

func TestNATSPausesOnceForMessagesThatFailedTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		require.NoError(t, publish(t, &natsSink{js: busyStream(3)}, "a1", "b1", "c1"))
		require.Equal(t, natsPause, time.Since(began))
	})
}

func TestNATSReconnectsWithoutALimit(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = l.Close() }()
	go func() {
		if conn, err := l.Accept(); err == nil {
			serveJetStream(conn)
		}
	}()
	out, err := openNATS("nats://" + l.Addr().String() + "/arion.users")
	require.NoError(t, err)
	defer func() { _ = out.Close() }()
	require.Negative(t, out.conn.Opts.MaxReconnect)
}
