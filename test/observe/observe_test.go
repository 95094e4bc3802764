// Package observe tests what a real cluster tells of itself: its timeline, its traces, and the builds of its servers.
package observe

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/client/otelhook"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/test/cluster"
)

// says waits until an answer contains a text.
func says(c *cluster.Cluster, want string, ask func() (string, error)) {
	c.Eventually(want, func() error {
		if text, err := ask(); !strings.Contains(text, want) {
			return fmt.Errorf("got %q, %v", text, err)
		}
		return nil
	})
}

func page(c *cluster.Cluster, server, path string) func() (string, error) {
	return func() (string, error) {
		reply, err := http.Get("http://" + c.Addr(server) + path)
		if err != nil {
			return "", err
		}
		defer reply.Body.Close()
		text, err := io.ReadAll(reply.Body)
		return string(text), err
	}
}

func command(t *testing.T, addr, name string, args ...string) func() (string, error) {
	a := admin.New(cluster.Connect(t, []string{addr}))
	return func() (string, error) { return a.RemoteCommand(t.Context(), addr, name, args...) }
}

// Whichever meta server takes a change, the timeline names who asked for it.
func TestTimeline(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Metas: 3, Replicas: 1})
	events := command(t, c.Metas()[0], "event.list")
	for i, addr := range c.Metas() {
		n := fmt.Sprint(i + 1)
		says(c, "copies  "+n, command(t, addr, "setting", "copies", n))
		says(c, `"copies set to `+n+`","by":"anonymous@127.0.0.1"`, events)
		_, err := admin.New(cluster.Connect(t, []string{addr})).CreateTable(t.Context(), "t"+n, admin.CreateOptions{Replicas: 1})
		require.NoError(t, err)
		says(c, `"t`+n+`","text":"created with replica count 1","by":"anonymous@127.0.0.1"`, events)
	}
}

func TestUpgrade(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Replicas: 1})
	old, next := version.Level, version.Level+1
	restart := func(name string, level int32) {
		c.Stop(name)
		version.Level = level
		defer func() { version.Level = old }()
		c.Restart(name)
	}
	finalize := command(t, c.Metas()[0], "upgrade.finalize")
	says(c, fmt.Sprintf("nothing to finalize: the release level is %d,", old), finalize) // a new cluster starts there

	restart("replica1", next)
	says(c, c.Addr("meta1")+" only supports level", finalize)
	restart("replica1", old) // one can go back
	c.WaitReady()
	restart("meta1", next)
	says(c, c.Addr("replica1")+" only supports level", finalize)
	restart("replica1", next)
	says(c, "the release level is now", finalize)
	says(c, fmt.Sprint("\narion_cluster_release_level ", next), page(c, "replica1", "/metrics"))

	restart("replica1", old)
	says(c, "start the server with the newer release", page(c, "replica1", "/readyz"))
	restart("replica1", next)
	c.WaitReady()
	restart("meta1", old)
	says(c, "the cluster is at release level", page(c, "meta1", "/readyz"))
	restart("meta1", next)
	c.WaitReady()
}

// collector receives OTLP over HTTP.
type collector struct {
	t     *testing.T
	mu    sync.Mutex
	spans map[string]*otlp.Span // by trace id and span id
}

func (c *collector) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	var data otlp.TracesData
	assert.NoError(c.t, proto.Unmarshal(body, &data))
	assert.NotContains(c.t, string(body), "secret")
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, resource := range data.ResourceSpans {
		for _, scope := range resource.ScopeSpans {
			for _, s := range scope.Spans {
				c.spans[string(s.TraceId)+string(s.SpanId)] = s
			}
		}
	}
}

// paths has a line for each span, with the names from the root down to it.
func (c *collector) paths() (text string, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.spans {
		path := "\n"
		for ; s != nil; s = c.spans[string(s.TraceId)+string(s.ParentSpanId)] {
			path = "/" + s.Name + path
		}
		text += path
	}
	return text, nil
}

func TestTraceFromClientToApply(t *testing.T) {
	spans := &collector{t: t, spans: map[string]*otlp.Span{}}
	server := httptest.NewServer(spans)
	t.Cleanup(server.Close)
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", server.URL)
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "20")
	c := cluster.Start(t, cluster.Options{Replicas: 1})
	exporter, err := otlptracehttp.New(t.Context())
	require.NoError(t, err)
	provider := sdk.NewTracerProvider(sdk.WithBatcher(exporter))
	defer func() { require.NoError(t, provider.Shutdown(t.Context())) }()
	conn := cluster.Connect(t, c.Metas(), client.WithHooks(otelhook.New(provider)))
	_, err = admin.New(conn).CreateTable(t.Context(), "users", admin.CreateOptions{Replicas: 1})
	require.NoError(t, err)

	ctx, span := provider.Tracer("shop").Start(t.Context(), "checkout")
	require.NoError(t, conn.Table("users").Set(ctx, []byte("secret"), nil, []byte("secret")))
	_, err = conn.Table("users").Get(ctx, []byte("secret"), nil)
	require.NoError(t, err)
	span.End()
	for _, path := range []string{"set users/gate put/raft", "set users/gate put/apply", "get users/gate get"} {
		says(c, "/checkout/"+path, spans.paths)
	}
}
