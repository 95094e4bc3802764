package otlp

import (
	"testing"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/tracing"
)

func TestEnvironment(t *testing.T) {
	open := func(endpoint, ratio string) (*tracing.Tracer, error) {
		t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", endpoint)
		t.Setenv("OTEL_TRACES_SAMPLER_ARG", ratio)
		return FromEnvironment(t.Context(), "a", logrus.New())
	}
	off, err := open("", "")
	require.NoError(t, err)
	require.Nil(t, off)
	_, err = open("collector:4318", "")
	require.ErrorContains(t, err, "expected a URL")
	for _, disabled := range []string{"true", "TRUE", "True"} {
		t.Setenv("OTEL_SDK_DISABLED", disabled)
		off, err = open("http://127.0.0.1:9", "")
		require.NoError(t, err)
		require.Nil(t, off)
	}
}

func TestUnusableSamplerArgumentIsLoggedAndIgnored(t *testing.T) {
	const forJaeger = "endpoint=http://127.0.0.1:9,pollingIntervalMs=5000,initialSamplingRate=0.25"
	for text, want := range map[string]float64{
		"": defaultRatio, "0": 0, "0.25": 0.25, "1": 1, "5": defaultRatio, "NaN": defaultRatio, forJaeger: defaultRatio,
	} {
		log, logged := test.NewNullLogger()
		t.Setenv("OTEL_TRACES_SAMPLER_ARG", text)
		require.InDelta(t, want, sampleRatio(log), 0, text)
		require.Equal(t, text != "" && want == defaultRatio, logged.LastEntry() != nil, text)
	}
}
