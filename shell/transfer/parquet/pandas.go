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
	"github.com/arionkv/arion/shell/warn"
)

const pandasKey = "pandas"

// rangeIndex is a pandas index of evenly spaced integers. pandas stores only this description, not a column.
type rangeIndex struct {
	Kind              string
	Name              any // nil, a string or a number
	Start, Stop, Step int64
}

// field returns the index value of the given row, counted from 0, as a field.
func (x *rangeIndex) field(row int64) transfer.Field {
	return transfer.Field{Name: fmt.Sprint(x.Name), JSON: strconv.AppendInt(nil, x.Start+row*x.Step, 10)}
}

func (x *rangeIndex) length() int64 {
	n := (x.Stop - x.Start) / x.Step
	if (x.Stop-x.Start)%x.Step != 0 {
		n++
	}
	return n
}

// findRangeIndex looks for a named pandas range index and, if there is one, exposes it as a column. An
// unnamed range index only numbers the rows, and is not imported.
func (r *reader) findRangeIndex(ignored func(column string) bool) {
	var described struct {
		Indexes [1]rangeIndex `json:"index_columns"`
	}
	err := json.Unmarshal([]byte(r.metadata(pandasKey)), &described) // fails if the index is stored as a column
	x := &described.Indexes[0]
	name := fmt.Sprint(x.Name)
	switch {
	case err != nil || x.Kind != "range" || x.Step == 0:
	case x.Name == nil:
		if x.Start != 0 || x.Step != 1 {
			r.warnings = append(r.warnings, warn.ContentChanged.New(
				"the pandas index has no name and is not imported; to keep it, write the file with index=True"))
		}
	case ignored(name) || slices.ContainsFunc(r.fields, func(n *node) bool { return n.Name == name }):
	case x.length() != r.file.NumRows():
		r.warnings = append(r.warnings, warn.ContentChanged.Newf(
			"the pandas index %.60q does not match the file's rows, and is not imported; write the file with index=True",
			name))
	default:
		r.index = x
	}
}

// periodWriter returns a writer that formats pandas periods as pandas prints them. A period is stored as the
// number of periods since 1970. It returns nil if the frequency is not supported.
func periodWriter(parameters []byte) valueWriter {
	var p struct{ Freq string }
	_ = json.Unmarshal(parameters, &p) // on error, the frequency is treated as unknown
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
