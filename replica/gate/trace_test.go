package gate_test

import (
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	collector "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/tracing"
	exporter "github.com/arionkv/arion/internal/tracing/otlp"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
)

// spansOf returns by name what a collector receives of some requests. Nothing is sampled by chance.
func spansOf(t *testing.T, n *gatetest.Node, requests func(*gate.Gate)) map[string]*otlp.Span {
	bodies := make(chan []byte, 100)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		bodies <- body
	}))
	defer server.Close()
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", server.URL)
	t.Setenv("OTEL_TRACES_SAMPLER_ARG", "0")
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "1")
	tracer, err := exporter.FromEnvironment(t.Context(), "node", obs.Discard())
	require.NoError(t, err)
	defer tracer.Close()
	g := gate.New(gate.Options{Host: n.Host, Guard: n.Guard, Tracer: tracer, Log: obs.Discard(), Registerer: prometheus.NewRegistry()})
	defer g.Close()
	requests(g)
	tracer.Record(tracing.Request{Operation: "last"}) // spans are sent in order

	spans := map[string]*otlp.Span{}
	for spans["gate last"] == nil {
		var sent collector.ExportTraceServiceRequest
		require.NoError(t, proto.Unmarshal(<-bodies, &sent))
		require.NotContains(t, sent.String(), "secret")
		for _, s := range sent.ResourceSpans[0].ScopeSpans[0].Spans {
			spans[s.Name] = s
		}
	}
	delete(spans, "gate last")
	return spans
}

// tracedProbe is a request whose client may name its span.
type tracedProbe struct {
	*probe
	parent *[24]byte
}

func (p tracedProbe) TraceParent() *[24]byte { return p.parent }

func TestWhichRequestsAreTraced(t *testing.T) {
	n := gatetest.Start(t, gatetest.Options{Rules: gatetest.Users, Envs: map[string]string{"replica.slow_query_threshold": "600000"}})
	parent := &[24]byte{0: 1, 16: 2}
	run := func(p *probe, parent *[24]byte, age time.Duration) map[string]*otlp.Span {
		return spansOf(t, n, func(g *gate.Gate) {
			p.pass.Bind(g, tracedProbe{p, parent})
			p.pass.Enter(p.Request, time.Now().Add(-age))
			p.wait(t)
		})
	}
	require.Empty(t, run(put("root", "secret", "secret"), nil, 0))
	require.Empty(t, run(put("bob", "secret", "secret"), nil, 0), "a refusal is no reason")

	spans := run(put("root", "secret", "secret"), parent, time.Second)
	require.Equal(t, parent[:], slices.Concat(spans["gate put"].TraceId, spans["gate put"].ParentSpanId))
	require.Equal(t, spans["gate put"].SpanId, spans["queue"].ParentSpanId)

	slow := run(get("root", "secret"), nil, time.Hour)["gate get"]
	require.Empty(t, slow.ParentSpanId)
	require.Greater(t, time.Duration(slow.EndTimeUnixNano-slow.StartTimeUnixNano), 59*time.Minute)

	spans = run(get("root", "secret").but(func(p *probe) { p.Table++ }), parent, time.Second)
	require.Equal(t, kv.ErrUnknown.Error(), spans["gate get"].Status.Message)
	require.ElementsMatch(t, []string{"gate get", "refused"}, slices.Collect(maps.Keys(spans)))
}

func TestForwardedCallKeepsItsTrace(t *testing.T) {
	c := gatetest.PutCall("root", "a", "v")
	c.Trace = &[24]byte{0: 1, 16: 2}
	leader, origin := gatetest.Start(t, gatetest.Options{}), gatetest.Start(t, gatetest.Options{Follows: true})
	span := spansOf(t, leader, func(g *gate.Gate) {
		leader.Router = route.New(route.Options{Gate: g, Host: leader.Host, Cluster: leader, Registerer: prometheus.NewRegistry()})
		origin.SetLeader(leader.Listen(leader.Port(leader.Mux()), gatetest.Server))
		origin.Must(t, c)
	})["gate put"]
	require.Equal(t, c.Trace[:], slices.Concat(span.TraceId, span.ParentSpanId))
}
