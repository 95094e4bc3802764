package render

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCSVIsPlainAndHasNoFormulas(t *testing.T) {
	for value, want := range map[string]string{
		"=1+1": "'=1+1", "+49 30 1234": "'+49 30 1234", "a;=1": "a;'=1", "-2": "-2", `C:\new`: `C:\new`,
		"a\nb": "\"a\nb\"", "\u00a0é": "\"\u00a0é\"", "\x00\xff": "b64:AP8=", "\x1b[2J": "b64:G1sySg==",
	} {
		for _, cell := range []any{Bytes(value), storedText(value), value} {
			out, _ := printed(t, Printer{Format: CSV}, Shape{Columns: Columns("v", "n")}, Summary{}, []any{cell, -1})
			require.Equal(t, "v,n\n"+want+",-1\n", out)
		}
	}
}

func TestCSVOfRecordsListsItsBase64Cells(t *testing.T) {
	shape := Shape{Columns: Columns("hash_key", "sort_key", "value")}
	chosen := View{Columns: []string{"hash_key", "value"}}
	row := []any{Bytes("\xff"), Bytes("a\rb"), Bytes("\u009b")}
	for want, p := range map[string]Printer{
		"hash_key,sort_key,value,base64_columns\n/w==,\"a\rb\",\u009b,hash_key\n":          {},
		"hash_key,sort_key,value,base64_columns\n/w==,YQ1i,wps=,hash_key sort_key value\n": {Terminal: true},
		"hash_key,sort_key,value\nhex:ff,hex:610d62,hex:c29b\n":                            {Bytes: Hex},
		"hash_key,value\nb64:/w==,\u009b\n":                                                {View: chosen},
	} {
		var out strings.Builder
		p.Format, p.Out = CSV, &out
		require.NoError(t, p.Begin(shape).Row(row...))
		require.Equal(t, want, out.String())
	}
}

func TestJSONHoldsNoTerminalControls(t *testing.T) {
	const value = "é\u009b\u202e\x7f\U000e0041"
	for format, want := range map[Format]string{JSON: `é\u009b\u202e\u007f\udb40\udc41`, JSONL: `é\u009b\u202e\u007f\udb40\udc41`, YAML: `é\u009b\u202e\u007f\U000e0041`} {
		for _, cell := range []any{value, Bytes(value), json.RawMessage(`"` + value + `"`)} {
			out, _ := printed(t, Printer{Format: format}, Shape{Columns: Columns("v")}, Summary{}, []any{cell})
			require.Contains(t, out, `"`+want+`"`)
		}
	}
}
