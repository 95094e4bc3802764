package oxia

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

func TestClientThatAnswersNoPingIsDropped(t *testing.T) {
	skip.IfShort(t)
	n, _ := alone(t)
	front := New(Options{Gate: n.Gate, Router: n.Router, Inventory: n.Inventory, Clock: n.Clock, MaxBytes: 64 << 20, Log: obs.Discard(), pingAfter: time.Second})
	c, err := net.Dial("tcp", n.Listen(n.Port(rpc.NewMux(), front), "root"))
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	const preface, noSettings, ping = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "\x00\x00\x00\x04\x00\x00\x00\x00\x00", "\x00\x00\x08\x06\x00"
	_, err = io.WriteString(c, preface+noSettings)
	require.NoError(t, err)
	require.NoError(t, c.SetDeadline(time.Now().Add(gatetest.Patience)))
	frames, err := io.ReadAll(c)
	require.NoError(t, err)
	require.Contains(t, string(frames), ping)
}
