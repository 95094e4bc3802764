// Package systemd tells the service manager when a server is ready, as units of Type=notify expect.
// The protocol is a datagram of KEY=VALUE lines to the socket that NOTIFY_SOCKET names.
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
	// startingPoll is how often a server is asked until it is ready, and runningPoll afterwards.
	startingPoll = 100 * time.Millisecond
	runningPoll  = 2 * time.Second
	// firstStartWait bounds the wait of a server without data. A new cluster becomes ready only once
	// all its meta servers run, so a script that starts them one after the other would wait for ever.
	firstStartWait = 10 * time.Second
	// sendTimeout keeps a manager that does not read from holding up a stop.
	sendTimeout = 5 * time.Second
)

// Report keeps the service manager informed until ctx ends. The start is complete once ready returns
// nil, or for the first start of a server after firstStartWait at the latest. Whatever ready objects
// to, then or later, is shown by systemctl status. Without a manager, Report returns at once.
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

// report sends each change of state, and repeats a message that tell could not deliver.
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
