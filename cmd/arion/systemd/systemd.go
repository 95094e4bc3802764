// Package systemd notifies the service manager when a server is ready, as units with Type=notify require.
// Each notification is a datagram of KEY=VALUE lines, sent to the socket named by NOTIFY_SOCKET.
package systemd

import (
	"context"
	"net"
	"os"
	"strings"
	"time"

	"github.com/sirupsen/logrus"
)

const (
	// The server's readiness is polled every startingPoll until start-up completes, and every runningPoll
	// afterwards.
	startingPoll = 100 * time.Millisecond
	runningPoll  = 2 * time.Second
	// firstStartWait is how long a server without data waits before reporting that it has started, even if it
	// is not ready. A new cluster becomes ready only once all its meta servers are running, so without this
	// limit a script that starts them one at a time would hang.
	firstStartWait = 10 * time.Second
	// sendTimeout keeps an unresponsive service manager from blocking shutdown.
	sendTimeout = 5 * time.Second
)

// Report sends status notifications to the service manager until ctx is done. It reports start-up as complete
// once ready returns nil or, if this is the server's first start, after firstStartWait at the latest. Any
// error from ready, during or after start-up, is shown by systemctl status. Report returns immediately if
// there is no service manager.
func Report(ctx context.Context, ready func() error, first bool, log logrus.FieldLogger) {
	socket := os.Getenv("NOTIFY_SOCKET")
	if socket == "" {
		return
	}
	warned := false
	report(ctx, ready, first, func(message string) bool {
		err := send(socket, message)
		if err != nil && !warned {
			warned = true
			log.WithError(err).Warn("cannot send the server's status to systemd")
		}
		return err == nil
	})
}

// report passes a status message to the tell callback whenever the server's state changes. If the callback
// returns false, the message is sent again later.
func report(ctx context.Context, ready func() error, first bool, tell func(message string) bool) {
	began, started, told := time.Now(), false, ""
	for ctx.Err() == nil {
		err := ready()
		message, pause := "STATUS=serving", startingPoll
		if err != nil {
			message = "STATUS=not ready: " + strings.ReplaceAll(err.Error(), "\n", "; ")
		}
		if started = started || err == nil || first && time.Since(began) >= firstStartWait; started {
			message, pause = "READY=1\n"+message, runningPoll
		}
		if message != told && tell(message) {
			told = message
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
	tell("STOPPING=1\nSTATUS=stopping")
}

func send(socket, message string) error {
	conn, err := net.Dial("unixgram", socket)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(sendTimeout)); err != nil {
		return err
	}
	_, err = conn.Write([]byte(message))
	return err
}
