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

func TestOnlyAnUnknownCommandLeavesBinsUnpinned(t *testing.T) {
	for _, c := range []struct {
		answer   string
		err      error
		unpinned bool
	}{
		{"ok", nil, false},
		{"ERROR:4:unrecognized command", nil, true}, //nolint:misspell // as release 0.11.0 answers
		{"ERROR:4:number must be the number of a table", ErrInvalidArgument, false},
		{"ERROR:250:replaced", ErrTableReplaced, false},
		{"nonsense", ErrProtocol, false},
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
			require.Equal(t, c.unpinned, b.checksTable, c.answer)
		})
	}
}
