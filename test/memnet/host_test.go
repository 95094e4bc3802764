package memnet

import (
	"context"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const serverAddress = "127.1.0.2:80"

// pair returns two hosts and the ends of a connection from the first to the second.
func pair(t *testing.T, n *Network) (a, b *Host, near, far net.Conn) {
	a, b = n.Host(netip.MustParseAddr("127.1.0.1")), n.Host(netip.MustParseAddr("127.1.0.2"))
	l, err := b.Listen("tcp", serverAddress)
	require.NoError(t, err)
	near, err = a.Dial(t.Context(), "tcp", serverAddress)
	require.NoError(t, err)
	far, err = l.Accept()
	require.NoError(t, err)
	return a, b, near, far
}

func send(t *testing.T, c net.Conn, text string) {
	_, err := io.WriteString(c, text)
	require.NoError(t, err)
}

// receive waits for up to a minute.
func receive(t *testing.T, c net.Conn, n int) (string, error) {
	require.NoError(t, c.SetReadDeadline(time.Now().Add(time.Minute)))
	b := make([]byte, n)
	n, err := io.ReadFull(c, b)
	return string(b[:n]), err
}

func TestCutStallsOneDirection(t *testing.T) {
	Run(t, func(t *testing.T, n *Network) {
		a, b, near, far := pair(t, n)
		n.SetLink(a, b, Link{Cut: true})
		send(t, near, "there")
		send(t, far, "back")
		got, _ := receive(t, near, 4)
		require.Equal(t, "back", got)
		_, err := receive(t, far, 5)
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err = a.Dial(ctx, "tcp", serverAddress)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		time.AfterFunc(time.Second, n.Heal)
		got, _ = receive(t, far, 5)
		require.Equal(t, "there", got)
	})
}

func TestStreamsStayInOrder(t *testing.T) {
	Run(t, func(t *testing.T, n *Network) {
		a, b, near, far := pair(t, n)
		n.SetLink(a, b, Link{Loss: 0.2, Duplicate: 0.5, Delay: time.Second, Jitter: time.Second})
		const text = "abcdefghijklmnopqrstuvwxyz"
		start := time.Now()
		for _, letter := range text {
			send(t, near, string(letter))
		}
		require.NoError(t, near.Close())
		got, err := receive(t, far, 100)
		require.Equal(t, text, got)
		require.ErrorIs(t, err, io.ErrUnexpectedEOF)
		require.Greater(t, time.Since(start), time.Second)
	})
}

func TestPacketsAreLostAndDuplicated(t *testing.T) {
	Run(t, func(t *testing.T, n *Network) {
		a, b, _, _ := pair(t, n)
		from, err := a.ListenPacket("udp", ":0")
		require.NoError(t, err)
		for link, want := range map[Link]int{{}: 400, {Cut: true}: 0, {Loss: 0.5}: 200, {Duplicate: 0.5}: 600} {
			to, err := b.ListenPacket("udp", serverAddress)
			require.NoError(t, err)
			n.SetLink(a, b, link)
			for range 400 {
				_, err := from.WriteTo([]byte("p"), to.LocalAddr())
				require.NoError(t, err)
			}
			require.InDelta(t, want, len(to.(*socket).packets), float64(want)/5, "%+v", link)
			require.NoError(t, to.Close())
		}
	})
}

func TestPeersHearOfACrashButNotOfAPowerFailure(t *testing.T) {
	Run(t, func(t *testing.T, n *Network) {
		a, b, near, _ := pair(t, n)
		b.Crash()
		_, err := receive(t, near, 1)
		require.ErrorIs(t, err, io.EOF)
		_, err = a.Dial(t.Context(), "tcp", serverAddress)
		require.ErrorIs(t, err, syscall.ECONNREFUSED)
		b.Boot()

		_, _, near, _ = pair(t, n)
		b.PowerOff()
		_, err = receive(t, near, 1)
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		b.Boot()
		_, err = receive(t, near, 1)
		require.ErrorIs(t, err, syscall.ECONNRESET)
	})
}
