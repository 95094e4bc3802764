package kvrpc

import (
	"context"
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
)

func TestRefusalKeepsItsClass(t *testing.T) {
	for _, class := range kv.Classes {
		require.Equal(t, class, ErrorOfCall(&code.Error{Code: kvcode.CodeOf(class)}), "it must survive a hop")
	}
}

// A forwarded write may be repeated only if it surely has not left.
func TestUnansweredCallHasAnUnknownOutcome(t *testing.T) {
	for err, want := range map[error]error{
		rpc.ErrUnreachable: kv.ErrNotLeader, rpc.ErrConnectionLost: kv.ErrTimeout, rpc.ErrPoolClosed: kv.ErrTimeout,
		context.Canceled: kv.ErrTimeout, io.ErrUnexpectedEOF: kv.ErrTimeout,
	} {
		require.Equal(t, want, kv.Class(ErrorOfCall(fmt.Errorf("call: %w", err))), err)
	}
	require.NoError(t, ErrorOfCall(nil))
	require.Equal(t, code.HandlerNotFound, kvcode.CodeOf(ErrorOfCall(&code.Error{Code: code.HandlerNotFound})))
}
