package render

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/parse"
)

func TestNoCSVCellBeginsAFormula(t *testing.T) {
	for value, want := range map[string]string{
		"=1+1": `\x3D1+1`, "+A1": `\x2BA1`, "-2+3": `\x2D2+3`, "@SUM(1)": `\x40SUM(1)`, "＝1": `\xEF\xBC\x9D1`, "\t=1": `\t=1`, "a;=1": `a;\x3D1`, "a; =1": `a; \x3D1`,
		"-2": "-2", "+1.5": "+1.5", "-1e-9": "-1e-9", "1;-2": "1;-2", "a=b": "a=b", "ada@example.org": "ada@example.org", "C:\new": `\x43:\new`,
	} {
		out, _ := printed(t, Printer{Format: CSV}, Shape{Columns: Columns("v")}, Summary{}, []any{Bytes(value)})
		require.Equal(t, "v\n"+want+"\n", out)
		back, err := parse.Field(want)
		require.NoError(t, err)
		require.Equal(t, value, string(back))
	}
	out, _ := printed(t, Printer{Format: CSV}, Shape{Columns: Columns("table", "n")}, Summary{}, []any{"=cmd", -1})
	require.Equal(t, "table,n\n\\x3Dcmd,-1\n", out)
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
