//go:build linux

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/arionkv/arion/test/bench/chart"
)

type results []*contest

func (all results) write(dir string) error {
	files := map[string]string{"report.md": all.report()}
	for _, c := range all {
		for _, p := range c.pictures() {
			files[p.file] = p.SVG()
		}
	}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644); err != nil {
			return err
		}
	}
	return nil
}

func (all results) report() string {
	var b strings.Builder
	b.WriteString("# Arion and Kvrocks\n\nCells show calls a second, their p99, the servers' processor time for each, and the ratio to the first column.\n" +
		"Bytes are multiples of the keys and values of the load. Arion syncs each write, and Kvrocks does not.\n")
	for _, c := range all {
		c.report(&b)
	}
	return b.String()
}

func (o *outcome) summary() string {
	text := fmt.Sprintf("%s/s, %s", chart.Count(o.rate()), chart.Milliseconds(float64(o.latency.ValueAtPercentile(99))))
	if o.cpu > 0 {
		text += fmt.Sprintf(", %.1f µs", float64(o.cpu.Microseconds())/float64(o.latency.TotalCount()))
	}
	if o.failed > 0 {
		text += fmt.Sprintf(", %d failed (the first: %s)", o.failed, o.failure)
	}
	return text
}

// outcomeOf returns nil if the trial has not got so far.
func (t *trial) outcomeOf(name string) *outcome {
	if i := slices.IndexFunc(t.outcomes, func(o *outcome) bool { return o.name == name }); i >= 0 {
		return t.outcomes[i]
	}
	return nil
}

func (c *contest) report(b *strings.Builder) {
	fmt.Fprintf(b, "\n## %s records of %d bytes, %s of memory\n\n", chart.Count(float64(c.records)), c.valueBytes, chart.Bytes(float64(c.memory)))
	row := func(name string, cell func(*trial) string) {
		b.WriteString("| " + name + " |")
		for _, t := range c.trials {
			b.WriteString(" " + cell(t) + " |")
		}
		b.WriteByte('\n')
	}
	times := func(bytes int64) string { return fmt.Sprintf("×%.2f", float64(bytes)/c.bytes()) }
	row("", func(t *trial) string { return t.program.name })
	b.WriteString("|---|" + strings.Repeat("--:|", len(c.trials)) + "\n")
	for _, first := range c.trials[0].outcomes {
		row(first.name, func(t *trial) string { return compared(t.outcomeOf(first.name), first) })
		if first.name == fullSpeed {
			row("their worst 10 s, against their mean", worstShare)
		}
	}
	if c.trials[0].rested.At > 0 {
		row("written for the load", func(t *trial) string { return times(t.rested.Written) })
		row("disk at rest after the load", func(t *trial) string { return times(t.rested.Used) })
	}
	row("most disk", func(t *trial) string {
		if len(t.course) == 0 {
			return ""
		}
		return times(t.course[len(t.course)-1].MostUsed)
	})
	row("most memory", func(t *trial) string { return chart.Bytes(float64(t.peakMemory)) })
	b.WriteByte('\n')
	for _, p := range c.pictures() {
		fmt.Fprintf(b, "![%s](%s)\n", p.Title, p.file)
	}
}

func compared(o, first *outcome) string {
	switch o {
	case nil:
		return ""
	case first:
		return o.summary()
	}
	return fmt.Sprintf("%s, ×%.2f", o.summary(), o.rate()/first.rate())
}

func worstShare(t *trial) string {
	o := t.outcomeOf(fullSpeed)
	if o == nil {
		return ""
	}
	return fmt.Sprintf("×%.2f", o.worstRate(10)/o.rate())
}

type picture struct {
	chart.Chart
	file string
}

// pictures show each second of each program.
func (c *contest) pictures() []picture {
	x := chart.Axis{Title: "time; the runs follow each other as in the table", Format: chart.Seconds}
	rate := chart.Chart{Title: "Calls in each second", X: x, Y: chart.Axis{Title: "calls", Format: chart.Count}}
	p99 := chart.Chart{Title: "p99 in each second", X: x, Y: chart.Axis{Title: "latency (log)", Format: chart.Milliseconds, Log: true}}
	disk := chart.Chart{Title: "Use of the disk", X: x, Y: chart.Axis{Title: "bytes", Format: chart.Bytes, Binary: true}}
	for _, t := range c.trials {
		var calls, latency, used [][2]float64
		for _, o := range t.outcomes {
			if o.cpu == 0 { // it ran beside another
				continue
			}
			began := o.began.Sub(t.watch.Began).Seconds()
			for i, h := range o.bySeconds[:min(int(o.seconds), len(o.bySeconds))] {
				if calls = append(calls, [2]float64{began + float64(i), float64(h.TotalCount())}); h.TotalCount() > 0 {
					latency = append(latency, [2]float64{began + float64(i), float64(h.ValueAtPercentile(99))})
				}
			}
		}
		for _, s := range t.course {
			used = append(used, [2]float64{s.At, float64(s.Used)})
		}
		rate.Lines = append(rate.Lines, chart.Line{Name: t.program.name, Points: calls, Bare: true})
		p99.Lines = append(p99.Lines, chart.Line{Name: t.program.name, Points: latency, Bare: true})
		disk.Lines = append(disk.Lines, chart.Line{Name: t.program.name, Points: used, Bare: true})
	}
	return []picture{{rate, c.name + "-rate.svg"}, {p99, c.name + "-latency.svg"}, {disk, c.name + "-disk.svg"}}
}
