package released

import (
	"archive/zip"
	"encoding/json"
	"fmt"
	"html"
	"slices"
	"strconv"
	"strings"
)

// This file generates small files as people and spreadsheets write them, with the commands that import them.

type fileColumn struct {
	name  string
	cells []string
}

var fileColumns = []fileColumn{
	{"name", []string{"Ada", "Bob", "Doe, J.", "Zoë", "Li"}},
	{"item", []string{"paint", "brush", "tape", "ladder", `24" screen`}},
	{"state", []string{"ID", "IA", "DE", "HI"}},
	{"login", []string{`CORP\kiosk`, `C:\new`, "ada@example.org", "=1+1"}},
	{"seats", []string{"4", "30", "86", "-2", "0"}},
	{"2024", []string{"17", "250", "2019"}},
	{"Unit price", []string{"2.50", "19.9", "0.125", "1e3", "12"}},
	{"price", []string{"2,50", "3,80", "1.234,5", "7"}},
	{"sold", []string{"1.200", "950", "12.000"}},
	{"amount", []string{"$4,000", "$12", "1,250", "52.5%"}},
	{"zip", []string{"01067", "10115", "80331"}},
	{"quota", []string{"unlimited", "500", "100"}},
	{"height", []string{"170", "182", "165", "-", "n/a", ""}},
	{"day", []string{"2024-03-02", "2023-12-31"}},
	{"due", []string{"25.03.2024", "1/2/24", "13/2/2024"}},
	{"paid", []string{"true", "FALSE", ""}},
	{"tags", []string{"a;b", "a|b", `["a"]`, "two\nlines"}},
}

// grid has rows of cells. A nil row is an empty line.
type grid [][]string

var preambles = []grid{
	{{"Stock report"}},
	{{"Stock report"}, {"May 2024"}},
	{{"Report", "May"}},
	{{"Exported by", "Ann"}},
	{{"Shop", "York"}},
	{{"Source", "a bank"}, {"Last updated", "2024-05-01"}},
	{{"Account", "Giro"}, {"Opening balance", "120"}, {"Closing balance", "80"}},
	{{"Exported by", "Ann"}, {"Rows", "3"}, {"Pages", "1"}, {"Version", "2"}},
	{{"# made by a script"}},
	{{"# station", "York"}},
}

var footers = []grid{
	{{"Total", "120"}},
	{{"All prices include tax"}},
	{{"group", "sum"}, {"tools", "86"}, {"supplies", "34"}},
	{{"group", "count", "sum"}, {"tools", "2", "86"}, {"supplies", "2", "34"}},
	{{"group", "count", "sum", "min", "max"}, {"tools", "2", "86", "6", "80"}, {"supplies", "2", "34", "4", "30"}},
}

// fileCase imports a file, and sometimes a later edition of it into the same table.
func fileCase(r dice, name string) generatedCase {
	var columns []fileColumn
	for _, i := range r.Perm(len(fileColumns))[:pick(r, 1, 2, 2, 2, 3, 4)] {
		columns = append(columns, fileColumns[i])
	}
	key := pick(r, "", "", "", "", "id", "id", "id", "ID", "_id", "hash_key", "sku")
	if key != "" {
		columns = slices.Insert(columns, pick(r, 0, 0, 0, len(columns)), fileColumn{name: key})
	}
	command := importCommand(r, columns)
	idPrefix := pick(r, "", "r")
	c := generatedCase{commands: []string{emptyTable}}
	for edition := range pick(r, 1, 1, 1, 2) {
		file := saveAs(r, fmt.Sprint(name, "-", edition), drawRows(r, columns, idPrefix))
		c.files = append(c.files, file)
		c.commands = append(c.commands, strings.Replace(command, "FILE", file.name, 1))
	}
	c.commands = append(c.commands, listRecords)
	return c
}

func importCommand(r dice, columns []fileColumn) string {
	const documents = "import FILE --document --types auto"
	if r.percent(60) {
		return documents
	}
	first, last := "'"+columns[0].name+"'", "'"+columns[len(columns)-1].name+"'"
	return pick(r,
		"import FILE --document", "import FILE --spread", documents+" --header", documents+" --generate_keys",
		documents+" --decimal_comma", documents+" --null - --null n/a", documents+" --skip_empty", documents+" --dry-run",
		documents+" --hash_key_column "+first, documents+" --types "+last+"="+pick(r, "number", "text", "list"),
		documents+" --column_names "+"a,b,c,d,e"[:2*len(columns)-1]+pick(r, "", " --header"),
		documents+" -o "+pick(r, "csv", "raw", "yaml", "jsonl"),
		"import FILE --spread --hash_key_column "+first,
		"import FILE --skip_empty --hash_key_column "+first+" --value_column "+last,
		documents+" --table ordered --dry-run", "bins import FILE --table bins --dry-run --key_column "+first,
	)
}

// drawRows returns a header and some rows. A column without cells to choose from gets ids.
func drawRows(r dice, columns []fileColumn, idPrefix string) grid {
	rows := make(grid, 2+r.IntN(5))
	for _, column := range columns {
		rows[0] = append(rows[0], column.name)
		for i := 1; i < len(rows); i++ {
			cell := fmt.Sprint(idPrefix, i)
			if column.cells != nil {
				cell = pick(r, column.cells...)
			} else if r.percent(7) {
				cell = pick(r, "", idPrefix+"1")
			}
			rows[i] = append(rows[i], cell)
		}
	}
	return rows
}

// decorate adds what surrounds and interrupts a table.
func decorate(r dice, rows grid) grid {
	switch r.IntN(25) {
	case 0:
		rows = rows[1:]
	case 1:
		rows = append(rows, rows[0])
	case 2, 3:
		rows[0][0] = "#" + rows[0][0]
	case 4:
		rows[1] = append(rows[1], "check this")
	case 5:
		rows[0][0] = ""
	}
	if r.percent(20) {
		rows = slices.Insert(rows, pick(r, 1, 1+r.IntN(len(rows))), nil)
	}
	gap := grid{nil}
	if r.percent(25) {
		rows = slices.Concat(pick(r, preambles...), pick(r, gap, nil), rows)
	}
	if r.percent(15) {
		rows = slices.Concat(rows, pick(r, gap, gap, nil), pick(r, footers...))
	}
	return rows
}

func saveAs(r dice, name string, rows grid) generatedFile {
	if r.percent(8) {
		return generatedFile{name + ".jsonl", jsonLines(rows), rows[1:]}
	}
	rows = decorate(r, rows)
	if r.percent(6) {
		return generatedFile{name + ".xlsx", "", rows}
	}
	return generatedFile{name + ".csv", delimited(r, rows), rows}
}

func jsonLines(rows grid) (text string) {
	for _, row := range rows[1:] {
		var members []string
		for i, cell := range row {
			if json.Valid([]byte(cell)) {
				members = append(members, fmt.Sprintf("%q:%s", rows[0][i], cell))
			} else if cell != "" {
				members = append(members, fmt.Sprintf("%q:%q", rows[0][i], cell))
			}
		}
		text += "{" + strings.Join(members, ",") + "}\n"
	}
	return text
}

func delimited(r dice, rows grid) string {
	delimiter := pick(r, ",", ",", ",", ",", ";", ";", "\t", "|", ", ")
	lineEnd, text := pick(r, "\n", "\r\n"), pick(r, "", "", "", "\ufeff")
	quotesAll, width := r.percent(10), 0
	if r.percent(15) { // a spreadsheet pads all rows
		width = len(slices.MaxFunc(rows, func(a, b []string) int { return len(a) - len(b) }))
	}
	for _, row := range rows {
		cells := make([]string, max(width, len(row)))
		for i, cell := range row {
			if quotesAll || strings.ContainsAny(cell, delimiter[:1]+"\"\n") {
				cell = `"` + strings.ReplaceAll(cell, `"`, `""`) + `"`
			}
			if r.IntN(300) == 0 {
				cell += pick(r, " ", "\t")
			}
			cells[i] = cell
		}
		text += strings.Join(cells, delimiter) + lineEnd
	}
	return text
}

func workbook(rows grid) (string, error) {
	var sheet, file strings.Builder
	for n, row := range rows {
		fmt.Fprintf(&sheet, `<row r="%d">`, n+1)
		for i, cell := range row {
			form := `<c r="%c%d" t="inlineStr"><is><t>%s</t></is></c>`
			if _, err := strconv.ParseFloat(cell, 64); err == nil {
				form = `<c r="%c%d"><v>%s</v></c>`
			}
			fmt.Fprintf(&sheet, form, 'A'+i, n+1, html.EscapeString(cell))
		}
		sheet.WriteString("</row>")
	}
	const relations = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
	const link = `<Relationships><Relationship Id="r1" Type="` + relations + `/%s" Target="%s"/></Relationships>`
	archive := zip.NewWriter(&file)
	for _, part := range [][2]string{
		{"_rels/.rels", fmt.Sprintf(link, "officeDocument", "xl/workbook.xml")},
		{"xl/_rels/workbook.xml.rels", fmt.Sprintf(link, "worksheet", "sheet.xml")},
		{"xl/workbook.xml", `<workbook xmlns:r="` + relations + `">` +
			`<sheets><sheet name="May" r:id="r1"/></sheets></workbook>`},
		{"xl/sheet.xml", "<worksheet><sheetData>" + sheet.String() + "</sheetData></worksheet>"},
	} {
		out, err := archive.CreateHeader(&zip.FileHeader{Name: part[0]})
		if err == nil {
			_, err = out.Write([]byte(part[1]))
		}
		if err != nil {
			return "", err
		}
	}
	err := archive.Close()
	return file.String(), err
}
