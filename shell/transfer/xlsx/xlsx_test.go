package xlsx

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"html"
	"io"
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/warn"
)

func init() { transfer.Register(transfer.Libraries{Workbook: Open}) }

const (
	namespace  = ` xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main"`
	relation   = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
	linksStart = `<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships">`
	sheetPart  = "xl/worksheets/sheet2.xml"
)

// formats are the number formats of the styles, in order.
var formats = []string{"0", "14", "22", "20", "4", "9", "164", "165", "166", "167"}

// workbook returns a file whose first visible sheet has these rows. changed replaces or removes parts.
func workbook(t testing.TB, rows string, changed map[string]string) []byte {
	styles := `<numFmts><numFmt numFmtId="164" formatCode="00000"/><numFmt numFmtId="165" formatCode="[$-407]dd\.mm\.yy\ h:mm;@"/>` +
		`<numFmt numFmtId="166" formatCode="[Red]0.0&quot; days&quot;"/><numFmt numFmtId="167" formatCode="[h]:mm"/></numFmts>` +
		`<fonts><font/></fonts><fills><fill/></fills><borders><border/></borders><cellXfs>`
	for _, id := range formats {
		styles += `<xf numFmtId="` + id + `"/>`
	}
	parts := map[string]string{
		"[Content_Types].xml": `<Types xmlns="http://schemas.openxmlformats.org/package/2006/content-types"/>`,
		"_rels/.rels":         `<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships"><Relationship Id="r" Type="` + relation + `/officeDocument" Target="xl/workbook.xml"/></Relationships>`,
		"xl/workbook.xml": `<workbook` + namespace + ` xmlns:r="` + relation + `"><sheets><sheet name="Old" sheetId="1" state="hidden" r:id="a"/>` +
			`<sheet name="People" sheetId="2" r:id="b"/></sheets></workbook>`,
		"xl/_rels/workbook.xml.rels": `<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships"><Relationship Id="a" Type="` + relation + `/worksheet" Target="/xl/worksheets/sheet1.xml"/>` +
			`<Relationship Id="b" Type="` + relation + `/worksheet" Target="worksheets/sheet2.xml"/></Relationships>`,
		"xl/styles.xml":            `<styleSheet` + namespace + `>` + styles + `</cellXfs></styleSheet>`,
		"xl/sharedStrings.xml":     `<sst` + namespace + `><si><t>id</t></si><si><t>v</t></si><si><r><t>Jo</t></r><r><t>sé</t></r></si><si><t>01067</t></si></sst>`,
		"xl/worksheets/sheet1.xml": sheetOf(header + row(2, `<v>1</v>`)),
		sheetPart:                  sheetOf(rows),
	}
	maps.Copy(parts, changed)
	var file bytes.Buffer
	z := zip.NewWriter(&file)
	maps.DeleteFunc(parts, func(_, text string) bool { return text == "" })
	for name, text := range parts {
		w, err := z.Create(name)
		require.NoError(t, err)
		_, err = io.WriteString(w, text)
		require.NoError(t, err)
	}
	require.NoError(t, z.Close())
	return file.Bytes()
}

func sheetOf(rows string) string {
	return `<worksheet` + namespace + `><sheetData>` + rows + `</sheetData></worksheet>`
}

const header = `<row r="1"><c t="s"><v>0</v></c><c t="s"><v>1</v></c></row>`

// row has the key k and one cell. cell is its content, which may begin with its attributes.
func row(number int, cell string) string {
	if cell[0] == '<' {
		cell = ">" + cell
	}
	return fmt.Sprintf(`<row r="%d"><c t="inlineStr"><is><t>k</t></is></c><c %s</c></row>`, number, cell)
}

// read returns the line and value of each record and any errors, and then the warnings.
func read(t testing.TB, file []byte, sheet string) (values, warnings string) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	defer func() {
		left, err := os.ReadDir(dir)
		require.NoError(t, err)
		require.Empty(t, left, "temporary files")
	}()
	r, err := transfer.NewReader("", bytes.NewReader(file), transfer.Options{HashKey: "id", Spread: true, Sheet: sheet})
	if err != nil {
		return err.Error(), ""
	}
	defer r.(io.Closer).Close()
	var all []string
	for err == nil || errors.As(err, new(*transfer.Malformed)) {
		var record transfer.Record
		if record, err = r.Next(); err == nil {
			all = append(all, fmt.Sprintf("%d:%s", r.Line(), record.Value))
		} else if !errors.Is(err, io.EOF) {
			all = append(all, err.Error())
		}
	}
	return strings.Join(all, " | "), strings.Join(warn.Texts(r.Warnings()), " | ")
}

func TestCellsLoseNothing(t *testing.T) {
	for cell, want := range map[string]string{
		`t="s"><v>2</v>`:                            "José",
		`t="s" s="1"><v>3</v>`:                      "01067",
		`s="6"><v>1067</v>`:                         "01067",
		`s="1"><v>49373</v>`:                        "2035-03-05",
		`s="1"><v>2958465</v>`:                      "9999-12-31",
		`s="2"><v>49373.604166666664</v>`:           "2035-03-05 14:30:00",
		`s="7"><v>49373.5</v>`:                      "2035-03-05 12:00:00",
		`s="3"><v>0.0625</v>`:                       "01:30:00",
		`s="9"><v>1.5</v>`:                          "36:00:00",
		`s="2"><v>49373.604175347224</v>`:           "2035-03-05 14:30:00.750",
		`s="2"><v>49373.99999998843</v>`:            "2035-03-05 23:59:59.999",
		`s="2"><v>2958465.999988426</v>`:            "9999-12-31 23:59:59",
		`s="1"><v>49373.25</v>`:                     "2035-03-05 06:00:00",
		`s="1"><v>1</v>`:                            "1900-01-01",
		`s="1"><v>61</v>`:                           "1900-03-01",
		`s="1"><v>-364</v>`:                         "1898-12-31",
		`s="1"><v>20350305</v>`:                     "20350305",
		`s="3"><v>9.659259259259259E-4</v>`:         "00:01:23.456",
		`s="3"><v>1.5</v>`:                          "36:00:00",
		`s="3"><v>49373.5</v>`:                      "2035-03-05 12:00:00",
		`s="9"><v>-0.25</v>`:                        "-6:00:00",
		`s="9"><v>0</v>`:                            "0:00:00",
		`s="9"><v>1.1574074074074074E-8</v>`:        "0:00:00.001",
		`s="4"><v>1234.5678</v>`:                    "1234.5678",
		`s="5"><v>0.255</v>`:                        "0.255",
		`s="8"><v>2.25</v>`:                         "2.25",
		`<v>0.30000000000000004</v>`:                "0.3",
		`s="4"><v>123456789012</v>`:                 "123456789012",
		`<v>1234567890123456789</v>`:                "1234567890123456789",
		`<v>1.234567890123456E15</v>`:               "1234567890123456",
		`s="4"><v>-1.23456789012345E15</v>`:         "-1234567890123450",
		`s="6"><v>1.234567890123456E15</v>`:         "1234567890123456",
		`<v>1234567890123456.0</v>`:                 "1234567890123456",
		`<v>-1234567890123456.000</v>`:              "-1234567890123456",
		`t="str"><is><t>a</t></is>`:                 "a",
		`t="str"><v>2E15</v>`:                       "2E15",
		`t="b"><v>1</v>`:                            "TRUE",
		`t="str"><f>A1</f><v>two\nlines</v>`:        `two\nlines`,
		`s=""><v>1</v>`:                             "1",
		`s="" t="s"><v>2</v>`:                       "José",
		`s=" 1 "><v>49373</v>`:                      "2035-03-05",
		`t="str"><v> a_x000d_&#10;b</v>`:            " a\r\nb",
		`t="str"><v>_x005F_x000d_</v>`:              "_x000d_",
		`t="str"><v>_xD83D__xDE00_</v>`:             "😀",
		`t="d" s="1"><v>2035-03-05T00:00:00Z</v>`:   "2035-03-05",
		`t="d" s="2"><v>2035-03-05T14:30:00.75</v>`: "2035-03-05 14:30:00.750",
		`t="inlineStr"><is><t>東京</t><rPh><t>トウキョウ</t></rPh></is>`:      "東京",
		`t="inlineStr"><is><r><t>a </t></r><r><rPr/><t>b</t></r></is>`: "a b",
		`s="4">`: "",
	} {
		got, _ := read(t, workbook(t, header+row(5, cell), nil), "")
		require.Equal(t, "5:"+want, got, cell)
	}
}

func stylesOf(code string) string {
	return `<styleSheet` + namespace + `><numFmts><numFmt numFmtId="164" formatCode="` + html.EscapeString(code) + `"/></numFmts>` +
		`<fonts><font/></fonts><fills><fill/></fills><borders><border/></borders>` +
		`<cellXfs><xf numFmtId="0"/><xf numFmtId="164"/><xf numFmtId="71"/></cellXfs></styleSheet>`
}

func TestUnitWithoutQuotesDoesNotMakeATime(t *testing.T) {
	for code, want := range map[string]string{
		"#,##0.00 USD": "1.5", "CHF 0.00": "1.5", "0 kWh": "1.5", "0.0 m": "1.5", "Rs.0": "1.5",
		"0.00 SSP": "1.5", "0 classes": "1.5", "General USD": "1.5", "yyyymmddThhmm00": "1900-01-01 12:00:00",
		"mm:ss.00": "36:00:00", "s.0": "36:00:00", "h:00": "36:00:00", "yyyy-mm-01": "1900-01-01 12:00:00",
	} {
		file := workbook(t, header+row(2, `s="1"><v>1.5</v>`), map[string]string{"xl/styles.xml": stylesOf(code)})
		got, warnings := read(t, file, "")
		require.Equal(t, "2:"+want, got, code)
		require.Equal(t, want == "1.5", strings.Contains(warnings, "shows text that is not stored"), code)
	}
}

func TestLeadingZerosAreKeptAndNothingIsRounded(t *testing.T) {
	for _, c := range []struct{ code, stored, want string }{
		{`0#" "##" "##" "##" "##`, "123456789", "0123456789"},
		{`[<=99999]00000;00000\-0000`, "2134", "02134"},
		{`[<=99999]00000;00000\-0000`, "21340001", "021340001"},
		{`00000_ `, "1067", "01067"},
		{`[Blue]00000;@`, "1.067E3", "01067"},
		{`000\-00\-0000`, "12345678", "012-34-5678"},
		{`00-00`, "123456", "1234-56"},
		{`000\.000\.000\-00`, "1234567890", "01234567890"},
		{`"0"General`, "301234", "0301234"},
		{`00000000000000000000`, "1234567890123456789", "01234567890123456789"},
		{`00`, "7.5", "7.5"},
		{`00`, "0.30000000000000004", "0.3"},
		{`000`, "-7", "-007"},
		{`000`, "0", "000"},
		{`0.00`, "7", "7"},
		{`00%`, "1", "1"},
		{`#,##0.00\ "€"`, "7", "7"},
	} {
		for _, id := range []string{"164", "170", "200"} {
			styles := strings.ReplaceAll(stylesOf(c.code), "164", id)
			got, warnings := read(t, workbook(t, header+row(2, `s="1"><v>`+c.stored+`</v>`), map[string]string{"xl/styles.xml": styles}), "People")
			require.Equal(t, "2:"+c.want, got+warnings, "%s as format %s", c.code, id)
		}
	}
}

func TestWhatIsNotUnderstoodIsNamed(t *testing.T) {
	rows := header + row(2, `s="1"><v>42</v>`) + row(3, `s="2"><v>1.5</v>`) + row(4, `t="new"><v>x</v>`)
	got, warnings := read(t, workbook(t, rows, map[string]string{"xl/styles.xml": stylesOf(`"INV-"0000`)}), "")
	require.Equal(t, "2:0042 | 3:1.5 | 4:x", got)
	for _, want := range []string{"cell B2: the number format `\"INV-\"0000`", "cell B3: the number format 71", `cell B4: the type "new"`} {
		require.Contains(t, warnings, want)
	}
	_, warnings = read(t, workbook(t, rows, map[string]string{"xl/styles.xml": stylesOf(`\+0`)}), "")
	require.Contains(t, warnings, "cell B2: the number format `\\+0`")
}

func TestPartsAreFoundByTheirLinks(t *testing.T) {
	to := func(kind, target string) string {
		return fmt.Sprintf(`<Relationship Id="%s" Type="%s/%[1]s" Target="%[3]s"/>`, kind, relation, target)
	}
	got, warnings := read(t, workbook(t, "", map[string]string{
		"xl/workbook.xml":     "",
		"_rels/.rels":         linksStart + to("officeDocument", "Book.xml") + `</Relationships>`,
		"Book.xml":            `<workbook` + namespace + ` xmlns:r="` + relation + `"><sheets><sheet name="A" r:id="worksheet"/></sheets></workbook>`,
		"_rels/Book.xml.rels": linksStart + to("worksheet", "my%20data.xml") + to("styles", "/a/looks.xml") + to("sharedStrings", "texts.xml") + `</Relationships>`,
		"my data.xml":         sheetOf(header + row(2, `s="1"><v>7</v>`) + row(3, `t="s"><v>2</v>`)),
		"a/looks.xml":         stylesOf("000"),
		"texts.xml":           `<sst` + namespace + `><si><t>id</t></si><si><t>v</t></si><si><t>_xD83D__xDE00_</t></si></sst>`,
	}), "")
	require.Equal(t, "2:007 | 3:😀", got+warnings)
}

func TestOnlyDatesCountFrom1904(t *testing.T) {
	book := `<workbook` + namespace + ` xmlns:r="` + relation + `"><workbookPr date1904="1"/><sheets><sheet name="People" sheetId="2" r:id="b"/></sheets></workbook>`
	got, _ := read(t, workbook(t, header+row(2, `s="1"><v>1</v>`)+row(3, `s="9"><v>1.5</v>`), map[string]string{"xl/workbook.xml": book}), "")
	require.Equal(t, "2:1904-01-02 | 3:36:00:00", got)
}

func TestWhatIsLeftOutIsNamed(t *testing.T) {
	title := `<row r="1"><c t="inlineStr"><is><t>Report</t></is></c></row>`
	file := workbook(t, title+strings.Replace(header, `r="1"`, `r="3"`, 1)+row(4, `t="e"><v>#N/A</v>`)+row(6, `<f>1+1</f>`)+row(7, `<v>1</v></c><c r="E7"><v>9</v>`), nil)
	values, warnings := read(t, file, "")
	require.Equal(t, "4: | 6: | 7:1 | 7:9", values)
	for _, want := range []string{`only the sheet "People" is imported`, "cell B4: an error", "cell B6: a formula has no saved result", "line 1: skipped", "column 5 has no name"} {
		require.Contains(t, warnings, want)
	}
	values, warnings = read(t, file, "old")
	require.Equal(t, "2:1", values+warnings)
	values, _ = read(t, file, "Other")
	require.Contains(t, values, `--sheet takes one of "Old", "People"`)
}

func TestBrokenWorkbooksAreRefused(t *testing.T) {
	whole := workbook(t, header+row(2, `<v>1</v>`), nil)
	long := `<sst` + namespace + `><si><t>` + strings.Repeat("x", 1<<20) + `</t></si></sst>`
	for want, file := range map[string][]byte{
		"was cut off":                             whole[:len(whole)-30],
		"row 2: the workbook is corrupt":          workbook(t, "", map[string]string{sheetPart: strings.TrimSuffix(sheetOf(header+row(2, `<v>1</v>`)), "</row></sheetData></worksheet>")}),
		"the next row is out of order":            workbook(t, header+row(3, `<v>1</v>`)+row(2, `<v>1</v>`), nil),
		"the text of the cell B2 is missing":      workbook(t, header+row(2, `t="s"><v>4</v>`), nil),
		`the cell B2 has an invalid style "x"`:    workbook(t, header+row(2, `s="x"><v>4</v>`), nil),
		"nested deeper than the limit":            workbook(t, header+row(2, strings.Repeat("<a>", 100)), nil),
		"a ratio of 200":                          workbook(t, strings.Repeat(" ", maxUnitBytes+1), nil),
		"larger than the limit of 8 MiB and":      workbook(t, "", map[string]string{"xl/styles.xml": "<a>" + strings.Repeat("<b/>", maxUnitElements+1) + "</a>"}),
		"row 1: it is larger than the limit of 8": workbook(t, "<row>"+strings.Repeat(`<c t="s"><v>0</v></c>`, 9)+"</row>", map[string]string{"xl/sharedStrings.xml": long}),
	} {
		got, _ := read(t, file, "")
		require.Contains(t, got, want)
	}
}

func FuzzSheet(f *testing.F) {
	f.Add(header + row(2, `s="7"><v>49373.5</v>`) + row(4, `t="s"><v>2</v>`))
	f.Fuzz(func(t *testing.T, rows string) {
		got, _ := read(t, workbook(t, rows, nil), "")
		require.NotContains(t, got, "runtime error")
	})
}
