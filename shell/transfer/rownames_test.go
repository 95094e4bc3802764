package transfer

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHeaderWithoutACellForRowNames(t *testing.T) {
	const file = "\"kg\",\"legs\"\n\"fox\",6,4\n\"hen\",2,2\n"
	const documents = `p-000000001/={"column1":"fox","kg":"6","legs":"4"} | ` +
		`p-000000002/={"column1":"hen","kg":"2","legs":"2"}`
	const spread = "fox/kg=6 | fox/legs=4 | hen/kg=2 | hen/legs=2"
	bare := strings.ReplaceAll(file, `"`, "")
	generated := Options{KeyPrefix: "p", Document: true}
	advised := Options{HashKey: "k", Spread: true, Header: true, ColumnNames: []string{"k", "kg", "legs"}}
	runFileCases(t, []fileCase{
		{"commas", file, generated, documents, "column 1 has no name"},
		{"spaces", strings.ReplaceAll(file, ",", " "), generated, documents, "column 1 has no name"},
		{"tabs", strings.ReplaceAll(bare, ",", "\t"), generated, documents, "column 1 has no name"},
		{"as the key", file, Options{HashKey: "column1", Spread: true}, spread, "column 1 has no name"},
		{"another key", file, Options{HashKey: "kg", Value: "legs"}, "6/=4 | 2/=2", "column 1 has no name"},
		{"the advice", bare, advised, spread, ""},
		{"the advice with spaces", strings.ReplaceAll(file, ",", " "), advised, spread, ""},
		{"a last delimiter", "a\tb\n1\t2\t\n3\t4\t\n", generated, `p-000000001/={"a":"1","b":"2"}…`, ""},
	})
}

func TestDoubtfulShortHeaderIsNotMoved(t *testing.T) {
	for _, file := range []string{
		"item,price\ntea,2,50\nrice,1,20\n",
		"id\tname\n1\tAda\tnew\n2\tBob\told\n",
	} {
		r, err := NewReader(CSV, strings.NewReader(file), Options{KeyPrefix: "p", Document: true})
		require.NoError(t, err, file)
		_, err = r.Next()
		require.ErrorContains(t, err, "it has 3 cells, the header has 2", file)
	}
}
