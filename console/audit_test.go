package console

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/test/fakekv"
)

func TestRelayedChangesAreAuditedWithTheCallersAddress(t *testing.T) {
	var lines []auth.Event
	s := newSite(t, fakekv.Options{}, unsecured)
	s.AuditTo(func(e auth.Event) { lines = append(lines, e) })
	create := func(header string) {
		r := httptest.NewRequest(http.MethodPut, API+"tables/new", strings.NewReader(`{"settings": {"audit": "all"}}`))
		r.RemoteAddr = "127.0.0.77:5"
		r.Header.Set(header, "x")
		s.TableAPI().ServeHTTP(httptest.NewRecorder(), r)
	}
	create("Accept")
	s.request(API+"run", `{"line": "table list"}`)
	s.request(API+"run", `{"line": "envs set default_ttl 60", "table": "temp", "confirm": "temp"}`)
	require.Equal(t, []auth.Event{
		{
			User: "anonymous", Remote: "127.0.0.77:5", Call: "PUT /api/v1/tables/new",
			Table: "new", Settings: []string{"audit"},
		},
		{
			User: "anonymous", Remote: "127.0.0.1:5", Call: "console envs set",
			Table: "temp", Settings: []string{"default_ttl"},
		},
	}, lines)

	for _, header := range []string{"X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-IP", "Via"} {
		lines = nil
		create(header)
		require.Len(t, lines, 1)
		require.True(t, lines[0].Refused(), header)
	}
}
