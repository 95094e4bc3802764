package transfer

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHeaderIsFoundByShape(t *testing.T) {
	for file, want := range map[string]string{
		"state,code\nHawaii,HI\nIdaho,ID\nIowa,IA\n":       "',', header in line 1",
		"code,language\nde,German\n\nid,Indonesian\nit,X":  "',', header in line 1",
		"state,code,n\nIdaho,ID,unknown\nIowa,IA,3\n":      "',', header in line 1",
		"field,meaning\nid,the key\nname,the name\n":       "',', header in line 1",
		"name\nAda\nBob; Cleo\nDan\n":                      "',', header in line 1",
		"field,type\n_id,object\nname,text\n":              "',', header in line 1",
		"place\nParis\nBoise, ID\nRome\n":                  "';', header in line 1",
		"field,type\nname,text\nhash_key,bytes\nage,int":   "',', header in line 1",
		"a,doc,n\nAnn,visa,5\nBob,ID,absent\nCy,visa,7":    "',', header in line 1",
		"doc,n\nvisa,5\n\nID,absent\nlicence,7":            "',', header in line 1",
		"a,code\nAnn,DE\nBob,USA\n\nBudi,ID\nCy,FR":        "',', header in line 1",
		"a,city\nAnn,Oslo\n\nTotal,people\nall,1":          "',', header in line 1",
		"price\n1,5\n2,5\n":                                "';', header in line 1",
		",name\nAda,x\nBob,y\n":                            "',', header in line 1",
		"a,b,,\n1,2,3,4\n5,6,7,8\n":                        "',', header in line 1",
		"name,\nAda,3\nBob,4\n":                            "',', header in line 1",
		"a,b\nx,1\n\nc,d\ny,2\n":                           "',', header in line 1",
		"a;area, km2\nx;1\ny;2\n":                          "';', header in line 1",
		"a;b\nx;1,5\ny;2,5\nz;3,5;note\nEnd\n":             "';', header in line 1",
		"Report\na,b\nx,y\n":                               "',', header in line 2",
		"Report,May\nid,name\nu1,Ada\n":                    "',', header in line 2",
		"Report, May\na;b\nx;1,5\ny;2,5\n":                 "';', header in line 2",
		",Report,\n,a,b\n,x,y\n":                           "',', header in line 2",
		"Source,a bank\n\nland,2019,2020\nx,1,2\ny,3,4\n":  "',', header in line 3",
		"Customer,Acme\nDate,today\n\nid,name\nada,Ada L.": "',', header in line 4",
	} {
		r, err := NewReader(CSV, strings.NewReader(file), Options{KeyPrefix: "p", Document: true})
		require.NoError(t, err, file)
		require.Equal(t, "delimiter "+want, LayoutOf(r).String(), file)
	}
}

func TestTableIsNotSkippedAsAPreamble(t *testing.T) {
	const summary = "//group,count,sum/tools,2,86/supplies,2,34"
	settings := "Model,Scope" + strings.Repeat("/gain,2", 20)
	for lines, want := range map[string]int64{
		"item,cost/paint,30/brush,6" + summary:                 1,
		"date,cost/2024-01-01,30/2024-01-02,6" + summary:       1,
		"item,room/paint,hall/brush,shed/tape,hall" + summary:  1,
		"item,cost,note/paint,30,/brush,6,//a,b,c,d/x,1,2,3":   1,
		"Stock/item,cost/paint,30/brush,6" + summary:           2,
		"Exported by,Ann//item,cost/a,30/b,6" + summary:        3,
		"Exported by,Ann/Rows,2/Pages,1" + summary:             5,
		"Shop,York/Day,2024-05-01/Rows,2" + summary:            5,
		"Account,Giro/From,120/To,80" + summary + "/a,1,2":     5,
		"item;cost/a;1/b;2//group;n;sum/x, y;1;2/z, w;1;2":     1,
		"plan,quota//gold,unlimited/silver,500":                1,
		"#plan,quota/gold,unlimited/silver,500":                1,
		"Plans/plan,quota//gold,unlimited/silver,500":          2,
		"# shop,York/plan,quota/silver,500":                    2,
		"Exported by,Ann//plan,quota/silver,500":               3,
		"Acme, Inc.//plan,quota/silver,500":                    3,
		"#Made by a tool, do not edit/host,port/a,1":           2,
		"plan, quota//gold, unlimited/silver, 500":             1,
		"Account,Giro/From,2024-01-01/To,2024-01-31" + summary: 5,
		"Text,Sum/Balance in May,9/Total debits,2" + summary:   5,
		"item,cost/paint,30/brush,6/Total,36" + summary:        1,
		settings + summary:                                     1,
		settings + summary + strings.Repeat("/a,1,2", 100):     23,
		"Shop,York//name,age/Ann,50":                           3,
		"Shop,York//day,sum/2024-05-01,50":                     3,
	} {
		file := strings.NewReader(strings.ReplaceAll(lines, "/", "\n"))
		r, err := NewReader(CSV, file, Options{KeyPrefix: "p", Document: true})
		require.NoError(t, err, lines)
		require.Equal(t, want, LayoutOf(r).HeaderLine, lines)
	}
}

func TestPointBesideDecimalCommasGetsAWarning(t *testing.T) {
	o := Options{HashKey: "id", Document: true, Types: Types{Inferred: InferredTypes{"sold": typeNumber}}}
	runFileCases(t, []fileCase{
		{"thousands", "id|sold|price\na|1.200|2,50\n", o, "a/=…", "--decimal_comma --types 'auto,sold=number'"},
		{"fractions", "id|sold|price\na|1.200|2,50\nb|1.5|3\n", o, "a/=…", ""},
		{"no decimal comma", "id|sold|price\na|1.200|2,500\n", o, "a/=…", ""},
	})
}

func TestOnlyBlanksMayFollowAClosingQuote(t *testing.T) {
	s := splitter{delimiter: ','}
	require.NoError(t, s.split([]byte("b1,\"Dunes\"\t,1998")))
	require.Equal(t, span{from: 4, to: 9, quoted: true}, s.spans[1])
	require.ErrorContains(t, s.split([]byte("\"Dunes\"\u00a0,1998")), `begins with '\u00a0'`)
}

func TestEveryColumnGetsAName(t *testing.T) {
	byID := Options{HashKey: "id", KeyChosen: true, Document: true}
	runFileCases(t, []fileCase{
		{"the first", "\"\",id\nFiat,1\n", byID, `1/={"column1":"Fiat","id":"1"}`, `stored as "column1"`},
		{"the last", "id,a,\n1,x,y\n2,x,\n", byID, `1/={"id":"1","a":"x","column3":"y"} | 2/={"id":"2","a":"x"}`, "column3"},
		{"a taken name", "id,id,id_2\n1,2,3\n", byID, `1/={"id":"1","id_3":"2","id_2":"3"}`, `repeats the name "id"`},
		{"as the key", ",a\nk,1\n", Options{HashKey: "column1", Spread: true}, "k/a=1", "column1"},
		{"ignored", ",k,a,b,b\n0,x,1,2,3\n", Options{HashKey: "k", Spread: true, Ignore: []string{"column1", "b"}},
			"x/a=1", ""},
		{"left out by the user", "k,1,2\n", Options{HashKey: "id", Spread: true, ColumnNames: []string{"id", "", "b"}},
			"k/b=2", "column 2 has no name and is not imported"},
	})
}

func TestDoubtfulDelimiters(t *testing.T) {
	const file = "a\tarea, km2\nx\t1,5\n"
	generated := Options{KeyPrefix: "p", Document: true}
	runFileCases(t, []fileCase{
		{"two fit", file, generated, "refused: line 1: both…", ""},
		{"the ending decides", file, Options{KeyPrefix: "p", Document: true, FileName: "x.tsv"},
			`p-000000001/={"a":"x","area, km2":"1,5"}`, ""},
		{"an unknown one", "a:b\nx:1\n", generated, "refused: the only column is…", ""},
	})
}

func TestHeaderFlagKeepsTheFirstLine(t *testing.T) {
	const file = "name\nDoe, J.\nRoe, R.\n"
	runFileCases(t, []fileCase{
		{"is advised", file, Options{KeyPrefix: "p", Document: true}, "p-000000001/=…", "--header uses the first line"},
		{"works", file, Options{KeyPrefix: "p", Document: true, Header: true},
			`p-000000001/={"name":"Doe, J."} | p-000000002/={"name":"Roe, R."}`, ""},
	})
}

func TestWordsTellAPreambleFromAHeader(t *testing.T) {
	for file, line := range map[string]string{
		"Exported by,Ann\nid,name\nx,Ann\nyz,Bob\n":         "2",
		"Exported by,Ann\nid,name\nab,Ann\ncd,Bob\n":        "2",
		"Exported by,Ann\nname,id\nAnn,x\nBob,yz\n":         "2",
		"Stand:,Mai\nID,Farbe\nrot,Rot\nblau,Blau\n":        "2",
		"Shop,York\nOwner,Ann\nid,title\ntea,Green tea\n":   "3",
		"Created by,Document\nAnn,ID\nBob,passport\n":       "1",
		"Exported by,Product\nID,coal\nBR,coffee\n":         "1",
		"old,new\nid,username\nname,full_name\nzip,place\n": "1",
	} {
		r, err := NewReader(CSV, strings.NewReader(file), Options{KeyPrefix: "p", Document: true})
		require.NoError(t, err, file)
		require.Equal(t, "delimiter ',', header in line "+line, LayoutOf(r).String(), file)
	}
}

func TestDoubtfulHeaderGetsAWarning(t *testing.T) {
	const data = "although it looks like data"
	generated := Options{KeyPrefix: "p", Document: true}
	runFileCases(t, []fileCase{
		{"small numbers", "5,1\n5,4\n", generated, "p-…", data},
		{"consecutive numbers", "1,2,3\n4,5,6\n", generated, "p-…", data},
		{"other signs and decimals", "1.5,-20\n-3,4.5\n", generated, "p-…", data},
		{"above a gap", "17,25\n\nNA,NA\n", generated, "p-…", data},
		{"a name and a number", "Ann,5\nBob,7\n", generated, "p-…", data},
		{"a name and a date", "Ann,2024-01-01\nBob,2024-01-02\n", generated, "p-…", data},
		{"years", "land,2019,2020\nx,1,2\n", generated, "p-…", ""},
		{"months", "year,1,2\n2019,5,6\n", generated, "p-…", ""},
		{"confirmed", "5,1\n5,4\n", with(generated, func(o *Options) { o.Header = true }), "p-…", ""},
		{"a preamble of texts", "Shop,York\nid,colour\nab,red\n", generated, "p-…", "add --hash_key_column id"},
	})
}
