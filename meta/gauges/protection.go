package gauges

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/dispatch"
)

// The protection of tables needs requests to backup locations and nodes, which a scrape must not wait for. A scrape
// therefore starts the computation, and uses the previous result if the new one is not ready in time.
const (
	scrapeWait = 200 * time.Millisecond
	// recomputeAfter limits the load that frequent scrapes put on the locations.
	recomputeAfter = 5 * time.Second
	// resultTTL is the age beyond which a result says nothing any more.
	resultTTL = 5 * time.Minute
)

var (
	protectionDesc = desc("table_protection", "1 for the state of each table: protected if a whole copy exists "+
		"outside the cluster, unprotected, or unknown. Reported by the meta leader.", "table", "state")
	atRiskDesc = desc("table_at_risk_seconds", "Age of the table's best copy outside the cluster; later writes would "+
		"be lost with the cluster. Absent unless the table is protected.", "table")
)

type protectionCollector struct {
	s *dispatch.Dispatcher

	mu      sync.Mutex
	result  *plan.Coverage
	at      time.Time     // when the computation of result began
	running chan struct{} // closed when the computation in progress ends; nil if there is none
}

// NewProtection returns a collector for the protection of each table.
func NewProtection(d *dispatch.Dispatcher) prometheus.Collector { return &protectionCollector{s: d} }

// Describe implements prometheus.Collector.
func (c *protectionCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- protectionDesc
	ch <- atRiskDesc
}

// Collect implements prometheus.Collector.
func (c *protectionCollector) Collect(ch chan<- prometheus.Metric) {
	if !c.s.Group.IsLeader() {
		return
	}
	coverage, age := c.latest()
	for _, t := range c.s.Group.State().Tables() {
		if t.Status != catalog.StatusAvailable {
			continue
		}
		p := coverage.Of(t.ID)
		ch <- prometheus.MustNewConstMetric(protectionDesc, prometheus.GaugeValue, 1, t.Name, string(p.State))
		if p.AtRiskSeconds != nil {
			seconds := float64(*p.AtRiskSeconds) + age.Truncate(time.Second).Seconds()
			ch <- prometheus.MustNewConstMetric(atRiskDesc, prometheus.GaugeValue, seconds, t.Name)
		}
	}
}

// latest returns the newest result and its age. The result is nil if there is no recent one.
func (c *protectionCollector) latest() (*plan.Coverage, time.Duration) {
	if done := c.start(); done != nil {
		select {
		case <-done:
		case <-time.After(scrapeWait):
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if age := time.Since(c.at); age < resultTTL {
		return c.result, age
	}
	return nil, 0
}

// start starts a computation if one is due, and then returns a channel that is closed at its end.
func (c *protectionCollector) start() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.running != nil || time.Since(c.at) < recomputeAfter {
		return c.running
	}
	done, began := make(chan struct{}), time.Now()
	if c.s.Go(func(ctx context.Context) {
		defer close(done)
		coverage := c.s.Backups.Coverage(ctx)
		c.mu.Lock()
		defer c.mu.Unlock()
		c.result, c.at, c.running = &coverage, began, nil
	}) {
		c.running = done
	}
	return c.running
}
