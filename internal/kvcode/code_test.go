package kvcode

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
)

// TestCodes: what a client does after an error is decided by the class of its code.
func TestCodes(t *testing.T) {
	for err, want := range map[error]code.Class{
		kv.ErrNotLeader: code.ClassRetryElsewhere, kv.ErrForeign: code.ClassRetryElsewhere,
		kv.ErrBusy: code.ClassRetryHere, kv.ErrTimeout: code.ClassUnknownOutcome,
		kv.ErrNoSpace: code.ClassPermanent, kv.ErrTooLarge: code.ClassPermanent, kv.ErrInvalid: code.ClassPermanent,
		kv.ErrUnknown: codes[kv.ErrUnknown].Class(), kv.ErrOutdated: codes[kv.ErrOutdated].Class(), // of calls between servers
	} {
		require.Equal(t, err, kv.Class(fmt.Errorf("why: %w", err)))
		require.Equal(t, want, CodeOf(fmt.Errorf("why: %w", err)).Class(), err)
	}
	for _, class := range kv.Classes {
		require.Equal(t, class, ErrorOfCall(&code.Error{Code: CodeOf(class)}), "it must survive a hop")
	}
	require.Equal(t, code.OK, CodeOf(nil))
	require.Equal(t, code.Unknown, CodeOf(errors.New("of no class")))
	require.Equal(t, code.InconsistentState, CodeOf(code.Errorf(code.InconsistentState, "")))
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
	require.Equal(t, code.HandlerNotFound, CodeOf(ErrorOfCall(&code.Error{Code: code.HandlerNotFound})))
}
