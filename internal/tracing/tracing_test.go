package tracing

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
)

func TestEnvironment(t *testing.T) {
	open := func(endpoint, ratio string) (*Tracer, error) {
		t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", endpoint)
		t.Setenv("OTEL_TRACES_SAMPLER_ARG", ratio)
		return FromEnvironment(t.Context(), "a")
	}
	off, err := open("", "")
	require.NoError(t, err)
	require.Nil(t, off)
	_, err = open("collector:4318", "")
	require.ErrorContains(t, err, "give a URL")
	_, err = open("http://collector:4318", "5")
	require.ErrorContains(t, err, "from 0 to 1")
}

func TestSample(t *testing.T) {
	sampled := func(ratio float64, wanted bool) (n int) {
		tracer, now := newTracer(ratio), time.Now()
		for range 2 * maxPerSecond {
			if tracer.Sample(wanted, now) {
				n++
			}
		}
		return n
	}
	require.Zero(t, sampled(0, false))
	require.Equal(t, maxPerSecond, sampled(0, true))
	require.Equal(t, maxPerSecond, sampled(1, false))
}

func TestStagesFollowEachOther(t *testing.T) {
	recorder, begin := tracetest.NewSpanRecorder(), time.Unix(1000, 0)
	newTracer(1, sdk.WithSpanProcessor(recorder)).Record(Request{Begin: begin, Stages: []Stage{{"held", 0}, {"raft", 5}, {"apply", 2}}, Err: errors.New("busy")})
	spans := recorder.Ended()
	require.Len(t, spans, 3)
	require.Equal(t, begin.Add(5), spans[1].StartTime())
	require.Equal(t, begin.Add(7), spans[2].EndTime())
	require.Equal(t, "busy", spans[2].Status().Description)
}

func TestRequestContinuesItsClientsTrace(t *testing.T) {
	recorder, parent := tracetest.NewSpanRecorder(), [24]byte{0: 1, 15: 2, 16: 3, 23: 4}
	newTracer(0, sdk.WithSpanProcessor(recorder)).Record(Request{Parent: &parent, Stages: []Stage{{"raft", 5}}})
	stage, request := recorder.Ended()[0], recorder.Ended()[1]
	require.Equal(t, "01000000000000000000000000000002", stage.SpanContext().TraceID().String())
	require.Equal(t, "0300000000000004", request.Parent().SpanID().String())
	require.Equal(t, request.SpanContext(), stage.Parent())
}
