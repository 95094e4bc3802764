package ops

import (
	"slices"
)

// HeatRanges are the parts of a table that servers tell apart: equal ranges of its slots.
const HeatRanges = 32

// heatColumns are the most that a heat map has, whatever time it spans.
const heatColumns = 120

// Heat is the heat map of a table: how much was asked when, and where in the table. Its
// columns begin at whole multiples of their length, so that those of all servers agree.
type Heat struct {
	Table  string      `json:"table"`
	First  int64       `json:"first"`  // minute since 1970 at which the first column begins
	Step   int64       `json:"step"`   // minutes of a column
	Reads  [][]float64 `json:"reads"`  // requests, by range of slots, then by column; one range may stand for all
	Writes [][]float64 `json:"writes"` // the same
}

// NewHeat returns an empty map of the given number of minutes up to now, which is in minutes since
// the Unix epoch. ranges is HeatRanges, or 1 for a single row.
//
// The start is rounded up to a multiple of Step, so less than one column of the oldest minutes may
// be missing. The last column contains now, and is still filling.
func NewHeat(table string, now, minutes int64, ranges int) *Heat {
	step := max(1, (minutes+heatColumns-1)/heatColumns)
	h := &Heat{Table: table, Step: step, First: (now-minutes)/step*step + step}
	columns := (now-h.First)/step + 1
	for range ranges {
		h.Reads, h.Writes = append(h.Reads, make([]float64, columns)), append(h.Writes, make([]float64, columns))
	}
	return h
}

// Add counts requests of one minute for one of HeatRanges ranges. Those of other times
// are left out.
func (h *Heat) Add(minute int64, slots int, reads, writes float64) {
	h.add(minute, slots*len(h.Reads)/HeatRanges, reads, writes)
}

func (h *Heat) add(minute int64, row int, reads, writes float64) {
	column := (minute - h.First) / h.Step
	if minute < h.First || row >= len(h.Reads) || column >= int64(len(h.Reads[row])) {
		return
	}
	h.Reads[row][column] += reads
	h.Writes[row][column] += writes
}

// Merge adds the map that another server made of the same table.
//
// Columns are aligned by time. A map with another step or number of rows is ignored.
func (h *Heat) Merge(other *Heat) {
	if other.Step != h.Step || len(other.Reads) != len(h.Reads) {
		return
	}
	for i := range min(len(other.Reads), len(other.Writes)) {
		for column := range min(len(other.Reads[i]), len(other.Writes[i])) {
			h.add(other.First+int64(column)*h.Step, i, other.Reads[i][column], other.Writes[i][column])
		}
	}
}

// Requests counts all.
func (h *Heat) Requests() (sum float64) {
	for _, row := range slices.Concat(h.Reads, h.Writes) {
		for _, n := range row {
			sum += n
		}
	}
	return sum
}
