package console

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/memnet"
)

// site is a console on a fake cluster with the table temp.
type site struct {
	*Console
	t        *testing.T
	kv       *fakekv.Cluster
	password string       // that the servers accept of anybody
	opened   atomic.Int32 // connections that were tried
}

func newSite(t *testing.T, o fakekv.Options, authority string, options ...client.Option) *site {
	s := &site{t: t, kv: fakekv.Start(t, o), password: "right"}
	s.kv.CreateTable("temp", 4)
	s.Console = New(s.kv.Metas(), authority)
	s.logins.open = func(ctx context.Context, proof command.Proof) (*client.Client, error) {
		s.opened.Add(1)
		if authority != "" && cmp.Or(proof.Token, proof.Password) != s.password {
			return nil, client.ErrDenied
		}
		return client.Open(ctx, s.kv.Metas(), options...)
	}
	t.Cleanup(s.Close)
	return s
}

// The authority of a console without logins, and with them.
const unsecured, secured = "", "ca.crt"

// scenario is a subtest on a simulated clock. The calls run and complete need real sockets instead.
func scenario(t *testing.T, name, authority string, test func(*testing.T, *site)) {
	t.Run(name, func(t *testing.T) {
		memnet.Run(t, func(t *testing.T, network *memnet.Network) {
			test(t, newSite(t, fakekv.Options{Listen: network.Listen}, authority, client.WithDialer(network.Dial)))
		})
	})
}

// request comes from the server's own machine; one with a body is a POST. Headers are "Name: value".
func (s *site) request(path, body string, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodGet, "http://localhost"+path, strings.NewReader(body))
	if r.RemoteAddr = "127.0.0.1:5"; body != "" {
		r.Method = http.MethodPost
	}
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Set(name, value)
	}
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	return w
}

// fetch decodes the answer to a call that has to succeed.
func fetch[T any](s *site, call, body string) (answer T) {
	s.t.Helper()
	w := s.request(API+call, body)
	require.Equal(s.t, http.StatusOK, w.Code, w.Body.String())
	require.NoError(s.t, json.Unmarshal(w.Body.Bytes(), &answer))
	return answer
}

// says has all servers answer these text commands.
func (s *site) says(answers map[string]string) {
	s.kv.Script(fakekv.Match{RPC: frame.RPCCLICall}, 0, fakekv.Action{Answer: func(_ *fakekv.Node, args []byte) frame.Message {
		if q := wire.NewCommand(); frame.Decode(args, q) == nil && answers[q.Cmd] != "" {
			return &base.String{V: answers[q.Cmd]}
		}
		return nil
	}})
}

// The policy forbids other origins, so a file that is not in the binary breaks the page.
func TestPagesLoadOnlyWhatIsServed(t *testing.T) {
	s := &site{Console: New(nil, secured)}
	references := regexp.MustCompile(`(?m)(?:^import .* from '|<(?:script|link) [^>]*(?:src|href)=")([^'"]+)`)
	files := []string{""}
	for i := 0; i < len(files); i++ {
		w := s.request(Path+files[i], "")
		require.Equal(t, http.StatusOK, w.Code, files[i])
		require.Equal(t, "no-cache", w.Header().Get("Cache-Control"))
		require.Contains(t, w.Header().Get("Content-Security-Policy"), "default-src 'self'")
		for _, m := range references.FindAllStringSubmatch(w.Body.String(), -1) {
			if name := strings.TrimPrefix(m[1], "./"); !slices.Contains(files, name) {
				files = append(files, name)
			}
		}
	}
	require.Contains(t, files, "login.js")
}

func TestHeatCall(t *testing.T) {
	scenario(t, "bounds", unsecured, func(t *testing.T, s *site) {
		require.Equal(t, http.StatusBadGateway, s.request(API+"heat?minutes=5", "").Code, "no node knows the command")
		s.says(map[string]string{"replica.heat": "null"})
		require.Contains(t, s.request(API+"heat?minutes=1440", "").Body.String(), `"maps":[]`)
		for _, minutes := range []string{"", "0", "-1", "1441", "1h"} {
			require.Equal(t, http.StatusBadRequest, s.request(API+"heat?minutes="+minutes, "").Code)
		}
	})
}

func TestMistakesOfTheCallerAreNotServerErrors(t *testing.T) {
	scenario(t, "statuses", unsecured, func(t *testing.T, s *site) {
		s.says(map[string]string{"replica.heat": "null", ops.HistoryCommand: "{}"})
		for call, status := range map[string]int{
			"heat?minutes=5&table=temp":       http.StatusOK,
			"heat?minutes=5&table=missing":    http.StatusNotFound,
			"history?minutes=5&table=temp":    http.StatusOK,
			"history?minutes=5&table=missing": http.StatusNotFound,
			"history?minutes=5&node=missing":  http.StatusNotFound,
			"changes?table=missing":           http.StatusNotFound,
			"changes?table=":                  http.StatusBadRequest,
			"changes":                         http.StatusBadRequest,
		} {
			w := s.request(API+call, "")
			require.Equal(t, status, w.Code, "%s: %s", call, w.Body)
		}
	})
}
