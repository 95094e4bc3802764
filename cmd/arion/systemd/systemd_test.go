package systemd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/require"
)

// messages runs a server for three minutes that is ready only in the second. The first lost messages
// do not arrive.
func messages(t *testing.T, first bool, lost int) (got []string) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute-time.Millisecond)
		defer cancel()
		began := time.Now()
		report(ctx, func() error {
			if time.Since(began)/time.Minute != 1 {
				return errors.New("no leader\nREADY=1")
			}
			return nil
		}, first, func(message string) bool {
			if lost--; lost >= 0 {
				return false
			}
			got = append(got, fmt.Sprint(time.Since(began).Round(startingPoll), " ", message))
			return true
		})
	})
	return got
}

func TestRestartWaitsUntilTheServerIsReady(t *testing.T) {
	require.Equal(t, []string{
		"0s STATUS=not ready: no leader; READY=1",
		"1m0s READY=1\nSTATUS=serving",
		"2m0s READY=1\nSTATUS=not ready: no leader; READY=1",
		"3m0s STOPPING=1\nSTATUS=stopping",
	}, messages(t, false, 0))
}

func TestFirstStartDoesNotWaitForTheOtherMachines(t *testing.T) {
	require.Equal(t, "10s READY=1\nSTATUS=not ready: no leader; READY=1", messages(t, true, 0)[1])
}

func TestLostMessageIsRepeated(t *testing.T) {
	require.Equal(t, "200ms STATUS=not ready: no leader; READY=1", messages(t, false, 2)[0])
}

func TestMessagesReachTheSocket(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	manager, err := net.ListenPacket("unixgram", path)
	require.NoError(t, err)
	defer func() { require.NoError(t, manager.Close()) }()
	t.Setenv("NOTIFY_SOCKET", path)
	ctx, stop := context.WithCancel(t.Context())
	Report(ctx, func() error { stop(); return nil }, false, logrus.New())
	for _, want := range []string{"READY=1\nSTATUS=serving", "STOPPING=1\nSTATUS=stopping"} {
		b := make([]byte, 100)
		n, _, err := manager.ReadFrom(b)
		require.NoError(t, err)
		require.Equal(t, want, string(b[:n]))
	}
}
