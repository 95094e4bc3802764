package node

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"
	logtest "github.com/sirupsen/logrus/hooks/test"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/rpc"
)

// running is a node whose pages answer with the name of their caller. The user ada is a viewer, and
// has a token.
type running struct {
	*Node
	dir, addr, token string
	logged           *logtest.Hook
}

// start opens the port of a node with the certificates of issue; an empty mode is without any.
func start(t *testing.T, dir, mode string) *running {
	cfg := config.Default()
	if mode != "" {
		cfg.TLS.Certs, cfg.TLS.Mode = filepath.Join(dir, "node"), mode
	}
	log, logged := logtest.NewNullLogger()
	n, err := New(cfg, Deps{Log: logrus.NewEntry(log), Registry: prometheus.NewRegistry()})
	require.NoError(t, err)
	token, hash, err := secrets.NewToken()
	require.NoError(t, err)
	rules := &acl.Rules{Users: map[string]acl.User{"ada": {Tokens: []string{hash}, Grants: []acl.Granted{{Role: "viewer", Tables: "*"}}}}}
	n.OpenGuard(func() *acl.Rules { return rules })

	calls, pages := rpc.NewMux(), obs.NewHTTP(obs.HTTPOptions{Registry: n.Gatherer()})
	calls.Handle(frame.RPCArionPoke, func(r *rpc.Request) { r.Reply(&base.Blob{}) })
	for _, path := range []string{"/who", "/updateConfig", "/console/"} {
		pages.Route(path, "", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, path, " ", UserOf(r)) }))
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	port := n.Port(calls, pages)
	go func() { _ = port.Serve(l) }()
	t.Cleanup(func() { require.NoError(t, port.Close(context.Background())) })
	return &running{n, dir, l.Addr().String(), token, logged}
}

// ask makes a request such as "GET /who", and gives status and body. via is "plain", "tls", or the
// name of a certificate.
func (n *running) ask(t *testing.T, via, token, request string) string {
	scheme, transport := "https://", &http.Transport{DisableKeepAlives: true}
	if via == "plain" {
		scheme = "http://"
	} else if store, err := cert.Open(filepath.Join(n.dir, via)); err == nil {
		transport.TLSClientConfig = store.Client()
	} else {
		transport.TLSClientConfig, _ = cert.Believe(filepath.Join(n.dir, cert.AuthorityFile))
	}
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(t.Context(), method, scheme+n.addr+path, nil)
	require.NoError(t, err)
	if token != "" {
		r.Header.Set("Authorization", secrets.Bearer(token))
	}
	resp, err := transport.RoundTrip(r)
	require.NoError(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	return fmt.Sprintf("%d %s", resp.StatusCode, body)
}

func TestWhoMaySeeWhichPage(t *testing.T) {
	n := start(t, issue(t), config.TLSRequire)
	for _, tc := range []struct{ via, token, request, want string }{
		{"plain", "", "GET /readyz", "200"},
		{"plain", "", "GET /who", "403"},
		{"plain", n.token, "GET /who", "403 .*use https"},
		{"plain", "", "GET /console/x", "307 .*https://.*/console/x"},
		{"plain", "", "POST /console/x", "403 .*use https"},
		{"tls", "", "GET /console/x", "200 /console/ anonymous"},
		{"tls", "", "GET /metrics", "403"},
		{"tls", n.token, "GET /who", "200 /who ada"},
		{"ada", "", "GET /metrics", "200 (?s).*arion_certificate_end.*arion_quota_refusals"},
		{"ada", "", "GET /updateConfig", "403"},
		{"ada", "", "GET /debug/pprof/cmdline", "403"},
		{"root", "", "GET /updateConfig", "200 /updateConfig root"},
		// A login takes the place of the certificate, also one that fails.
		{"root", n.token, "GET /updateConfig", "403"},
		{"root", "wrong", "GET /who", "401"},
	} {
		assert.Regexp(t, "^"+tc.want, n.ask(t, tc.via, tc.token, tc.request), "%+v", tc)
	}
}

// Rights go by the path as it is sent, handlers by the path as net/http understands it.
func TestOtherSpellingsOfAPathGainNothing(t *testing.T) {
	n := start(t, issue(t), config.TLSRequire)
	for _, path := range []string{"//updateConfig", "/./updateConfig", "/%75pdateConfig", "/updateConfig/", "/console/../updateConfig", "/console/%2e%2e/updateConfig", "/console%2f..%2fupdateConfig"} {
		require.NotContains(t, n.ask(t, "ada", "", "GET "+path), "200 /updateConfig", path)
	}
}

func TestAuditLogIsBoundedAndHasNoSecrets(t *testing.T) {
	n := start(t, issue(t), config.TLSRequire)
	n.ask(t, "tls", n.token, "GET /debug/"+strings.Repeat("x", 20000))
	line, err := n.logged.LastEntry().String()
	require.NoError(t, err)
	require.Regexp(t, "allowed=false.*user=ada", line)
	require.NotContains(t, line, n.token)
	require.Less(t, len(line), 3000)
}
