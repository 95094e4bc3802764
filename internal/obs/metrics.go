package obs

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
)

// Registered registers c and returns it, or returns the equal collector that is registered already.
// Always use the result. With a nil reg the collector works but is not exported. It panics if the
// name is taken with other labels or another help text.
func Registered[C prometheus.Collector](reg prometheus.Registerer, c C) C {
	if reg == nil {
		return c
	}
	err := reg.Register(c)
	if already, twice := errors.AsType[prometheus.AlreadyRegisteredError](err); twice {
		if existing, ok := already.ExistingCollector.(C); ok {
			return existing
		}
	}
	if err != nil {
		panic(err) // a collector of another kind under our name: a programming error
	}
	return c
}

// Counter is Registered for a counter without labels.
func Counter(reg prometheus.Registerer, name, help string) prometheus.Counter {
	return Registered(reg, prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help}))
}

// Counters is Registered for a family of counters.
func Counters(reg prometheus.Registerer, name, help string, labels ...string) *prometheus.CounterVec {
	return Registered(reg, prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels))
}

// Gauge is Registered for a gauge without labels.
func Gauge(reg prometheus.Registerer, name, help string) prometheus.Gauge {
	return Registered(reg, prometheus.NewGauge(prometheus.GaugeOpts{Name: name, Help: help}))
}

// GaugeFunc registers a gauge that calls read at each scrape, on the goroutine of that request. If
// the gauge exists already, the earlier function stays.
func GaugeFunc(reg prometheus.Registerer, name, help string, read func() float64) {
	Registered(reg, prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, read))
}
