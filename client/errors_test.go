package client_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/test/fakekv"
)

func TestSentinelOfEachRefusal(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for want, refusals := range map[error][]code.Code{
			client.ErrBusy:            {code.Busy, code.CapacityExceeded, code.Splitting, code.TryAgain},
			client.ErrUnavailable:     {code.InvalidState, code.InactiveState, code.ObjectNotFound, code.NotEnoughMember},
			client.ErrTimeout:         {code.Timeout},
			client.ErrInvalidArgument: {code.InvalidParameters, code.InvalidData}, // only a write can be too large
			client.ErrDenied:          {code.ACLDeny, code.Unauthenticated},
			client.ErrStorage:         {code.DiskIOError, code.RDBCorruption, code.Corruption, code.LocalAppFailure},
			client.ErrNotSupported:    {code.HandlerNotFound, code.NotImplemented},
			client.ErrTableNotFound:   {code.AppNotExist, code.AppDropped},
			client.ErrServer:          {code.Unknown},
		} {
			for _, refusal := range refusals {
				s.refuse("GET", 1, refusal)
				e := details(t, errOf(s.tab.Get(t.Context(), b("h"), nil)))
				require.Equal(t, []any{want, refusal, false}, []any{e.Kind, e.Code, e.Unknown})
				later := want == client.ErrBusy || want == client.ErrUnavailable || want == client.ErrTimeout
				require.Equal(t, later, client.IsRetryable(e), "%v", e)
				require.Equal(t, want == client.ErrTimeout, errors.Is(e, context.DeadlineExceeded))
			}
		}
	}, client.WithRetry(client.RetryPolicy{MaxAttempts: 1}))
}

func TestSentinelOfEachStorageStatus(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for status, want := range map[code.Status]error{
			code.StatusInvalidArgument: client.ErrInvalidArgument, code.StatusIncomplete: client.ErrIncomplete,
			code.StatusNotSupported: client.ErrNotSupported, code.StatusTimedOut: client.ErrTimeout,
			code.StatusTryAgain: client.ErrBusy, code.StatusShutdownInProgress: client.ErrBusy, 999: client.ErrStorage,
		} {
			s.reply("PUT", &rrdb.UpdateResponse{Error: int32(status)})
			e := details(t, s.tab.Set(t.Context(), b("h"), nil, nil))
			require.Equal(t, []any{want, status, status == code.StatusTimedOut}, []any{e.Kind, e.Status, e.Unknown})
			require.ErrorContains(t, e, "status "+status.String())
		}
	})
}

func TestErrorsSayWhatToLookAt(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		set := func() error { return s.tab.Set(within(t, time.Second), b("h"), nil, make([]byte, 5000)) }
		s.refuse("PUT", 1, code.InvalidData)
		require.Regexp(t, `5\d{3} bytes.*replica.max_value_size`, set())

		s.Script(anyDataCall, 1, fakekv.Action{Silence: true})
		s.refuse("PUT", 1, code.Busy)
		require.Regexp(t, `timed out: ERR_BUSY \(2 attempts\) \(outcome unknown\)$`, set(), "what used the time up")
	})
}

func TestUnknownOutcomeIsFoundThroughWrapping(t *testing.T) {
	unknown, known := &client.Error{Kind: client.ErrTimeout, Unknown: true}, &client.Error{Kind: client.ErrBusy}
	for _, err := range []error{
		&client.Error{Kind: client.ErrBusy, Cause: unknown}, &client.BatchError{First: unknown},
		errors.Join(unknown, known), errors.Join(known, unknown), // as from GatherFirst and Session.Close
	} {
		require.True(t, client.IsUnknownOutcome(err), "%v", err)
		require.False(t, client.IsRetryable(err), "%v", err)
	}
	for _, err := range []error{nil, context.DeadlineExceeded, client.ErrBusy} {
		require.False(t, client.IsUnknownOutcome(err) || client.IsRetryable(err), "%v is not of a call", err)
	}
}
