// Package otlp sends traces to an OpenTelemetry collector. It is separate from package tracing because its
// exporter links in gRPC, which only the server's startup code should depend on.
package otlp

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"os"
	"strconv"
	"strings"

	"github.com/sirupsen/logrus"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"

	"github.com/arionkv/arion/internal/tracing"
	"github.com/arionkv/arion/internal/version"
)

// defaultRatio is the fraction of requests that is sampled, in addition to slow requests and requests traced
// by their client.
const defaultRatio = 0.001

// FromEnvironment creates a tracer from OpenTelemetry's standard environment variables. If no endpoint is
// set, it returns nil, which disables tracing.
func FromEnvironment(ctx context.Context, instance string, log logrus.FieldLogger) (*tracing.Tracer, error) {
	endpoint := cmp.Or(os.Getenv("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"), os.Getenv("OTEL_EXPORTER_OTLP_ENDPOINT"))
	if endpoint == "" || strings.EqualFold(os.Getenv("OTEL_SDK_DISABLED"), "true") {
		return nil, nil
	}
	if u, err := url.Parse(endpoint); err != nil || u.Scheme != "http" && u.Scheme != "https" {
		return nil, fmt.Errorf("OTEL_EXPORTER_OTLP_ENDPOINT is %q: expected a URL such as http://collector:4318", endpoint)
	}
	self, err := resource.New(ctx, resource.WithAttributes(attribute.String("service.name", "arion"),
		attribute.String("service.version", version.Release), attribute.String("service.instance.id", instance)), resource.WithFromEnv())
	if err != nil {
		return nil, fmt.Errorf("OTEL_RESOURCE_ATTRIBUTES: %w", err)
	}
	exporter, err := otlptracehttp.New(ctx)
	if err != nil {
		return nil, fmt.Errorf("create the trace exporter: %w", err)
	}
	return tracing.New(sampleRatio(log), sdk.WithBatcher(exporter), sdk.WithResource(self)), nil
}

// sampleRatio returns the fraction of requests to trace. OpenTelemetry requires that an unusable argument is logged
// and ignored: it may be meant for another kind of sampler.
func sampleRatio(log logrus.FieldLogger) float64 {
	text := os.Getenv("OTEL_TRACES_SAMPLER_ARG")
	ratio, err := strconv.ParseFloat(text, 64)
	if err == nil && ratio >= 0 && ratio <= 1 {
		return ratio
	}
	if text != "" {
		log.Warnf("ignoring OTEL_TRACES_SAMPLER_ARG: %q is not a fraction from 0 to 1", text)
	}
	return defaultRatio
}
