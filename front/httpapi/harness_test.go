package httpapi

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/test/gatetest"
)

// site is a node that serves its table over HTTP.
type site struct {
	*gatetest.Node
	t       *testing.T
	handler *Handler
	port    *listen.Server
	table   string // its URL
	client  *http.Client
}

func newSite(t *testing.T, o gatetest.Options) *site {
	n := gatetest.Start(t, o)
	s := &site{Node: n, t: t, handler: New(Options{Gate: n.Gate, Router: n.Router, Now: n.Clock.Now}), client: &http.Client{Transport: &http.Transport{}}}
	s.port = n.Port(rpc.NewMux(), listen.NewHTTP(s.handler.Before(http.NotFoundHandler())))
	t.Cleanup(s.client.CloseIdleConnections)
	return s.as("")
}

// as returns the site as a user sees it who has a certificate.
func (s *site) as(user string) *site {
	other := *s
	other.table = "http://" + s.Listen(s.port, user) + listen.RecordsPath + gatetest.TableName + "/"
	return &other
}

type answer struct {
	status int
	header http.Header
	body   string
}

// do sends a request such as "GET records/a/b". The headers are pairs of name and value.
func (s *site) do(line, body string, headers ...string) answer {
	method, path, _ := strings.Cut(line, " ")
	r, err := http.NewRequestWithContext(s.t.Context(), method, s.table+path, strings.NewReader(body))
	require.NoError(s.t, err)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Add(headers[i], headers[i+1])
	}
	if host := r.Header.Get("Host"); host != "" {
		r.Host = host
	}
	reply, err := s.client.Do(r)
	require.NoError(s.t, err)
	got, err := io.ReadAll(reply.Body)
	require.NoError(s.t, err)
	require.NoError(s.t, reply.Body.Close())
	return answer{reply.StatusCode, reply.Header, string(got)}
}

func (s *site) ok(line, body string, headers ...string) answer {
	s.t.Helper()
	a := s.do(line, body, headers...)
	require.Contains(s.t, []int{http.StatusOK, http.StatusNoContent}, a.status, "%s: %s", line, a.body)
	return a
}

// fails returns the message of the failure that the request must end with.
func (s *site) fails(want failure, line, body string, headers ...string) string {
	s.t.Helper()
	a := s.do(line, body, headers...)
	require.Equal(s.t, want.Status, a.status, "%s: %s", line, a.body)
	got := decoded[failure](s.t, a)
	require.Equal(s.t, want.Code, got.Code, line)
	return got.Message
}

func decoded[T any](t *testing.T, a answer) (v T) {
	t.Helper()
	require.Equal(t, "application/json", a.header.Get("Content-Type"))
	require.NoError(t, json.Unmarshal([]byte(a.body), &v), a.body)
	return v
}
