package client

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
)

func TestBinsFailUnlessTheServerPinsTheTable(t *testing.T) {
	for _, c := range []struct {
		answer string
		err    error
	}{
		{"ok", nil},
		{"ERROR:4:number must be the number of a table", ErrInvalidArgument},
		{"ERROR:250:replaced", ErrTableReplaced},
		{"nonsense", ErrProtocol},
	} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			defer near.Close()
			go func() { _, _ = io.Copy(io.Discard, far) }()
			reply := append(aerospike.AppendFrameHeader(nil, aerospike.TypeInfo), c.answer...)
			aerospike.EndFrame(reply, 0)
			b := &Bins{table: "t", timeouts: defaults().timeouts, nc: near, in: bufio.NewReader(bytes.NewReader(reply))}
			var p pin
			p.settle(7)
			require.ErrorIs(t, b.pinConnection(t.Context(), &p), c.err, c.answer)
		})
	}
}
