package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/arionkv/arion/test/bench/chart"
)

// section is how a step is shown.
type section struct {
	step, title, text string
	pictures          []picture
}

// picture is a chart of one figure of every point of a step.
type picture struct {
	file, title string
	x, y        chart.Axis
	lines       func(*stepResult) []chart.Line
	course      bool // x is time
}

func perSecond(r *runResult) float64 { return r.PerSecond }
func p99(r *runResult) float64       { return r.P99 }

// perCall is the processor time of the servers for each call, in microseconds.
func perCall(r *runResult) float64 {
	if r.PerSecond == 0 {
		return 0
	}
	return r.ServerCPU / r.PerSecond * 1e6
}

// runLines has a line for each run of the names in each series.
func runLines(figure func(*runResult) float64, names ...string) func(*stepResult) []chart.Line {
	return func(s *stepResult) []chart.Line {
		var lines []chart.Line
		for _, series := range s.series() {
			for _, name := range names {
				l := chart.Line{Name: name}
				if series != "" {
					l.Name += ", " + series
				}
				for i := range s.Points {
					p := &s.Points[i]
					if r := p.run(name); r != nil && p.Series == series && figure(r) > 0 {
						l.Points = append(l.Points, [2]float64{p.X, figure(r)})
					}
				}
				lines = append(lines, l)
			}
		}
		return lines
	}
}

// series are the lines a step is split into.
func (s *stepResult) series() []string {
	var names []string
	for _, p := range s.Points {
		if !slices.Contains(names, p.Series) {
			names = append(names, p.Series)
		}
	}
	return names
}

// pointLines has a line for each series of a figure of the point.
func pointLines(name string, figure func(*pointResult) float64) func(*stepResult) []chart.Line {
	return func(s *stepResult) []chart.Line {
		var lines []chart.Line
		for _, series := range s.series() {
			l := chart.Line{Name: strings.TrimSuffix(name+", "+series, ", ")}
			for i := range s.Points {
				if p := &s.Points[i]; p.Series == series && figure(p) > 0 {
					l.Points = append(l.Points, [2]float64{p.X, figure(p)})
				}
			}
			lines = append(lines, l)
		}
		return lines
	}
}

func peak(p *pointResult) float64   { return float64(p.PeakMemory) }
func budget(p *pointResult) float64 { return float64(p.Budget) }

// memoryLines shows the most memory beside the budget.
func memoryLines(s *stepResult) []chart.Line {
	used := pointLines("resident", peak)(s)
	one := stepResult{Points: slices.Clone(s.Points)}
	for i := range one.Points {
		one.Points[i].Series = ""
	}
	lines := pointLines("budget", budget)(&one)
	lines[0].Bare = true
	slices.SortFunc(lines[0].Points, func(a, b [2]float64) int { return int(a[0] - b[0]) })
	return append(used, lines...)
}

// courses has a line for each load that took long.
func courses(s *stepResult) []chart.Line {
	var lines []chart.Line
	for i := range s.Points {
		p := &s.Points[i]
		r := p.run("load")
		if r == nil || len(r.Course) == 0 {
			continue
		}
		l := chart.Line{Name: p.Label + " records", Bare: true}
		for at, n := range r.Course {
			l.Points = append(l.Points, [2]float64{float64(at + 1), float64(n)})
		}
		lines = append(lines, l)
	}
	return lines
}

// bandwidth is bytes of values in a second.
func bandwidth(s *stepResult) []chart.Line {
	var lines []chart.Line
	for _, name := range []string{"get", "put"} {
		l := chart.Line{Name: name}
		for i := range s.Points {
			if r := s.Points[i].run(name); r != nil && r.PerSecond > 0 {
				l.Points = append(l.Points, [2]float64{s.Points[i].X, r.PerSecond * float64(s.Points[i].ValueSize)})
			}
		}
		lines = append(lines, l)
	}
	return lines
}

var (
	callAxis    = chart.Axis{Title: "calls per second", Format: chart.Count}
	callLogAxis = chart.Axis{Title: "calls per second (log)", Format: chart.Count, Log: true}
	p99Axis     = chart.Axis{Title: "p99 (log)", Format: chart.Milliseconds, Log: true}
	memoryAxis  = chart.Axis{Title: "memory of a replica server", Format: chart.Bytes, Binary: true}
	costAxis    = chart.Axis{Title: "servers' CPU per call", Format: func(us float64) string { return chart.Count(us) + " us" }}
)

func logX(title string, format func(float64) string) chart.Axis {
	return chart.Axis{Title: title + " (log)", Format: format, Log: true}
}

var sections = []section{
	{
		step: "shards", title: "Shards",
		text: `The same load runs on tables with more and more shards. By default a table starts with
one shard for every two processors. With more shards, each gets fewer of the 512 calls in
flight, so fewer writes share a log entry. The case of 300 shards is one loaded table of 256
and three unused tables with 44 in all. "Idle" is the processor time of the servers without
any request.`,
		pictures: []picture{
			{file: "shards", title: "Throughput and shards", x: logX("shards", chart.Count), y: callAxis, lines: runLines(perSecond, "get", "put")},
			{file: "shards-cpu", title: "Cost and shards", x: logX("shards", chart.Count), y: costAxis, lines: runLines(perCall, "get", "put")},
			{file: "shards-memory", title: "Memory and shards", x: logX("shards", chart.Count), y: memoryAxis, lines: memoryLines},
		},
	}, {
		step: "records", title: "Records",
		text: `Records of 100 bytes are loaded in order, and then read and overwritten at random.
A stall delays all 512 calls in flight, so no stall was longer than the longest call.
A load ends after five minutes at the latest; the remarks then say how many records it wrote.`,
		pictures: []picture{
			{file: "records-load", title: "Records written in each second of a load", x: chart.Axis{Title: "time", Format: chart.Seconds}, y: chart.Axis{Title: "records per second", Format: chart.Count}, lines: courses, course: true},
			{file: "records", title: "Throughput and records", x: logX("records", chart.Count), y: callAxis, lines: runLines(perSecond, "load", "get", "put")},
			{file: "records-memory", title: "Memory and records", x: logX("records", chart.Count), y: memoryAxis, lines: memoryLines},
		},
	}, {
		step: "values", title: "Value size",
		text: `Calls in flight are fewer for large values, so that at most 32 MB are under way.`,
		pictures: []picture{
			{file: "values", title: "Throughput and value size", x: logX("value", chart.Bytes), y: callLogAxis, lines: runLines(perSecond, "get", "put")},
			{file: "values-bytes", title: "Bytes of values and value size", x: logX("value", chart.Bytes), y: chart.Axis{Title: "bytes per second (log)", Format: chart.Bytes, Log: true}, lines: bandwidth},
		},
	}, {
		step: "connections", title: "Connections",
		text: `The same 2,000 calls in flight are spread over more and more connections. Calls on one
connection share system calls. With 2,000 connections, each call needs its own.
Each connection has a client of its own, and these take much of the processors from the server.`,
		pictures: []picture{
			{file: "connections", title: "Throughput and connections", x: logX("connections", chart.Count), y: callAxis, lines: runLines(perSecond, "get", "put")},
			{file: "connections-p99", title: "Latency and connections", x: logX("connections", chart.Count), y: p99Axis, lines: runLines(p99, "get", "put")},
			{file: "connections-memory", title: "Memory and connections", x: logX("connections", chart.Count), y: memoryAxis, lines: memoryLines},
		},
	}, {
		step: "cache", title: "A table larger than the cache",
		text: `Values have 1 KB, and the server has 256 MB of memory, of which 40 % are its block cache.
The table fits into the operating system's page cache, so this measures the cost of reading,
checking and decompressing blocks. For reads from the disk see
[performance.md](performance.md#larger-than-memory).`,
		pictures: []picture{
			{file: "cache", title: "Throughput and table size", x: logX("bytes of values", chart.Bytes), y: callAxis, lines: runLines(perSecond, "get", "get, Zipfian", "put")},
			{file: "cache-memory", title: "Memory and table size", x: logX("bytes of values", chart.Bytes), y: memoryAxis, lines: memoryLines},
		},
	}, {
		step: "hotkey", title: "A hot key",
		text: `Uniform calls are compared with calls that prefer a few records (Zipfian), and with calls on
a single record. All of these last go to one shard, whose log orders the writes.`,
	},
}

// draw writes the page and its pictures.
func draw(res *results, out string) error {
	dir := filepath.Join(out, "scale")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	var b strings.Builder
	b.WriteString(head(res))
	for _, sec := range sections {
		s := res.step(sec.step)
		if s == nil {
			continue
		}
		fmt.Fprintf(&b, "\n## %s\n\n%s\n\n%s", sec.title, sec.text, s.caveat())
		for _, p := range sec.pictures {
			if err := os.WriteFile(filepath.Join(dir, p.file+".svg"), []byte(p.chart(s).SVG()), 0o644); err != nil {
				return err
			}
			fmt.Fprintf(&b, "![%s](scale/%s.svg)\n", p.title, p.file)
		}
		if len(sec.pictures) > 0 {
			b.WriteByte('\n')
		}
		writeTable(&b, s)
	}
	return os.WriteFile(filepath.Join(out, "scale.md"), []byte(b.String()), 0o644)
}

func (p *picture) chart(s *stepResult) chart.Chart {
	c := chart.Chart{Title: p.title, X: p.x, Y: p.y, Lines: p.lines(s)}
	if !p.course {
		c.X.Ticks = chart.Distinct(c.Lines)
	}
	return c
}

func head(res *results) string {
	e := res.Environment
	return fmt.Sprintf(`# Scale

This page shows how throughput, latency, processor time and memory change as shards, records,
values or connections grow. `+"`make bench-scale`"+` writes it; the figures are in
[scale/results.json](scale/results.json), and `+"`go run ./test/bench/scale -draw`"+` draws
them again. How to read such figures is in [performance.md](performance.md).

%d processors (%s), Linux %s. A sync of 4 KB takes %.0f us there, a round trip on loopback %.0f us. Servers and load
generator share the machine; each server is a process of its own. Every point is a
fresh cluster. Unless the point says otherwise: 8 shards, 1 replica, 100,000
records of 128 bytes, 512 calls in flight, each write synced, and `+"`node.memory`"+` 1 GB.
"CPU" is the processor time of all replica servers for each call. "Memory" is the
most that the largest replica server had resident, and its share of the budget.
`, e.Processors, e.CPU, e.Kernel, e.SyncP50, e.Loopback)
}

// caveat warns of a step whose figures mean nothing.
func (s *stepResult) caveat() string {
	if s.Short {
		return "**A short run of tiny sizes, to show that the program works: not for quoting.**\n\n"
	}
	return ""
}

// writeTable writes a row for each point and a column for each run; or, of a step
// with a single point, a row for each run.
func writeTable(b *strings.Builder, s *stepResult) {
	if len(s.Points) == 1 {
		b.WriteString("| load | result |\n|---|---:|\n")
		for _, r := range s.Points[0].Runs {
			fmt.Fprintf(b, "| %s | %s |\n", r.Name, r.text())
		}
		fmt.Fprintf(b, "\nMemory %s.%s\n", s.Points[0].memory(), trouble(&s.Points[0]))
		return
	}
	names := s.runNames()
	fmt.Fprintf(b, "| %s | %s | memory | disk | remarks |\n|---|%s---:|---:|---|\n", s.Name, strings.Join(names, " | "), strings.Repeat("---:|", len(names)))
	for i := range s.Points {
		p := &s.Points[i]
		fmt.Fprintf(b, "| %s |", p.Label)
		for _, name := range names {
			text := "–"
			if r := p.run(name); r != nil {
				text = r.text()
			}
			fmt.Fprintf(b, " %s |", text)
		}
		fmt.Fprintf(b, " %s | %s |%s |\n", p.memory(), chart.Bytes(float64(p.Disk)), trouble(p))
	}
}

func (s *stepResult) runNames() []string {
	var names []string
	for _, p := range s.Points {
		for _, r := range p.Runs {
			if !slices.Contains(names, r.Name) {
				names = append(names, r.Name)
			}
		}
	}
	return names
}

func (r *runResult) text() string {
	if r.Operations == 0 && r.Failed == 0 {
		return fmt.Sprintf("%.2f processors", r.ServerCPU)
	}
	text := fmt.Sprintf("%s/s, p99 %s, longest %s, CPU %.1f us", chart.Count(r.PerSecond), chart.Milliseconds(r.P99), chart.Milliseconds(r.Max), perCall(r))
	if r.Failed > 0 {
		text += fmt.Sprintf(", **%d failed**", r.Failed)
	}
	return text
}

func (p *pointResult) memory() string {
	return fmt.Sprintf("%s, %.0f %%", chart.Bytes(float64(p.PeakMemory)), 100*float64(p.PeakMemory)/float64(max(1, p.Budget)))
}

// trouble is what a reader must know of a point.
func trouble(p *pointResult) string {
	var notes []string
	if p.Error != "" {
		notes = append(notes, "**"+strings.Join(strings.Fields(p.Error), " ")+"**")
	}
	if r := p.run("load"); r != nil && r.Operations < int64(p.Records) {
		notes = append(notes, fmt.Sprintf("%s records written", chart.Count(float64(r.Operations))))
	}
	if len(notes) == 0 {
		return ""
	}
	return " " + strings.Join(notes, "; ")
}
