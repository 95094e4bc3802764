// Package otelhook traces the calls of a client with OpenTelemetry:
//
//	c, err := client.Open(ctx, metas, client.WithHooks(otelhook.New(otel.GetTracerProvider())))
//
// Servers that export traces add their spans below those of sampled calls. Keys and values are never recorded.
package otelhook

import (
	"context"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"github.com/arionkv/arion/client"
)

// Hook is a client.TraceHook.
type Hook struct{ tracer trace.Tracer }

// New returns a hook whose spans go to a provider.
func New(p trace.TracerProvider) *Hook { return &Hook{p.Tracer("github.com/arionkv/arion/client")} }

// StartSpan implements client.TraceHook.
func (h *Hook) StartSpan(ctx context.Context, op, table string) *client.Span {
	_, span := h.tracer.Start(ctx, op+" "+table, trace.WithSpanKind(trace.SpanKindClient))
	id := span.SpanContext()
	if !id.IsSampled() {
		span.End()
		return nil
	}
	return &client.Span{TraceID: id.TraceID(), SpanID: id.SpanID(), End: func(e client.CallEvent) {
		span.SetAttributes(
			attribute.String("db.system.name", "arion"), attribute.String("db.collection.name", table), attribute.String("db.operation.name", op),
			attribute.String("server.address", e.Node), attribute.Int("arion.attempts", e.Attempts))
		if e.Err != nil {
			span.SetStatus(codes.Error, e.Err.Error())
		}
		span.End()
	}}
}
