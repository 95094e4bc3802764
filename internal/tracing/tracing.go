// Package tracing exports requests as OpenTelemetry traces. Spans are made after a request has ended, from the times that the
// gate takes anyway for its slow log, so raft and apply know nothing of tracing.
package tracing

import (
	"context"
	"math/rand/v2"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
	"golang.org/x/time/rate"
)

const (
	// maxPerSecond requests are traced: on an overloaded server all are slow, and tracing must not make that worse.
	maxPerSecond = 500
	// flushTimeout keeps a dead collector from holding up a stop.
	flushTimeout = 2 * time.Second
)

// Tracer sends spans in the background, and drops them when the collector does not keep up.
type Tracer struct {
	provider *sdk.TracerProvider
	tracer   trace.Tracer
	ratio    float64
	limit    *rate.Limiter
}

// New returns a tracer that samples this share of the requests.
func New(ratio float64, options ...sdk.TracerProviderOption) *Tracer {
	p := sdk.NewTracerProvider(append(options, sdk.WithSampler(sdk.AlwaysSample()))...) // Sample has decided
	return &Tracer{provider: p, tracer: p.Tracer("github.com/arionkv/arion"), ratio: ratio, limit: rate.NewLimiter(maxPerSecond, maxPerSecond)}
}

// Sample decides whether to Record a request. One that is wanted is not left to chance.
func (t *Tracer) Sample(wanted bool, now time.Time) bool {
	return (wanted || rand.Float64() < t.ratio) && t.limit.AllowN(now, 1)
}

// Request is one that has ended.
type Request struct {
	Parent                          *[24]byte // trace id and span id of the client; nil begins a trace
	Operation, Table, Shard, Client string
	Begin                           time.Time
	Stages                          []Stage // one after the other
	Err                             error
}

// Stage is a part of a request. One that took no time was skipped.
type Stage struct {
	Name string
	Took time.Duration
}

// Record makes a span for a request, and one below it for each stage. It does not block.
func (t *Tracer) Record(r Request) {
	ctx := context.Background()
	if r.Parent != nil {
		ctx = trace.ContextWithRemoteSpanContext(ctx, trace.NewSpanContext(trace.SpanContextConfig{
			TraceID: trace.TraceID(r.Parent[:16]), SpanID: trace.SpanID(r.Parent[16:]), TraceFlags: trace.FlagsSampled}))
	}
	ctx, span := t.tracer.Start(ctx, "gate "+r.Operation, trace.WithSpanKind(trace.SpanKindServer), trace.WithTimestamp(r.Begin), trace.WithAttributes(
		attribute.String("db.system.name", "arion"), attribute.String("db.collection.name", r.Table), attribute.String("db.operation.name", r.Operation),
		attribute.String("arion.shard", r.Shard), attribute.String("client.address", r.Client)))
	at := r.Begin
	for _, s := range r.Stages {
		if s.Took > 0 {
			_, stage := t.tracer.Start(ctx, s.Name, trace.WithTimestamp(at))
			at = at.Add(s.Took)
			stage.End(trace.WithTimestamp(at))
		}
	}
	if r.Err != nil {
		span.SetStatus(codes.Error, r.Err.Error())
	}
	span.End(trace.WithTimestamp(at))
}

// Close sends what is waiting. t may be nil.
func (t *Tracer) Close() {
	if t == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), flushTimeout)
	defer cancel()
	_ = t.provider.Shutdown(ctx) // lost spans are no failure of the server
}
