//go:build linux

package records

import (
	"fmt"
	"slices"

	"github.com/arionkv/arion/test/bench/report"
)

// quantity is something that a run measures, and the head of its table.
type quantity string

const (
	callRate    quantity = "calls a second"
	floodRate   quantity = "the flood's puts a second"
	readMedian  quantity = "median read, µs"
	readP99     quantity = "p99 of reads, µs"
	putMedian   quantity = "median put, µs"
	putP99      quantity = "p99 of puts, µs"
	serversTime quantity = "servers' CPU for a call, µs"
	callersTime quantity = "callers' CPU for a call, µs"
)

var quantities = []quantity{callRate, floodRate, readMedian, readP99, putMedian, putP99, serversTime, callersTime}

// sample is the figures of one run.
type sample map[quantity]float64

// series is the runs of one store under one mix, in the order of the rounds.
type series []sample

// median is 0 if no run has measured q.
func (s series) median(q quantity) float64 {
	var all []float64
	for _, run := range s {
		if run[q] > 0 {
			all = append(all, run[q])
		}
	}
	if len(all) == 0 {
		return 0
	}
	slices.Sort(all)
	// The lower of two middle values would put the ratio of equal builds below 1.
	return (all[(len(all)-1)/2] + all[len(all)/2]) / 2
}

// over divides by the figures of the same rounds, so that a change of the machine's speed cancels out.
func (s series) over(base series, q quantity) series {
	ratios := make(series, min(len(s), len(base)))
	for i := range ratios {
		if base[i][q] > 0 {
			ratios[i] = sample{q: s[i][q] / base[i][q]}
		}
	}
	return ratios
}

// scores holds the series of each mix and column.
type scores struct {
	columns []column // the first is the program under test
	rounds  int      // on each load
	runs    map[[2]string]series
}

func (s *scores) add(m mix, title string, run sample) {
	at := [2]string{m.name, title}
	s.runs[at] = append(s.runs[at], run)
}

func (s *scores) of(m mix, c column) series { return s.runs[[2]string{m.name, c.title}] }

// table compares other builds with the program under test, and that with its best rival.
func (s *scores) table(q quantity) *report.Table {
	t := report.NewTable(string(q))
	for _, m := range mixes {
		base := s.of(m, s.columns[0])
		var rivals []float64
		for i, c := range s.columns {
			median := s.of(m, c).median(q)
			if median == 0 {
				continue
			}
			cell := fmt.Sprintf("%.0f", median)
			switch {
			case c.rival:
				rivals = append(rivals, median)
			case i > 0 && c.isArion():
				cell += s.ratioText(s.of(m, c).over(base, q), q)
			}
			t.Set(m.name, c.title, cell)
		}
		if len(rivals) > 0 && base.median(q) > 0 {
			best := slices.Min(rivals)
			if q == callRate {
				best = slices.Max(rivals)
			}
			t.Set(m.name, "Arion ÷ the best syncing peer", fmt.Sprintf("×%.2f", base.median(q)/best))
		}
	}
	return t
}

// ratioText gives the median of all ratios, and the range of the medians of the loads.
func (s *scores) ratioText(ratios series, q quantity) string {
	text := fmt.Sprintf(", ×%.2f", ratios.median(q))
	var medians []float64
	for ofLoad := range slices.Chunk(ratios, s.rounds) {
		medians = append(medians, ofLoad.median(q))
	}
	if len(medians) > 1 {
		text += fmt.Sprintf(" (%.2f to %.2f)", slices.Min(medians), slices.Max(medians))
	}
	return text
}

func (s *scores) String() (text string) {
	for _, q := range quantities {
		table := s.table(q).String()
		if table != "" {
			text += table + "\n"
		}
	}
	return text
}
