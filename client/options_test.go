package client

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func configured(options ...Option) *config {
	c := defaults()
	for _, o := range options {
		o(&c)
	}
	return &c
}

func TestBothSidesOfEachLimitOfOptions(t *testing.T) {
	for _, tc := range []struct {
		named     string
		good, bad Option
	}{
		{"timeouts", WithTimeouts(Timeouts{Read: 1}), WithTimeouts(Timeouts{Read: -1})},
		{"timeouts", WithTimeouts(Timeouts{Dial: 1}), WithTimeouts(Timeouts{Dial: -1})},
		{"backoff", WithRetry(RetryPolicy{Busy: Backoff{2, 2}}), WithRetry(RetryPolicy{Busy: Backoff{2, 1}})},
		{"backoff", WithRetry(RetryPolicy{Connect: Backoff{1, 2}}), WithRetry(RetryPolicy{Connect: Backoff{0, 2}})},
		{"MaxAttempts", WithRetry(RetryPolicy{}), WithRetry(RetryPolicy{MaxAttempts: -1})},
		{"connections", WithConnectionsPerServer(1), WithConnectionsPerServer(0)},
		{"connections", WithConnectionsPerServer(64), WithConnectionsPerServer(65)},
		{"calls in flight", WithMaxInFlight(1, 9, Block), WithMaxInFlight(0, 9, Block)},
		{"bytes in flight", WithMaxInFlight(9, 1, Block), WithMaxInFlight(9, 0, Block)},
		{"overload policy", WithMaxInFlight(9, 9, FailFast), WithMaxInFlight(9, 9, FailFast+1)},
		{"workers", WithCallbackWorkers(0), WithCallbackWorkers(-1)},
		{"hedging", WithHedgedReads(0), WithHedgedReads(-1)},
		{"keepalive", WithKeepalive(1, 9), WithKeepalive(0, 9)},
		{"keepalive", WithKeepalive(9, 1), WithKeepalive(9, 0)},
		{"breaker failures", WithBreaker(1, 9, 9), WithBreaker(0, 9, 9)},
		{"breaker pause", WithBreaker(9, 2, 2), WithBreaker(9, 2, 1)},
	} {
		require.NoError(t, configured(tc.good).validate(), tc.named)
		err := configured(tc.bad, WithCertificate("no/such/dir")).validate()
		require.ErrorContains(t, err, tc.named)
		require.ErrorContains(t, err, "no/such/dir", "all mistakes are reported together")
	}
}

func TestDocumentedDefaults(t *testing.T) {
	const ms, s = time.Millisecond, time.Second
	documented := configured(
		WithTimeouts(Timeouts{Read: 5 * s, Write: 5 * s, Scan: 10 * s, Meta: 5 * s, Dial: 1500 * ms}),
		WithRetry(RetryPolicy{Busy: Backoff{10 * ms, 500 * ms}, Route: Backoff{10 * ms, 200 * ms}, Connect: Backoff{10 * ms, 200 * ms}}),
		WithConnectionsPerServer(1), WithMaxInFlight(16384, 64<<20, Block), WithCallbackWorkers(4),
		WithKeepalive(500*ms, 900*ms), WithBreaker(3, 100*ms, s), WithHedgedReads(0),
	)
	require.Equal(t, documented, configured(WithTimeouts(Timeouts{}), WithRetry(RetryPolicy{})), "zero fields keep them")
}
