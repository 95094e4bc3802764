package parquet

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	parquetgo "github.com/parquet-go/parquet-go"

	"github.com/arionkv/arion/shell/transfer"
)

const pandasKey = "pandas"

// rangeIndex is an index of evenly spaced integers. pandas writes no column for it, but only this description.
type rangeIndex struct {
	Kind              string
	Name              any // nil, a string or a number
	Start, Stop, Step int64
}

// field returns the index of a row, counted from 0.
func (x *rangeIndex) field(row int64) transfer.Field {
	return transfer.Field{Name: fmt.Sprint(x.Name), JSON: strconv.AppendInt(nil, x.Start+row*x.Step, 10), RangeIndex: true}
}

func (x *rangeIndex) length() int64 {
	n := (x.Stop - x.Start) / x.Step
	if (x.Stop-x.Start)%x.Step != 0 {
		n++
	}
	return n
}

// findRangeIndex makes a column of a range index that has a name. One without only numbers the rows.
func (r *reader) findRangeIndex(ignored func(column string) bool) {
	var described struct {
		Indexes [1]rangeIndex `json:"index_columns"`
	}
	err := json.Unmarshal([]byte(r.metadata(pandasKey)), &described) // fails for an index that is a column
	x := &described.Indexes[0]
	name := fmt.Sprint(x.Name)
	switch {
	case err != nil || x.Kind != "range" || x.Step == 0:
	case x.Name == nil:
		if x.Start != 0 || x.Step != 1 {
			r.warnings = append(r.warnings, "the index of pandas has no name and is not imported; to keep it, write the file with index=True")
		}
	case ignored(name) || slices.ContainsFunc(r.fields, func(n *node) bool { return n.Name == name }):
	case x.length() != r.file.NumRows():
		r.warnings = append(r.warnings, fmt.Sprintf("the index %.60q of pandas describes other rows than the file has, and is not imported; write the file with index=True", name))
	default:
		r.index = x
	}
}

// defaultIndex is the name under which fastparquet saves an index that has none.
const defaultIndex = "index"

// findDefaultIndex tells such an index from an ordinary column of that name.
func (r *reader) findDefaultIndex() {
	var described struct {
		Indexes []string `json:"index_columns"`
	}
	err := json.Unmarshal([]byte(r.metadata(pandasKey)), &described) // fails for a range index
	r.hasDefaultIndex = err == nil && r.isFromFastparquet() && slices.Contains(described.Indexes, defaultIndex)
}

// periodWriter writes periods as pandas prints them. They are stored as their number since 1970. It returns nil for
// an unknown frequency.
func periodWriter(parameters []byte) valueWriter {
	var p struct{ Freq string }
	_ = json.Unmarshal(parameters, &p) // the frequency is then unknown
	unit, anchor, _ := strings.Cut(strings.TrimLeft(p.Freq, "0123456789"), "-")
	switch unit {
	case "Y", "A":
		return calendarWriter(func(n int) string { return strconv.Itoa(1970 + n) })
	case "Q":
		return calendarWriter(func(n int) string { return fmt.Sprintf("%dQ%d", 1970+n>>2, n&3+1) })
	case "M":
		return calendarWriter(func(n int) string { return epoch.AddDate(0, n, 0).Format("2006-01") })
	case "W":
		lastDay := max(0, slices.Index([]string{"SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"}, anchor))
		return calendarWriter(func(n int) string {
			end := epoch.AddDate(0, 0, 7*n+lastDay-int(epoch.Weekday()))
			return end.AddDate(0, 0, -6).Format(time.DateOnly) + "/" + end.Format(time.DateOnly)
		})
	case "D":
		return timeWriter(24*time.Hour, time.DateOnly)
	case "h", "H":
		return timeWriter(time.Hour, "2006-01-02 15:04")
	case "min", "T":
		return timeWriter(time.Minute, "2006-01-02 15:04")
	case "s", "S":
		return timeWriter(time.Second, time.DateTime)
	}
	return nil
}

var epoch = time.Unix(0, 0).UTC()

func calendarWriter(text func(n int) string) valueWriter {
	return func(dst []byte, v *parquetgo.Value) ([]byte, error) {
		return strconv.AppendQuote(dst, text(int(v.Int64()))), nil
	}
}
