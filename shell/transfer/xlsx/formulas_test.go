package xlsx

import (
	"bytes"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/warn"
)

func warningsOfSheet(t *testing.T, file []byte) []warn.Warning {
	s, err := Open(io.NewSectionReader(bytes.NewReader(file), 0, int64(len(file))), "People")
	require.NoError(t, err)
	for err == nil {
		_, err = s.Next()
	}
	require.ErrorIs(t, err, io.EOF)
	require.NoError(t, s.Close())
	return s.Warnings()
}

func TestAFormulaWithoutASavedResultIsRefused(t *testing.T) {
	recalculated := map[string]string{"xl/workbook.xml": `<workbook` + namespace + ` xmlns:r="` + relation +
		`"><sheets><sheet name="People" r:id="b"/></sheets><calcPr fullCalcOnLoad="1"/></workbook>`}
	for _, c := range []struct {
		cell    string
		parts   map[string]string
		refused bool
	}{
		{`<f>1+1</f>`, nil, true},
		{`<f>1+1</f><v/>`, nil, true},
		{`t="str"><f>A1</f>`, nil, true},
		{`<f>1+1</f><v>0</v>`, recalculated, true},
		{`<f>1+1</f><v>2</v>`, recalculated, false},
		{`<v>0</v>`, recalculated, false},
		{`<f>1-1</f><v>0</v>`, nil, false},
		{`t="str"><f>""</f><v></v>`, nil, false},
		{`t="inlineStr"><f>"a"</f><is><t>a</t></is>`, nil, false},
	} {
		warnings := warningsOfSheet(t, workbook(t, header+row(2, c.cell), c.parts))
		if !c.refused {
			require.Empty(t, warnings, c.cell)
			continue
		}
		require.Len(t, warnings, 1, c.cell)
		require.True(t, warnings[0].Refuses(), c.cell)
		require.Contains(t, warnings[0].Text, "cell B2: a formula has no saved result")
	}
}

func TestOnlyCellsMergedAcrossRowsAreReported(t *testing.T) {
	merged := func(cells string) []warn.Warning {
		sheet := `<worksheet` + namespace + `><sheetData>` + header + `</sheetData><mergeCells><mergeCell ref="` + cells +
			`"/></mergeCells></worksheet>`
		return warningsOfSheet(t, workbook(t, "", map[string]string{sheetPart: sheet}))
	}
	require.Empty(t, merged("A1:AB1"))
	require.Equal(t, []string{warn.ContentChanged.Name}, warn.CodesOf(merged("A2:A12")))
}

func TestErrorCellsAreEmpty(t *testing.T) {
	rows := header + row(2, `t="e"><f>1/0</f><v>#DIV/0!</v>`) + row(3, `t="inlineStr"><is><t>#1</t></is>`)
	values, warnings := read(t, workbook(t, rows, nil), "People")
	require.Equal(t, "2: | 3:#1", values)
	require.Contains(t, warnings, "cell B2: an error")
}

func TestARowOfOnlySpacesIsReported(t *testing.T) {
	spaces := `<row r="3"><c t="inlineStr"><is><t> </t></is></c></row><row r="4"><c/></row>`
	values, warnings := read(t, workbook(t, header+row(2, `<v>1</v>`)+spaces+row(5, `<v>2</v>`), nil), "People")
	require.Equal(t, "2:1 | 5:2", values)
	require.Equal(t, "line 3: skipped, because it has only white space", warnings)
}
