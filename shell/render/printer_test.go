package render

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"math"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// flakyWriter fails one write, counted from 1.
type flakyWriter struct{ failAt, writes int }

func (w *flakyWriter) Write(b []byte) (int, error) {
	if w.writes++; w.writes == w.failAt {
		return 0, io.ErrShortWrite
	}
	return len(b), nil
}

// Output that has lost a part, on a full disk for example, must not end with status 0.
func TestEveryFailedWriteIsReported(t *testing.T) {
	line := func(p *Printer, row []any) string { return p.Text(row[0]) }
	for _, p := range []Printer{{}, {Width: 1}, {View: View{Sort: "key"}}, {View: View{Columns: []string{"key"}}}} {
		for _, p.Format = range Formats {
			for _, shape := range []Shape{{Columns: Columns("key")}, {Columns: Columns("key"), Line: line, Alone: 1}} {
				write := func(w *flakyWriter) error {
					p.Out, p.Err = w, io.Discard
					r := p.Begin(shape)
					return errors.Join(r.Row(Bytes("b")), r.Row(Bytes("a")), r.Done(Summary{Text: "OK"}))
				}
				var sound flakyWriter
				require.NoError(t, write(&sound))
				require.Positive(t, sound.writes)
				for i := range sound.writes {
					require.ErrorIs(t, write(&flakyWriter{failAt: i + 1}), io.ErrShortWrite, "write %d of %+v", i+1, p)
				}
			}
		}
	}
}

func TestTextOfServersCannotControlTheTerminal(t *testing.T) {
	const hostile = "\x1b]0;title\a\r"
	for _, format := range Formats {
		var out bytes.Buffer
		r := (&Printer{Out: &out, Err: &out, Format: format}).Begin(Shape{Columns: Columns("text", "list", "json")})
		require.NoError(t, r.Row(hostile, []string{hostile}, json.RawMessage(hostile)))
		require.NoError(t, r.Fail(Failure{What: hostile, Code: hostile, Cause: hostile, Try: hostile, At: hostile}, 0))
		require.Contains(t, out.String(), "title", format)
		require.NotRegexp(t, "[\x1b\a\r]", out.String(), format)
	}
}

func TestColoursChangeNoText(t *testing.T) {
	output := func(terminal bool) string {
		var out bytes.Buffer
		p := &Printer{Out: &out, Err: &out, Format: Table, Terminal: terminal}
		r := p.Begin(Shape{Columns: Columns("n", "name")})
		require.NoError(t, errors.Join(r.Row(100, "a"), r.Done(summary)))
		p.PrintFailure(Failure{What: "broken"})
		return out.String()
	}
	coloured := regexp.MustCompile("\x1b\\[\\d+m(.*)\x1b\\[0m")
	require.Len(t, coloured.FindAllString(output(true), -1), 3, "header, footer and error")
	require.Equal(t, output(false), coloured.ReplaceAllString(output(true), "$1"))
}

func TestValuesAreShortenedOnlyForPeople(t *testing.T) {
	for _, format := range Formats {
		out, _ := printed(t, Printer{Format: format, Cut: 3}, Shape{Columns: Columns("value")}, Summary{}, []any{Bytes("abcd")})
		if format == Table || format == Wide {
			require.Contains(t, out, `"abc"... (+1 B)`)
		} else {
			require.Contains(t, out, "abcd", format)
		}
	}
}

// docs/reference/shell.md, "JSON": programs get plain numbers in fixed units.
func TestUnitsForPeopleAndPrograms(t *testing.T) {
	for _, tc := range []struct {
		value      any
		text, json string
	}{
		{Size(1536), "1.5 KB", "1536"},
		{1500 * time.Microsecond, "1.5", "1.5"},
		{Rate(0.26), "0.3", "0.3"},
		{Rate(10.26), "10", "10.3"},
		{int64(1<<53 + 1), "9007199254740993", "9007199254740993"},
		{time.Date(2030, 1, 31, 12, 0, 0, 5, time.UTC), "2030-01-31T12:00:00Z", `"2030-01-31T12:00:00Z"`},
		{[]string(nil), "", "[]"},
		{math.NaN(), "NaN", "null"},
	} {
		require.Equal(t, tc.text, new(Printer).Text(tc.value))
		out, _ := printed(t, Printer{Format: JSONL}, Shape{Columns: Columns("v")}, Summary{}, []any{tc.value})
		require.Equal(t, `{"v":`+tc.json+"}\n", out)
	}
}

// The footer goes to standard error, and says only what is known.
func TestFooter(t *testing.T) {
	for _, tc := range []struct {
		name    string
		printer Printer
		end     Summary
		want    string
	}{
		{name: "no single server", want: "2 rows, 0.0 ms\n"},
		{name: "a read has no index", end: Summary{Where: Where{Node: "n", Partition: 3}}, want: "2 rows, 0.0 ms, partition 3 on n\n"},
		{name: "filtered rows do not count", printer: Printer{View: View{Like: regexp.MustCompile("a")}}, want: "1 row, 0.0 ms\n"},
		{name: "quiet", printer: Printer{Quiet: true}},
		{name: "no server was asked", end: Summary{Local: true}},
	} {
		for _, format := range []Format{Table, CSV, JSONL} {
			var errs bytes.Buffer
			tc.printer.Out, tc.printer.Err, tc.printer.Format = io.Discard, &errs, format
			r := tc.printer.Begin(Shape{Columns: Columns("v")})
			require.NoError(t, errors.Join(r.Row("a"), r.Row("b"), r.Done(tc.end)))
			require.Equal(t, tc.want, errs.String(), "%s as %s", tc.name, format)
		}
	}
}

// The sum of incr and the header of an empty scan are written only when the result ends.
func TestFailedWriteOfAResultWithoutRows(t *testing.T) {
	for _, format := range Formats {
		p := Printer{Out: &flakyWriter{failAt: 1}, Format: format, Quiet: true}
		require.ErrorIs(t, p.Begin(Shape{}).Done(Summary{Text: "7", Fields: []Field{{"n", 7}}}), io.ErrShortWrite, format)
	}
	p := Printer{Out: &flakyWriter{failAt: 1}, Format: CSV, Quiet: true}
	require.ErrorIs(t, p.Begin(Shape{Columns: Columns("v")}).Done(Summary{}), io.ErrShortWrite)
}
