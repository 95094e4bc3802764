package render

import (
	"bytes"
	"encoding/json"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// docs/reference/shell.md: with -o jsonl, errors and negative answers are one object on standard error.
func TestClosingObjectsOfJSONLines(t *testing.T) {
	var out, errs bytes.Buffer
	p := &Printer{Out: &out, Err: &errs, Format: JSONL}
	require.NoError(t, p.Begin(Shape{Verb: "get"}).Fail(Failure{What: "w", Code: "C", Try: "t", At: "script:2", Exit: 3}, time.Millisecond))
	require.JSONEq(t, `{"verb":"get","ok":false,"code":"C","elapsed_ms":1,
		"error":{"what":"w","cause":"","try":"t","at":"script:2","exit":3}}`, errs.String())
	require.Empty(t, out.String())

	errs.Reset()
	absent := Summary{Code: "NOT_FOUND", Fields: []Field{{"exist", false}}, Where: Where{Table: "t", Node: "n"}}
	require.NoError(t, p.Begin(Shape{Verb: "exist"}).Done(absent))
	require.JSONEq(t, `{"verb":"exist","ok":false,"code":"NOT_FOUND","elapsed_ms":0,"exist":false,"table":"t","partition":0,"node":"n"}`, errs.String())
	require.JSONEq(t, `{"exist":false}`, out.String())
}

func TestFailureIsReportedWhenTheOutputCannotBeWritten(t *testing.T) {
	_, out := io.Pipe()
	require.NoError(t, out.Close())
	var errs bytes.Buffer
	r := (&Printer{Out: out, Err: &errs, Format: JSON}).Begin(Shape{Columns: Columns("a")})
	require.ErrorIs(t, r.Fail(Failure{What: "the disk is full"}, 0), io.ErrClosedPipe)
	require.Equal(t, "error: the disk is full\n", errs.String())
}

func TestViewThatFailsLeavesOneObject(t *testing.T) {
	for _, view := range []View{{Columns: []string{"x"}}, {Sort: "x"}, {Sort: "a"}} {
		var out bytes.Buffer
		r := (&Printer{Out: &out, Format: JSON, View: view, MaxSorted: 1}).Begin(Shape{Columns: Columns("a")})
		require.Error(t, r.Row("v"))
		require.NoError(t, r.Fail(Failure{}, 0))
		require.True(t, json.Valid(out.Bytes()), out.String())
		require.Contains(t, out.String(), `"rows":[],"row_count":0,"ok":false`)
	}
}
