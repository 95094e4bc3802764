package otelhook

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/fakekv"
)

func TestOneSpanForACallAndItsRetries(t *testing.T) {
	spans := tracetest.NewSpanRecorder()
	provider := sdk.NewTracerProvider(sdk.WithSpanProcessor(spans))
	cluster := fakekv.Start(t, fakekv.Options{})
	cluster.CreateTable("temp", 2)
	cluster.Script(fakekv.Match{RPC: "PUT"}, 0, fakekv.Action{Error: "ERR_BUSY"})
	c, err := client.Open(t.Context(), cluster.Metas(), client.WithHooks(New(provider)), client.WithRetry(client.RetryPolicy{MaxAttempts: 2}))
	require.NoError(t, err)
	defer c.Close()

	ctx, parent := provider.Tracer("test").Start(t.Context(), "parent")
	secret := []byte("secret")
	require.ErrorIs(t, c.Table("temp").Set(ctx, secret, secret, secret), client.ErrBusy)
	require.Len(t, spans.Ended(), 1)
	span := spans.Ended()[0]
	require.Equal(t, parent.SpanContext(), span.Parent())
	require.Equal(t, codes.Error, span.Status().Code)
	require.Contains(t, span.Attributes(), attribute.Int("arion.attempts", 2))
	require.NotContains(t, fmt.Sprint(span.Name(), span.Attributes(), span.Status()), "secret")
}

func TestUnsampledCallIsNotTraced(t *testing.T) {
	require.Nil(t, New(sdk.NewTracerProvider(sdk.WithSampler(sdk.NeverSample()))).StartSpan(t.Context(), "get", "temp"))
}
