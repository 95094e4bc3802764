package transfer

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/warn"
)

// layoutOf describes how a file without a named key is read. Slashes stand for line breaks.
func layoutOf(lines string) string {
	file := strings.NewReader(strings.ReplaceAll(lines, "/", "\n"))
	r, err := NewReader(CSV, file, Options{KeyPrefix: "p", Document: true})
	if err != nil || slices.ContainsFunc(r.Warnings(), warn.Warning.Refuses) {
		return "refused"
	}
	layout := ReportOf(r).Layout
	return fmt.Sprint(strings.TrimSpace(layout.Delimiter), layout.HeaderLine)
}

func TestObviousHeadersAreFound(t *testing.T) {
	for want, files := range map[string][]string{
		",1": {
			"state,code/Hawaii,HI/Idaho,ID/Iowa,IA", "field,meaning/name,the name/id,the key", "name/Ada/Bob; Cleo/Dan",
			",name/Ada,x/Bob,y", "a,b,,/1,2,3,4/5,6,7,8", "country,2022,2023/x,1,2", "year,1,2/2019,5,6", "0,1/5,6",
			"plan,quota//gold,100/silver,500", "#plan,quota/gold,unlimited/silver,500", "item,size/shirt,XL/cap,38/shoe,40",
			"a,city/Ann,Oslo//Bob,Rome//Cy,Bern", "label,text/spam,Win/ham,Hello/spam,Free", "#,name/1,Ada/2,Bob",
		},
		";1": {"a;area, km2/x;1/y;2", "a;b/x;1,5/y;2,5/z;3,5;note/End", "place/Paris/Boise, ID/Rome"},
		",2": {
			"Report/a,b/x,1", "Report/a,b,c/x,y,z", "Report,/a,b/x,y", ",Report,/,a,b/,x,y", "# shop,York/plan,quota/a,500",
			"Report/id,name/ada,Ada L.",
		},
		",3": {"Source,a bank//land,2019,2020/x,1,2/y,3,4", "Report//a,b/x,y", "Report,,/May,,/a,b,c/x,y,z"},
	} {
		for _, file := range files {
			assert.Equal(t, want, layoutOf(file), file)
		}
	}
}

func TestDoubtfulHeadersAreRefused(t *testing.T) {
	const summary = "//group,count,sum/tools,2,86/supplies,2,34"
	for _, file := range []string{
		// no header
		"1,Ada,36", "5,1/5,4", "1.5,-20/-3,4.5", "Ann,5/Bob,7", "Ann,2024-01-01/Bob,2024-01-02", "u1,Ada/u2,Bob",
		"spam,Win/ham,Hello/spam,Free", "Report,/Ann,5/Bob,7",
		// two candidates
		"Report,May/id,name/u1,Ada", "Shop,York//item,cost/tea,3", "Station,Harbour/time,level/1,2.5/2,2.6",
		"a,b/x,1//c,d/y,2", "item,cost/paint,30/brush,6" + summary, "item,room/paint,hall/brush,shed" + summary,
		"a,b,,/w,x,y,z/s,t,u,v", "name/Doe, J./Roe, R.", "price/1,5/2,5", "shop\titem/York\ttea\tnew/York\trice\told",
		// two delimiters
		"Report, May/a;b/x;1,5/y;2,5",
	} {
		assert.Equal(t, "refused", layoutOf(file), file)
	}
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
