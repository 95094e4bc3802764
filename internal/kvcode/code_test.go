package kvcode

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/code"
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
	require.Equal(t, code.OK, CodeOf(nil))
	require.Equal(t, code.Unknown, CodeOf(errors.New("of no class")))
	require.Equal(t, code.InconsistentState, CodeOf(code.Errorf(code.InconsistentState, "")))
}
