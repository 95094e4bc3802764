package memnet

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSilencedConnectionStaysOpen(t *testing.T) {
	Run(t, func(t *testing.T, n *Network) {
		a, _, near, far := pair(t, n)
		began := time.Now()
		a.Silence(a.Connections())
		send(t, near, "lost")
		_, err := far.Read(make([]byte, 1))
		require.ErrorIs(t, err, syscall.ETIMEDOUT)
		require.Equal(t, keepAliveLimit, time.Since(began))

		require.NoError(t, far.Close())
		send(t, near, "lost")
		send(t, near, "and no reset comes back")
		_, err = near.Read(make([]byte, 1))
		require.ErrorIs(t, err, syscall.ETIMEDOUT)
		require.Equal(t, retransmissionLimit, time.Since(began))
	})
}

func TestStreamStallsAtALargeWrite(t *testing.T) {
	Run(t, func(t *testing.T, n *Network) {
		a, b, near, far := pair(t, n)
		n.SetLink(a, b, Link{MTU: 10})
		large := strings.Repeat("x", 11)
		for _, text := range []string{"small", large, "behind"} {
			send(t, near, text)
		}
		got, err := receive(t, far, 6)
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		require.Equal(t, "small", got)
		n.Heal()
		got, _ = receive(t, far, 17)
		require.Equal(t, large+"behind", got)
	})
}

func TestStalledStreamWaitsForItsRetransmission(t *testing.T) {
	Run(t, func(t *testing.T, n *Network) {
		a, b, near, far := pair(t, n)
		n.UseBackoff()
		n.SetLink(a, b, Link{Cut: true})
		began := time.Now()
		send(t, near, "late")
		time.AfterFunc(30*time.Second, n.Heal)
		got, _ := receive(t, far, 4)
		require.Equal(t, "late", got)
		require.Equal(t, 255*firstRetransmission, time.Since(began))
	})
}
