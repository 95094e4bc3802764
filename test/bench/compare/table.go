package compare

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/arionkv/arion/test/bench/load"
	"github.com/arionkv/arion/test/bench/report"
)

// cell is all rounds of one contestant under one load.
type cell []*load.Result

// tableOf has a row for each load and a column for each contestant, and compares all with the first.
func tableOf(runs []run) *report.Table {
	t, cells := report.NewTable("load"), map[[2]string]cell{}
	for _, r := range runs {
		at := [2]string{r.Load, r.Contestant}
		cells[at] = append(cells[at], r.Result)
	}
	for _, r := range runs {
		t.Set(r.Load, r.Contestant, cells[[2]string{r.Load, r.Contestant}].text(cells[[2]string{r.Load, runs[0].Contestant}]))
	}
	return t
}

func (c cell) median(figure func(*load.Result) float64) float64 {
	return figure(report.Median(c, figure))
}

// ratio is the median of the ratios within each round, in which a change of the machine's speed cancels out.
// Without the same number of rounds it is the ratio of the medians.
func (c cell) ratio(to cell) float64 {
	if len(c) != len(to) {
		return c.median(report.Rate) / to.median(report.Rate)
	}
	ratios := make([]float64, len(c))
	for i := range c {
		ratios[i] = c[i].PerSecond / to[i].PerSecond
	}
	return report.Quantile(ratios, 0.5)
}

// text has operations per second with p50 and p99 in milliseconds, the ratio
// to the first contestant, and the servers' CPU of a call where it is known.
func (c cell) text(first cell) string {
	text := fmt.Sprintf("%s/s, %.3g / %.3g ms", report.Count(c.median(report.Rate)),
		c.median(func(r *load.Result) float64 { return r.P50 / 1000 }), c.median(func(r *load.Result) float64 { return r.P99 / 1000 }))
	if first != nil && first[0] != c[0] {
		text += fmt.Sprintf(", ×%.2f", c.ratio(first))
	}
	if cpu := c.median((*load.Result).PerCall); cpu > 0 {
		text += fmt.Sprintf(", CPU %.1f us", cpu)
	}
	if n := c.median(func(r *load.Result) float64 { return r.Allocations }); n > 0 {
		text += fmt.Sprintf(", %.1f allocations", n)
	}
	if n := c.median(func(r *load.Result) float64 { return r.ReadsAndWrites }); n > 0 {
		text += fmt.Sprintf(", %.1f reads and writes", n)
	}
	worst := slices.MaxFunc(c, func(a, b *load.Result) int { return cmp.Compare(a.Failed, b.Failed) })
	if worst.Failed > 0 {
		text += fmt.Sprintf(", %d failed", worst.Failed)
	}
	return text
}
