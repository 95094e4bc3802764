package render

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// printed gives standard output and standard error of a result.
func printed(t *testing.T, p Printer, shape Shape, end Summary, rows ...[]any) (out, errs string) {
	var o, e bytes.Buffer
	p.Out, p.Err, p.Quiet, p.Bytes = &o, &e, true, Quoted
	r := p.Begin(shape)
	require.NotPanics(t, func() {
		for _, row := range rows {
			require.NoError(t, r.Row(row...))
		}
		require.NoError(t, r.Done(end))
	})
	return o.String(), e.String()
}

func TestFormatsOfARow(t *testing.T) {
	shape, row := Shape{Columns: Columns("key", "size", "+note")}, []any{Bytes("a,\x1b"), Size(2048), nil}
	for name, tc := range map[string]struct {
		Printer
		want string
	}{
		"table":           {Printer{Format: Table}, "key         size\n\"a,\\x1B\"  2.0 KB\n"},
		"wide and exact":  {Printer{Format: Wide, Exact: true}, "key       size  note\n\"a,\\x1B\"  2048  -\n"},
		"narrow screen":   {Printer{Format: Table, Width: 15}, "--- row 1\nkey  : \"a,\\x1B\"\nsize : 2.0 KB\n"},
		"csv is not cut":  {Printer{Format: CSV, Cut: 1}, "key,size,note\nb64:YSwb,2048,\n"},
		"jsonl":           {Printer{Format: JSONL}, `{"key":{"utf8":"a,\u001b"},"size":2048,"note":null}` + "\n"},
		"yaml":            {Printer{Format: YAML}, "- key: {\"utf8\":\"a,\\u001b\"}\n  size: 2048\n  note: null\n"},
		"raw to a pipe":   {Printer{Format: Plain}, "a,\x1b\t2048\t\n"},
		"raw to a screen": {Printer{Format: Plain, Terminal: true}, "a,\\x1B\t2048\t\n"},
	} {
		out, _ := printed(t, tc.Printer, shape, Summary{}, row)
		require.Equal(t, tc.want, out, name)
	}
}

func TestViews(t *testing.T) {
	rows := [][]any{{Bytes("aa b"), 9}, {Bytes("aa"), 10}, {Bytes("\x01"), nil}, {Bytes("A"), uint16(2)}}
	keys := []string{"key"}
	for name, tc := range map[string]struct {
		View
		want string
	}{
		"keys sort as bytes":      {View{Sort: "key", Columns: keys}, "\x01\nA\naa\naa b\n"},
		"numbers sort as numbers": {View{Sort: "-n", Columns: keys}, "aa\naa b\nA\n\x01\n"},
		"like sees what is cut":   {View{Like: regexp.MustCompile("b"), Columns: []string{"n", "key"}}, "9\taa b\n"},
		"like from the beginning": {View{Like: regexp.MustCompile("^aa$"), Without: keys}, "10\n"},
	} {
		t.Run(name, func(t *testing.T) {
			out, _ := printed(t, Printer{Format: Plain, View: tc.View, Cut: 1}, Shape{Columns: Columns("key", "n")}, Summary{}, rows...)
			require.Equal(t, tc.want, out)
		})
	}
}

func TestRawValueWithChosenColumns(t *testing.T) {
	for want, columns := range map[string][]string{"v": {"value"}, "k\n": {"key"}, "v\tk\n": {"value", "key"}} {
		out, _ := printed(t, Printer{Format: Plain, View: View{Columns: columns}}, Shape{Columns: Columns("key", "value"), Alone: 2}, Summary{},
			[]any{Bytes("k"), Bytes("v")})
		require.Equal(t, want, out)
	}
}

func TestUnknownColumn(t *testing.T) {
	for _, view := range []View{{Sort: "-x"}, {Columns: []string{"a", "x"}}} {
		p := Printer{View: view}
		require.EqualError(t, p.Begin(Shape{Columns: Columns("a", "b")}).Done(Summary{}), `there is no column "x"; the choices are a, b`)
	}
}

// A pipe must not take "Not found" for a value.
func TestNegativeAnswersStayOutOfPipes(t *testing.T) {
	for _, format := range []Format{Plain, CSV, YAML, JSONL} {
		out, errs := printed(t, Printer{Format: format}, Shape{}, Summary{Code: "NOT_FOUND", Text: "Not found"})
		require.Empty(t, out, format)
		require.Regexp(t, "Not found|NOT_FOUND", errs, format)
	}
}

// The console sorts inside a server, whose memory a user must not be able to exhaust.
func TestSortingIsBounded(t *testing.T) {
	large := strings.Repeat("v", 1000)
	for name, tc := range map[string]struct {
		View
		value any
		rows  int
		fits  bool
	}{
		"below the bound": {View{Sort: "v"}, Bytes(large), 4, true},
		"bytes":           {View{Sort: "v"}, Bytes(large), 5, false},
		"text":            {View{Sort: "v"}, large, 5, false},
		"empty values":    {View{Sort: "v"}, Bytes(nil), 500, false},
		"filtered out":    {View{Sort: "v", Like: regexp.MustCompile("x")}, large, 5, true},
		"not sorted":      {View{Columns: []string{"v"}}, large, 5, true},
	} {
		r := (&Printer{Out: io.Discard, Format: JSON, Cut: 1, MaxSorted: 4500, View: tc.View}).Begin(Shape{Columns: Columns("v")})
		var err error
		for i := 0; i < tc.rows && err == nil; i++ {
			err = r.Row(tc.value)
		}
		require.Equal(t, tc.fits, err == nil, name)
	}
}

func TestSortKeepsTheOrderOfEqualRows(t *testing.T) {
	var rows [][]any
	var want [2]string
	for i := range 40 {
		rows = append(rows, []any{i, Size(900 << (i % 2))}) // as text, 1.8 KB comes before 900 B
		want[i%2] += fmt.Sprintln(i)
	}
	for by, want := range map[string]string{"size": want[0] + want[1], "-size": want[1] + want[0]} {
		out, _ := printed(t, Printer{Format: Plain, View: View{Sort: by, Columns: []string{"i"}}}, Shape{Columns: Columns("i", "size")}, Summary{}, rows...)
		require.Equal(t, want, out, by)
	}
}

func TestWideColumnIsShownOnlyWhenNamed(t *testing.T) {
	for want, view := range map[string]View{"note\nb\n": {Columns: []string{"note"}}, "name\na\n": {Sort: "note"}} {
		out, _ := printed(t, Printer{Format: Table, View: view}, Shape{Columns: Columns("name", "+note")}, Summary{}, []any{"a", "b"})
		require.Equal(t, want, out)
	}
}

func TestEveryKindOfNumberSortsByValue(t *testing.T) {
	ascending := []any{-20, int32(-3), 0.5, int64(9), uint16(10), uint32(80), Rate(700), Size(2048), time.Second, uint64(math.MaxUint64)}
	var rows [][]any
	for i, n := range slices.Backward(ascending) {
		rows = append(rows, []any{i, n})
	}
	out, _ := printed(t, Printer{Format: Plain, View: View{Sort: "n", Columns: []string{"i"}}}, Shape{Columns: Columns("i", "n")}, Summary{}, rows...)
	require.Equal(t, "0123456789", strings.ReplaceAll(out, "\n", ""))
}

// A scan ends at the first error of Row. It must not read a whole table only to report a typo.
func TestUnknownColumnIsReportedAtTheFirstRow(t *testing.T) {
	for name, view := range map[string]View{
		"the row is held for sorting": {Sort: "x"},
		"the row is filtered out":     {Columns: []string{"x"}, Like: regexp.MustCompile("other")},
	} {
		r := (&Printer{View: view}).Begin(Shape{Columns: Columns("a")})
		require.ErrorAs(t, r.Row("v"), new(*UnknownColumn), name)
	}
}
