package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/test/bench/chart"
)

// report collects the results of all cases.
type report struct {
	ramps []*ramp
	rows  []string // of the other cases
}

func (r *report) add(subject, format string, args ...any) {
	r.rows = append(r.rows, fmt.Sprintf("| %s | %s |\n", subject, fmt.Sprintf(format, args...)))
}

// tables returns the results as Markdown.
func (r *report) tables(o options) string {
	var b strings.Builder
	if len(r.ramps) > 0 {
		fmt.Fprintf(&b, "\nSteps of %v; callers wait %v. Rates are multiples of the capacity.\n", o.step, o.patience)
		if o.cpu > 0 {
			fmt.Fprintf(&b, "In the cases get/go, range/go and put/go, the replica servers share %g processors.\n", o.cpu)
		}
		b.WriteString("\n| case | step | offered | in time | busy | after | timed out | of those, answered later | not sent | failed | generator's cores |\n|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|\n")
		for _, ramp := range r.ramps {
			for i := range factors {
				b.WriteString(ramp.stepRow(i))
			}
		}
		fmt.Fprintf(&b, "\n| case | capacity a second | recovery | elections | doctor at ×%g | memory, of %s |\n|---|--:|--:|--:|--:|--:|\n", factors[peakStep], o.memory)
		for _, ramp := range r.ramps {
			b.WriteString(ramp.summaryRow())
		}
	}
	if len(r.rows) > 0 {
		b.WriteString("\n| case | result |\n|---|---|\n" + strings.Join(r.rows, ""))
	}
	return b.String()
}

func (r *ramp) name() string { return r.kind + "/" + r.protocol }

// multiple turns the calls of so many slots into a multiple of the capacity.
func (r *ramp) multiple(calls, slots int) float64 {
	return float64(calls) / (time.Duration(slots) * slotLength).Seconds() / r.capacity
}

func (r *ramp) stepRow(i int) string {
	t, slots := sum(r.step(i)), len(r.step(i))
	of := func(calls int) float64 { return r.multiple(calls, slots) }
	untilBusy := ""
	if t.busy > 0 {
		untilBusy = milliseconds(t.untilBusy / time.Duration(t.busy))
	}
	return fmt.Sprintf("| %s | ×%g | %.2f | %.2f | %.2f | %s | %.2f | %.2f | %.2f | %.2f | %.1f |\n", r.name(), factors[i],
		of(t.offered), of(t.inTime), of(t.busy), untilBusy, of(t.timedOut()), of(t.late), of(t.unsent), of(t.failed), r.cores[i])
}

func (r *ramp) summaryRow() string {
	recovered, doctor := "none", "failed"
	if took, ok := recovery(r.step(lastStep)); ok {
		recovered = fmt.Sprintf("%.1f s", took.Seconds())
	}
	if r.doctor > 0 {
		doctor = fmt.Sprintf("%.2f s", r.doctor.Seconds())
	}
	return fmt.Sprintf("| %s | %.0f | %s | %d | %s | %d MB |\n", r.name(), r.capacity, recovered, r.elections, doctor, r.memory>>20)
}

func milliseconds(d time.Duration) string { return fmt.Sprintf("%.1f ms", d.Seconds()*1000) }

func times(v float64) string { return fmt.Sprintf("×%.3g", v) }

// draw writes a chart of answers against offered load for each kind, and one over time for each case.
func (r *report) draw(dir string) error {
	charts := map[string]chart.Chart{}
	for _, ramp := range r.ramps {
		charts[ramp.kind+"-"+ramp.protocol] = ramp.overTime()
		charts[ramp.kind] = chart.Chart{
			Title: ramp.kind + ": answers in time against offered load",
			X:     chart.Axis{Title: "offered, as a multiple of the capacity", Format: times},
			Y:     chart.Axis{Title: "answered in time", Format: times},
			Lines: append(charts[ramp.kind].Lines, ramp.againstLoad()),
		}
	}
	for name, c := range charts {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, name+".svg"), []byte(c.SVG()), 0o644); err != nil {
			return err
		}
	}
	return nil
}

func (r *ramp) againstLoad() chart.Line {
	line := chart.Line{Name: r.protocol}
	for i := range peakStep + 1 {
		t, slots := sum(r.step(i)), len(r.step(i))
		line.Points = append(line.Points, [2]float64{r.multiple(t.offered, slots), r.multiple(t.inTime, slots)})
	}
	slices.SortFunc(line.Points, func(a, b [2]float64) int { return cmp.Compare(a[0], b[0]) })
	return line
}

func (r *ramp) overTime() chart.Chart {
	lines := []chart.Line{{Name: "offered", Bare: true}, {Name: "timed out", Bare: true}, {Name: "in time", Bare: true}, {Name: "busy", Bare: true}}
	for i, t := range r.slots {
		for j, calls := range []int{t.offered, t.timedOut(), t.inTime, t.busy} {
			lines[j].Points = append(lines[j].Points, [2]float64{(time.Duration(i) * slotLength).Seconds(), r.multiple(calls, 1)})
		}
	}
	return chart.Chart{
		Title: r.name() + ": overload and recovery", Lines: lines,
		X: chart.Axis{Title: "when the call was offered", Format: chart.Seconds},
		Y: chart.Axis{Title: "multiple of the capacity", Format: times},
	}
}
