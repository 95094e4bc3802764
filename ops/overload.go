package ops

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/arionkv/arion/ops/metrics"
)

// The metrics of admission control.
const (
	rejections    = "arion_replica_rejected_total"
	queueTimes    = "arion_replica_queue_duration_seconds"
	shardOverload = "arion_replica_shard_overload_rejections_per_second"
	hottestShare  = "arion_replica_shard_hottest_key_share"
)

const (
	// minOverloadRate is the minimum rate of rejections per second, averaged over ten seconds, at which a table
	// is reported. A lower rate indicates only a short burst.
	minOverloadRate = 1.0
	// hotShare is the minimum fraction of a shard's requests that one hash key must receive to be reported as a
	// cause.
	hotShare = 0.2
)

// Overload describes a table whose requests are being rejected for lack of capacity, and the shard with the
// most rejections.
type Overload struct {
	Table     string
	Rate      float64 // rejections per second, over all shards
	Shard     int
	Node      string
	Kind      string  // read or write
	ShardRate float64 // rejections per second of that kind in that shard
	KeyShare  float64 // share of those requests for the hottest hash key; 0 unless it is hot
}

// Overloads lists the overloaded tables, worst first. It needs only one snapshot, which must include metrics.
func Overloads(now *Cluster) []Overload {
	tables := map[string]Overload{}
	for _, n := range now.Nodes {
		for _, x := range n.Metrics.Samples[shardOverload] {
			table, shard, kind := x.Labels["table"], x.Labels["shard"], x.Labels["kind"]
			o := tables[table]
			if o.Rate += x.Value; x.Value > o.ShardRate {
				o.Table, o.Node, o.Kind, o.ShardRate = table, n.Addr, kind, x.Value
				o.Shard, _ = strconv.Atoi(shard) // servers always send a number
				if o.KeyShare = n.Metrics.Sum(hottestShare, "table", table, "shard", shard, "kind", kind); o.KeyShare < hotShare {
					o.KeyShare = 0
				}
			}
			tables[table] = o
		}
	}
	all := slices.DeleteFunc(slices.Collect(maps.Values(tables)),
		func(o Overload) bool { return o.Rate < minOverloadRate })
	slices.SortFunc(all, func(a, b Overload) int { return cmp.Or(cmp.Compare(b.Rate, a.Rate), cmp.Compare(a.Table, b.Table)) })
	return all
}

// overloads reports the tables that Overloads returns. It skips a shard that cannot commit: such a shard also
// rejects writes, but has its own finding with the real cause.
func (d *doctor) overloads() {
	all := Overloads(d.now)
	if len(all) == 0 {
		return
	}
	services := TableServices(d.before, d.now)
	for _, o := range all {
		shard := fmt.Sprintf("%s.%d", o.Table, o.Shard)
		if slices.ContainsFunc(d.now.Progress, func(p Progress) bool { return p.StalledSec > 0 && d.shardName(p.Table, p.Shard) == shard }) {
			continue
		}
		evidence := fmt.Sprintf("%.0f requests/s are rejected as busy; most are %ss of %s on %s", o.Rate, o.Kind, shard, o.Node)
		if s := services[o.Table]; s.QueueP99 > 0 {
			evidence += "; the 99th percentile of the queue time is " + upTo(s.QueueP99)
		}
		next := fmt.Sprintf(
			"hot_clients %s; if its nodes have idle processors: shard split %s; otherwise add a node, or reduce the load",
			o.Table, shard)
		if o.KeyShare > 0 {
			evidence += fmt.Sprintf("; one hash key receives %.0f %% of that shard's %ss", 100*o.KeyShare, o.Kind)
			next = fmt.Sprintf("hot_keys %s; hot_clients %[1]s; cache that key or spread it over several keys, since a "+
				"split cannot divide one hash key", shard)
		}
		d.find(codeTableOverloaded, Warning, "table "+o.Table, "it is overloaded", evidence, next)
		d.found[len(d.found)-1].HashKey = d.now.HotKeys[o.Table]
	}
}

// throttles reports the tables whose configured throttles are rejecting requests, since a limit that was set
// in an emergency is easily forgotten.
func (d *doctor) throttles() {
	services := TableServices(d.before, d.now)
	for _, t := range d.now.Tables {
		if rate := services[t.Name].Rejections["throttle"]; rate >= minOverloadRate {
			d.find(codeTableThrottled, Note, "table "+t.Name, "its configured throttle is rejecting requests",
				fmt.Sprintf("%.0f requests/s are rejected as busy", rate),
				"if the limit is no longer needed, delete it; envs get "+t.Name)
		}
	}
}

// rejectionRates returns the rejections per second for each cause, omitting causes that did not occur.
func rejectionRates(before, now metrics.Set) map[string]float64 {
	rates := map[string]float64{}
	for _, x := range now.Samples[rejections] {
		cause := x.Labels["cause"]
		if rate := metrics.Rate(before, now, rejections, "cause", cause); rate > 0 && !math.IsInf(rate, 0) {
			rates[cause] = rate
		}
	}
	return rates
}
