package kv

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestClassLooksThroughWrapping(t *testing.T) {
	for _, class := range []error{ErrNotLeader, ErrBusy, ErrTimeout, ErrForeign, ErrDenied, ErrForbidden, ErrNoSpace, ErrTooLarge, ErrInvalid, ErrUnknown, ErrOutdated} {
		require.Same(t, class, Class(fmt.Errorf("shard 2.7: %w", errors.Join(context.Canceled, class))))
		require.NoError(t, Class(errors.New(class.Error())), "the text does not count")
	}
	require.NoError(t, Class(nil))
}

// Numbers come from other servers and from damaged logs, and are put into error messages.
func TestEveryNumberHasAName(t *testing.T) {
	require.Equal(t, "ok late status(10) status(255)", fmt.Sprint(OK, Late, Late+1, Status(255)))
	require.Equal(t, "put txn step unknown unknown", fmt.Sprint(KindPut, KindTxnStep, Kind(0), KindDurable+1))
}
