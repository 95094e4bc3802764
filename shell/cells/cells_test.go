package cells

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/seed"
)

func TestFormulasGetAnApostrophe(t *testing.T) {
	for cell, want := range map[string]string{
		"=1+1": "'=1+1", "+A1": "'+A1", "-2+3": "'-2+3", "@SUM(1)": "'@SUM(1)", "＝1": "'＝1", "\t=1": "'\t=1",
		"\r\n+A1": "'\r\n+A1", "\u00a0=1": "'\u00a0=1", "+49 30 1234": "'+49 30 1234", "'=1": "''=1", "-1;2": "'-1;2",
		"a;=1": "a;'=1", "a; =1": "a;' =1", "a\n@SUM(1)": "a\n'@SUM(1)", "a;-2+cmd|x!A0": "a;'-2+cmd|x!A0",
	} {
		require.Equal(t, want, Defuse(cell))
		require.Equal(t, cell, Restore(want))
	}
}

func TestOtherTextIsUnchanged(t *testing.T) {
	for _, cell := range []string{
		"", "-", "-2", "+1.5", "-.5", "-1e-9", "-1,234.50", "-5%", "'-2", "1;-2", "a=b", "ada@example.org", `C:\new`,
		"'quoted'", "list:\n- one (1)\n- two", "Title\n=====\ntext", "thanks; @ada", `{"a":-1,"b":"=1"}`, "hex:ff",
	} {
		require.Equal(t, cell, Defuse(cell))
		require.Equal(t, cell, Restore(cell))
	}
}

func TestRestoreInvertsDefuse(t *testing.T) {
	random := seed.Rand(t)
	pieces := []string{"'", "'", "=", "-", "+", "@", "＝", ";", "\n", "\r", " ", "\t", `"`, "1", "f(", "|", "\xff"}
	for range 20000 {
		var cell strings.Builder
		for range random.IntN(8) {
			cell.WriteString(pieces[random.IntN(len(pieces))])
		}
		require.Equal(t, cell.String(), Restore(Defuse(cell.String())))
	}
}

func TestOnlyExportsAreRecognised(t *testing.T) {
	require.Nil(t, Recognise([]string{"hash_key", "sort_key", "value"}, true))
	require.Nil(t, Recognise([]string{"sort_key", "hash_key", "value", "expires"}, true))
	require.Nil(t, Recognise(RecordColumns, false))
	for _, columns := range [][]string{RecordColumns, OrderedColumns} {
		require.True(t, Recognise(columns, true).Whole)
		require.True(t, Recognise(append(slices.Clone(columns), Base64Column), true).Whole)
	}
	h := Recognise([]string{"hash_key", "'=x", "base64_columns", "_base64_columns"}, true)
	require.False(t, h.Whole)
	require.Equal(t, 3, h.List)
	require.Equal(t, "=x", h.Names[1])
}

func TestDecode(t *testing.T) {
	current := append(slices.Clone(RecordColumns), Base64Column)
	for _, c := range []struct {
		header, row, want []string
		csv               bool
		encoded           []int
	}{
		{current, []string{"'=k", `a\tb`, "+/8=", "", "value"}, []string{"=k", `a\tb`, "\xfb\xff", ""}, true, []int{2}},
		{current, []string{"'=k", "hex:00", "v", "", ""}, []string{"'=k", "hex:00", "v", ""}, false, nil},
		{current, []string{"", "", "v", "", "hash_key gone hash_key"}, []string{"", "", "v", ""}, true, []int{0}},
		{current, []string{"k", "s"}, []string{"k", "s"}, false, nil},
		{RecordColumns, []string{"hex:", `\x3D1\\`, `'=a\tb`, ""}, []string{"", `=1\`, "'=a\tb", ""}, true, []int{0}},
		{[]string{"a", "a b", Base64Column}, []string{"AA==", "AA==", `"a b"`}, []string{"AA==", "\x00"}, true, []int{1}},
	} {
		var row [][]byte
		for _, cell := range c.row {
			row = append(row, []byte(cell))
		}
		encoded, err := Recognise(c.header, c.csv).Decode(row)
		require.NoError(t, err)
		require.Equal(t, c.encoded, encoded)
		for i, want := range c.want {
			require.Equal(t, want, string(row[i]))
		}
	}
	_, err := Recognise(current, true).Decode([][]byte{{'k'}, nil, {'?'}, nil, []byte("value")})
	require.EqualError(t, err, "value: base64_columns lists the cell, but it is not valid base64")
}

func TestInvalidEscapesNameTheFlag(t *testing.T) {
	for _, cell := range []string{`C:\dir`, `a\`, `\x4`, `\xZZ`, "hex:f", "b64:?", `\N`} {
		_, err := Unescape([]byte(cell))
		require.ErrorContains(t, err, "--no_escapes", cell)
	}
}

func TestListedNamesSurvive(t *testing.T) {
	names := []string{"value", "first name", "", `"`, "a\nb", "größe", `a\b`, "`x`"}
	var list Base64List
	for _, name := range names {
		list.Encode(name, nil)
	}
	require.Equal(t, names, splitList(list.String()))
}
