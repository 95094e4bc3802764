package ops

import (
	"cmp"
	"maps"
	"slices"
)

// The remote commands that return a replica server's activity history.
const (
	// HistoryCommand takes a number of minutes and an optional table name. It returns a History with at most
	// one sample per chart column.
	HistoryCommand = "replica.history"
	// HistoryCopyCommand takes a node's address and a minute. It returns that node's samples from that minute
	// on, at full resolution, for the server that keeps a copy of them.
	HistoryCopyCommand = "replica.history-copy"
)

// HistoryMinutes is how long samples are kept: one day.
const HistoryMinutes = 24 * 60

// Activity counts the requests that a node has served, for one table or for all tables.
type Activity struct {
	Reads  float64 `json:"reads,omitempty"`
	Writes float64 `json:"writes,omitempty"`
	// The 99th percentile latencies in milliseconds, or 0 if there were no requests. Percentiles cannot be
	// added, so for several minutes or nodes these are the maximum.
	ReadP99  float64 `json:"read_p99_ms,omitempty"`
	WriteP99 float64 `json:"write_p99_ms,omitempty"`
}

func (a *Activity) add(b Activity) {
	a.Reads, a.Writes = a.Reads+b.Reads, a.Writes+b.Writes
	a.ReadP99, a.WriteP99 = max(a.ReadP99, b.ReadP99), max(a.WriteP99, b.WriteP99)
}

// TableActivity is the Activity of one table.
type TableActivity struct {
	Table string `json:"table"`
	Activity
}

// Sample describes one node's activity during one minute, or during the period of one chart column.
type Sample struct {
	Minute  int64   `json:"minute"`  // since the Unix epoch
	Seconds float64 `json:"seconds"` // how much of the period the node observed
	Activity
	Failed       float64 `json:"failed,omitempty"` // requests that ended in an error
	CPUSeconds   float64 `json:"cpu_seconds"`
	DiskUsed     int64   `json:"disk_used_bytes"` // at the end of the period
	DiskCapacity int64   `json:"disk_capacity_bytes"`
	// Tables lists the busiest tables. Partial means that other tables also had requests. In a sample for a
	// single table, Partial means that some of that table's requests may be missing.
	Tables  []TableActivity `json:"tables,omitempty"`
	Partial bool            `json:"partial,omitempty"`
}

// of returns the sample restricted to the named table's activity, or with the total activity if the name is
// empty.
func (s Sample) of(table string) Sample {
	tables := s.Tables
	s.Tables = nil
	if table == "" {
		s.Partial = false
		return s
	}
	s.Activity = Activity{}
	if i := slices.IndexFunc(tables, func(t TableActivity) bool { return t.Table == table }); i >= 0 {
		s.Activity, s.Partial = tables[i].Activity, false
	}
	return s
}

// History maps each node's address to its samples, oldest first.
type History map[string][]Sample

// Put adds samples for a node. The same minute is reported repeatedly while it is in progress, and by every
// server that has a copy. If two samples have the same minute, the one that covers more time is kept.
func (h History) Put(node string, samples ...Sample) {
	for _, s := range samples {
		i, found := slices.BinarySearchFunc(h[node], s.Minute, byMinute)
		if !found {
			h[node] = slices.Insert(h[node], i, s)
		} else if s.Seconds >= h[node][i].Seconds {
			h[node][i] = s
		}
	}
}

func byMinute(s Sample, minute int64) int { return cmp.Compare(s.Minute, minute) }

// Since returns a node's samples from the given minute on. The result shares memory with h.
func (h History) Since(node string, minute int64) []Sample {
	i, _ := slices.BinarySearchFunc(h[node], minute, byMinute)
	return h[node][i:]
}

// Columns is the time axis of a chart. Each column starts at a multiple of the column length, so that the
// columns of all servers line up. The last column contains the current time and is incomplete.
type Columns struct {
	First, Step int64 // in minutes
	Count       int
}

// ColumnsOf returns the time axis for a chart that ends at the current time and covers the given number of
// minutes. It chooses the same columns as NewHeat.
func ColumnsOf(now, minutes int64) Columns {
	h := NewHeat("", now, minutes, 1)
	return Columns{First: h.First, Step: h.Step, Count: len(h.Reads[0])}
}

// Condensed returns the history aggregated into one sample per column, for the named table or, if the name is
// empty, for all tables.
func (h History) Condensed(c Columns, table string) History {
	out := History{}
	for node := range h {
		for _, s := range h.Since(node, c.First) {
			s = s.of(table)
			s.Minute -= s.Minute % c.Step
			last := len(out[node]) - 1
			if last < 0 || out[node][last].Minute != s.Minute {
				out[node] = append(out[node], s)
				continue
			}
			sum := &out[node][last]
			sum.add(s.Activity)
			sum.Seconds, sum.Failed, sum.CPUSeconds = sum.Seconds+s.Seconds, sum.Failed+s.Failed, sum.CPUSeconds+s.CPUSeconds
			sum.DiskUsed, sum.DiskCapacity, sum.Partial = s.DiskUsed, s.DiskCapacity, sum.Partial || s.Partial
		}
	}
	return out
}

// Point holds the values of one chart column for a cluster, a table or a node.
type Point struct {
	Time     int64   `json:"time"` // start of the column, in Unix seconds
	Reads    float64 `json:"reads_per_sec"`
	Writes   float64 `json:"writes_per_sec"`
	Failed   float64 `json:"failed_per_sec"`
	ReadP99  float64 `json:"read_p99_ms"`
	WriteP99 float64 `json:"write_p99_ms"`
	CPU      float64 `json:"cpus"`         // of the busiest node
	Disk     float64 `json:"disk_percent"` // of the fullest node
	// Missing lists the nodes whose data is partly or completely missing from the column.
	Missing []string `json:"missing"`
}

// Points sums the samples of all nodes into one Point per chart column. The history must come from Condensed. A
// column is omitted if no node has a sample for it.
//
// The "expected" argument lists the nodes that should have a sample in each column, and maps each node to
// whether it is alive. A live node is not reported as missing from the last column, because it may not have
// recorded that sample yet.
func (h History) Points(c Columns, expected map[string]bool) []Point {
	points := []Point{}
	nodes := slices.Concat(slices.Collect(maps.Keys(h)), slices.Collect(maps.Keys(expected)))
	slices.Sort(nodes)
	nodes = slices.Compact(nodes)
	for column := range c.Count {
		minute := c.First + int64(column)*c.Step
		p, seconds := Point{Time: 60 * minute, Missing: []string{}}, 0.0
		var sum Activity
		for _, node := range nodes {
			rest := h.Since(node, minute)
			if len(rest) == 0 || rest[0].Minute != minute || rest[0].Seconds <= 0 {
				if alive, wanted := expected[node]; wanted && (!alive || column < c.Count-1) {
					p.Missing = append(p.Missing, node)
				}
				continue
			}
			s := rest[0]
			if s.Partial {
				p.Missing = append(p.Missing, node)
			}
			sum.add(s.Activity)
			p.Failed += s.Failed
			p.CPU = max(p.CPU, s.CPUSeconds/s.Seconds)
			p.Disk = max(p.Disk, 100*float64(s.DiskUsed)/float64(max(s.DiskCapacity, 1)))
			seconds = max(seconds, s.Seconds)
		}
		if seconds == 0 {
			continue
		}
		// Divide the summed counts by the longest observed time, instead of each node's count by its own time.
		// The load of a node that died during this column has moved to the other nodes, and would otherwise be
		// counted twice.
		p.Reads, p.Writes, p.Failed = sum.Reads/seconds, sum.Writes/seconds, p.Failed/seconds
		p.ReadP99, p.WriteP99 = sum.ReadP99, sum.WriteP99
		points = append(points, p)
	}
	return points
}
