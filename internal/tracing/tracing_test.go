package tracing

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
)

func TestSample(t *testing.T) {
	sampled := func(ratio float64, wanted bool) (n int) {
		tracer, now := New(ratio), time.Now()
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
	New(1, sdk.WithSpanProcessor(recorder)).Record(Request{Begin: begin, Stages: []Stage{{"held", 0}, {"raft", 5}, {"apply", 2}}, Err: errors.New("busy")})
	spans := recorder.Ended()
	require.Len(t, spans, 3)
	require.Equal(t, begin.Add(5), spans[1].StartTime())
	require.Equal(t, begin.Add(7), spans[2].EndTime())
	require.Equal(t, "busy", spans[2].Status().Description)
}

func TestRequestContinuesItsClientsTrace(t *testing.T) {
	recorder, parent := tracetest.NewSpanRecorder(), [24]byte{0: 1, 15: 2, 16: 3, 23: 4}
	New(0, sdk.WithSpanProcessor(recorder)).Record(Request{Parent: &parent, Stages: []Stage{{"raft", 5}}})
	stage, request := recorder.Ended()[0], recorder.Ended()[1]
	require.Equal(t, "01000000000000000000000000000002", stage.SpanContext().TraceID().String())
	require.Equal(t, "0300000000000004", request.Parent().SpanID().String())
	require.Equal(t, request.SpanContext(), stage.Parent())
}
