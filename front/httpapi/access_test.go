package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/test/gatetest"
)

const rules = `{"users": {
	"ada": {"grants": [{"role": "writer", "tables": "t", "part": "a*"}]},
	"bob": {"grants": [{"role": "reader", "tables": "t"}]}}}`

func TestRightsAreThoseOfTheGate(t *testing.T) {
	s := newSite(t, gatetest.Options{Rules: rules})
	require.Contains(t, s.do("GET records/a/b", "").header.Get("WWW-Authenticate"), "Basic")
	s.fails(errUnauthenticated, "PUT records/a/b", "v")
	require.Contains(t, s.fails(errForbidden, "GET records/a/b", "", "Authorization", "Bearer secret"), "https")

	ada, bob := s.as("ada"), s.as("bob")
	ada.ok("PUT records/a/b", "v")
	ada.fails(errForbidden, "PUT records/z/b", "v")
	ada.fails(errForbidden, "GET records/z", "")
	require.Equal(t, "v", bob.ok("GET records/a/b", "").body)
	for _, line := range []string{"PUT records/a/b", "PATCH records/a/b?ttl=1", "DELETE records/a/b", "POST records/a/n/increment"} {
		bob.fails(errForbidden, line, "")
	}
	require.Equal(t, []int{http.StatusForbidden}, statuses(decoded[resultsJSON](t, bob.do("POST batch", `{"operations": [`+putAB+`]}`))))
}

func TestWebPagesAreRefusedAndProgramsAreNot(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	s.ok("PUT records/a/b", "<script>")
	const name = "db.example.com:34801"
	for who, headers := range map[string][]string{
		"curl":             {"Host", name, "User-Agent", "curl/8"},
		"fetch in Node":    {"Host", name, "Accept-Language", "*", "Sec-Fetch-Mode", "cors"},
		"the address line": {"User-Agent", "Mozilla/5.0", "Sec-Fetch-Site", "none"},
	} {
		a := s.ok("GET records/a/b", "", headers...)
		require.Equal(t, "nosniff", a.header.Get("X-Content-Type-Options"), who)
		require.Contains(t, a.header.Get("Content-Security-Policy"), "sandbox", who)
	}
	for _, headers := range [][]string{
		{"Origin", "http://evil.example"},
		{"Origin", "null"},
		{"Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "no-cors"},
		{"Host", name, "Origin", "http://" + name},
		{"Host", name, "User-Agent", "Mozilla/5.0"},
		{"Host", name, "User-Agent", "Mozilla/5.0", "Authorization", "Bearer made-up"},
		{"Host", name, "User-Agent", "curl/8", "Accept-Language", ""}, // a script that hides its browser as well as it can
	} {
		for _, line := range []string{"GET records/a/b", "DELETE records/a/b", "OPTIONS batch"} {
			s.fails(errForbidden, line, "", headers...)
		}
	}
	s.ok("GET records/a/b", "")
}

func TestRefusalsOfTheTable(t *testing.T) {
	s := newSite(t, gatetest.Options{DiskFull: true})
	s.fails(errNoSpace, "PUT records/a/b", "v")
	s.Set("replica.deny_client_request", "standby*write")
	s.fails(errDenied, "DELETE records/a/b", "")
	s.table = strings.TrimSuffix(s.table, "/") + "ypo/"
	s.fails(errNoTable, "GET records/a/b", "")
	s.fails(errNoTable, "POST batch", `{"operations": [`+putAB+`]}`)
}

func TestOnlyATimeoutIsAnUnknownOutcome(t *testing.T) {
	for _, class := range kv.Classes {
		got := asFailure(fromGate(fmt.Errorf("why: %w", class)))
		require.Equal(t, errors.Is(class, kv.ErrTimeout), got.Code == errOutcomeUnknown.Code, class)
		require.NotEqual(t, errInternal.Code, got.Code, class)
	}
	require.Equal(t, errThrottled.Code, asFailure(fromGate(auth.ErrQuota)).Code)
	require.Equal(t, errUnavailable.Code, asFailure(fromGate(kv.ErrBusy)).Code, "the throttle of a table")
}

func TestMemoryIsBoundedAndGivenBack(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	s.ok("PUT records/a/b", strings.Repeat("v", 4*answerReserve))
	s.ok("GET records/a/b", "") // from now on the gate expects large records
	const others = 2*maxBody - 2*answerReserve
	require.NoError(t, s.handler.memory.Acquire(t.Context(), others))
	s.fails(errUnavailable, "GET records/a/b", "")
	s.handler.memory.Release(others)
	s.ok("GET records/a/b", "")
	s.Await("all memory is free", func() bool { return s.handler.memory.TryAcquire(2 * maxBody) })
}
