//go:build linux

package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/arionkv/arion/cmd/arion/bench"
	"github.com/arionkv/arion/test/bench/chart"
	"github.com/arionkv/arion/test/bench/rig"
)

type results struct {
	Memory string        `json:"memory"`
	Cases  []*caseResult `json:"cases"`
}

type caseResult struct {
	benchCase
	// LoadedBytes is the keys and values of the load, and AfterLoad the state once the server rests.
	LoadedBytes    int64           `json:"loaded_bytes"`
	AfterLoad      rig.Sample      `json:"after_load"`
	AfterFirstGets rig.Sample      `json:"after_first_gets"`
	Backup         *backupResult   `json:"backup,omitempty"`
	Idle           *idleResult     `json:"idle,omitempty"`
	Runs           []runResult     `json:"runs"`
	Course         []rig.Sample    `json:"course"`
	Fio            map[int]float64 `json:"fio,omitempty"` // reads per second, by depth
	RocksDB        *rocksResult    `json:"db_bench,omitempty"`
}

type runResult struct {
	Name        string        `json:"name"`
	Began       float64       `json:"began"` // as rig.Sample.At
	DiskRead    int64         `json:"disk_read"`
	DiskWritten int64         `json:"disk_written"`
	Stolen      float64       `json:"stolen"` // share of the time
	Report      *bench.Report `json:"report"`
}

func (res *results) write(dir string) error {
	all, err := json.Marshal(res)
	if err != nil {
		return err
	}
	files := map[string]string{"results.json": string(all), "report.md": res.report()}
	for _, c := range res.Cases {
		for name, picture := range c.pictures() {
			files[c.pictureFile(name)] = picture.SVG()
		}
	}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644); err != nil {
			return err
		}
	}
	return nil
}

func (res *results) report() string {
	var b strings.Builder
	fmt.Fprintf(&b, "# Larger than memory\n\nOne replica server with `node.memory` %s. Its tables are kept out of the page cache.\n"+
		"From a minute after its start it also reads the table once, at 16 MB/s, to compare replicas.\n"+
		"Stolen is the share of the time for which the host of a virtual machine has withheld its processors.\n", res.Memory)
	for _, c := range res.Cases {
		c.report(&b)
	}
	return b.String()
}

func (c *caseResult) report(b *strings.Builder) {
	fmt.Fprintf(b, "\n## %s\n\n", c.benchCase)
	if c.LoadedBytes == 0 {
		b.WriteString("The load has not ended.\n")
		return
	}
	c.reportBytes(b)
	b.WriteString("\n| work | per second | p50 | p99 | p99.9 | longest | CPU per call: server + client | disk per call: read, written | stolen | failed | fio | db_bench |\n" +
		"|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|\n")
	for _, r := range c.Runs {
		rep := r.Report
		l := cmp.Or(rep.Reads, rep.Writes, &bench.Latency{})
		if rep.Writes != nil && rep.Writes.P99 > l.P99 {
			l = rep.Writes
		}
		var cpu string
		if rep.ServerCPU != nil {
			cpu = fmt.Sprintf("%.0f + %.0f µs", *rep.ServerCPU*1e6/rep.PerSecond, rep.ClientCPU*1e6/rep.PerSecond)
		}
		perCall := func(bytes int64) string { return chart.Bytes(float64(bytes / max(rep.Operations, 1))) }
		failed := rep.Missing
		for _, n := range rep.Errors {
			failed += n
		}
		fio, rocks := c.peersOf(r.Name)
		fmt.Fprintf(b, "| %s | %s | %s | %s | %s | %s | %s | %s, %s | %.0f %% | %d | %s | %s |\n", r.Name, chart.Count(rep.PerSecond),
			milliseconds(l.P50), milliseconds(l.P99), milliseconds(l.P999), milliseconds(l.Max), cpu,
			perCall(r.DiskRead), perCall(r.DiskWritten), 100*r.Stolen, failed, compared(rep.PerSecond, fio), compared(rep.PerSecond, rocks))
	}
	b.WriteByte('\n')
	for _, name := range []string{"rate", "latency", "disk"} {
		fmt.Fprintf(b, "![%s](%s)\n", c.pictures()[name].Title, c.pictureFile(name))
	}
}

// reportBytes writes what is not a workload's own figure.
func (c *caseResult) reportBytes(b *strings.Builder) {
	size := func(bytes int64) string { return chart.Bytes(float64(bytes)) }
	times := func(bytes int64) string {
		return fmt.Sprintf("%s (×%.2f)", size(bytes), float64(bytes)/float64(c.LoadedBytes))
	}
	fmt.Fprintf(b, "- The load has %s of keys and values. Until the server rested, it wrote %s, used at most %s of the disk, and then %s.\n",
		size(c.LoadedBytes), times(c.AfterLoad.Written), times(c.AfterLoad.MostUsed), times(c.AfterLoad.Used))
	if c.RocksDB != nil {
		fmt.Fprintf(b, "- db_bench, without a log and without waiting for its compactions, loaded %s records a second and wrote %s.\n",
			chart.Count(c.RocksDB.LoadPerSecond), times(c.RocksDB.Written))
	}
	if after := c.AfterFirstGets; after.At > 0 {
		fmt.Fprintf(b, "- The merges for the first gets wrote %s more. Until their end the server used at most %s.\n",
			times(after.Written-c.AfterLoad.Written), times(after.MostUsed))
	}
	for _, cold := range coldCallers {
		if alone, beside := c.readsOf(cachedAlone), c.readsOf(cachedBeside(cold)); alone != nil && beside != nil {
			fmt.Fprintf(b, "- %d cold gets raise the p99 of cached ones on their connection to ×%.1f.\n", cold, float64(beside.P99)/float64(alone.P99))
		}
	}
	if r := c.Backup; r != nil {
		fmt.Fprintf(b, "- A backup uploaded %s. After %s were overwritten, the next uploaded %s.\n", times(r.First), size(r.Changed), times(r.Second))
	}
	if r := c.Idle; r != nil {
		fmt.Fprintf(b, "- %.0f s after all %s of another table had expired, it took %s. Meanwhile this table was idle, and %s of it were rewritten.\n",
			r.Seconds, size(r.Expired), size(r.Left), size(r.Rewritten))
	}
}

// readsOf returns nil if there is no such run.
func (c *caseResult) readsOf(run string) *bench.Latency {
	for _, r := range c.Runs {
		if r.Name == run {
			return r.Report.Reads
		}
	}
	return nil
}

func milliseconds(us int64) string { return chart.Milliseconds(float64(us)) }

// peersOf returns the rates of fio and db_bench that go with a run, or 0.
func (c *caseResult) peersOf(run string) (fio, rocks float64) {
	for _, w := range workloads {
		if w.name != run {
			continue
		}
		if fio = c.Fio[w.depth]; c.RocksDB != nil {
			rocks = c.RocksDB.Gets[w.depth]
		}
	}
	return fio, rocks
}

func compared(own, other float64) string {
	if other == 0 {
		return ""
	}
	return fmt.Sprintf("×%.2f of %s", own/other, chart.Count(other))
}

func (c *caseResult) pictureFile(name string) string {
	return fmt.Sprintf("%dx%d-%s.svg", c.Records, c.ValueBytes, name)
}

// pictures show each second of all runs, one after the other.
func (c *caseResult) pictures() map[string]chart.Chart {
	line := func(name string) chart.Line { return chart.Line{Name: name, Bare: true} }
	add := func(l *chart.Line, at float64, v int64) { l.Points = append(l.Points, [2]float64{at, float64(v)}) }
	rate, p50, p99, longest := line("calls"), line("p50"), line("p99"), line("longest")
	for _, r := range c.Runs {
		for _, s := range r.Report.Timeline {
			if add(&rate, r.Began+s.At, s.Operations); s.P50 > 0 {
				add(&p50, r.Began+s.At, s.P50)
				add(&p99, r.Began+s.At, s.P99)
				add(&longest, r.Began+s.At, s.Max)
			}
		}
	}
	written, used := line("written so far"), line("in use")
	for _, s := range c.Course {
		add(&written, s.At, s.Written)
		add(&used, s.At, s.Used)
	}
	x := chart.Axis{Title: "time; the runs follow each other as in the table", Format: chart.Seconds}
	return map[string]chart.Chart{
		"rate":    {Title: "Calls in each second", X: x, Y: chart.Axis{Title: "calls", Format: chart.Count}, Lines: []chart.Line{rate}},
		"latency": {Title: "Latency in each second", X: x, Y: chart.Axis{Title: "latency (log)", Format: chart.Milliseconds, Log: true}, Lines: []chart.Line{p50, p99, longest}},
		"disk":    {Title: "Use of the disk", X: x, Y: chart.Axis{Title: "bytes", Format: chart.Bytes, Binary: true}, Lines: []chart.Line{written, used}},
	}
}
