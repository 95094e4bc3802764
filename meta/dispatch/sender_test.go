package dispatch

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/frame"
)

func TestWhoseTimeoutIsBelieved(t *testing.T) {
	for name, tc := range map[string]struct {
		header frame.Header
		want   bool
	}{
		"Arion's client":                 {frame.Header{Reroutes: true, TimeoutMS: 500}, true},
		"Arion's client without a limit": {frame.Header{Reroutes: true}, false},
		"a client of Pegasus":            {frame.Header{TimeoutMS: 3}, false},
	} {
		ctx := noteSenderDeadline(t.Context(), &tc.header)
		_, cutShort := ctx.Deadline()
		require.False(t, cutShort, name)
		awaited, cancel := withSenderDeadline(ctx)
		_, ends := awaited.Deadline()
		cancel()
		require.Equal(t, tc.want, ends, name)
	}
}
