package otlp

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/tracing"
)

func TestEnvironment(t *testing.T) {
	open := func(endpoint, ratio string) (*tracing.Tracer, error) {
		t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", endpoint)
		t.Setenv("OTEL_TRACES_SAMPLER_ARG", ratio)
		return FromEnvironment(t.Context(), "a")
	}
	off, err := open("", "")
	require.NoError(t, err)
	require.Nil(t, off)
	_, err = open("collector:4318", "")
	require.ErrorContains(t, err, "expected a URL")
	_, err = open("http://collector:4318", "5")
	require.ErrorContains(t, err, "from 0 to 1")
}
