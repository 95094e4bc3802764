package obs

import (
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
)

func TestComponentsShareAMetricOfTheSameName(t *testing.T) {
	reg := prometheus.NewRegistry()
	for _, r := range []prometheus.Registerer{reg, reg, nil} {
		Counter(r, "plain", "help").Inc()
		Counters(r, "labelled", "help", "why").WithLabelValues("x").Inc()
		Gauge(r, "level", "help").Dec()
		GaugeFunc(r, "read", "help", func() float64 { return 7 })
	}
	page := get(NewHTTP(HTTPOptions{Registry: reg}), "/metrics").Body.String()
	require.Subset(t, strings.Split(page, "\n"), []string{"plain 2", `labelled{why="x"} 2`, "level -2", "read 7"})
	require.Panics(t, func() { Gauge(reg, "plain", "help") })
	require.Panics(t, func() { Counters(reg, "labelled", "help", "other") })
}
