package transfer

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/warn"
)

// outcome lists the records, rejects and final error of a file, and then its warnings.
func outcome(file io.Reader, o Options) (records, warnings string) {
	r, err := NewReader("", file, o)
	if err != nil {
		return "refused: " + err.Error(), ""
	}
	return outcomeOf(r)
}

func outcomeOf(r Reader) (records, warnings string) {
	var all []string
	var err error
	for err == nil || errors.As(err, new(*Malformed)) {
		var record Record
		switch record, err = r.Next(); {
		case errors.Is(err, io.EOF):
		case err != nil:
			all = append(all, err.Error())
		case record.Bins != nil:
			line := BinLineOf(record.Bins)
			values, _ := json.Marshal(line.Bins)
			all = append(all, fmt.Sprintf("%s/%s=%s", line.Set, line.Key, values))
		default:
			all = append(all, fmt.Sprintf("%s/%s=%s", record.HashKey, record.SortKey, record.Value))
		}
		if !record.Expires.IsZero() {
			all[len(all)-1] += " expires"
		}
	}
	return strings.Join(all, " | "), strings.Join(warn.Texts(r.Warnings()), " | ")
}

// A fileCase's want may end in … for any rest. An empty warning requires that there is none.
type fileCase struct {
	name, file    string
	options       Options
	want, warning string
}

func runFileCases(t *testing.T, cases []fileCase) {
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			got, warnings := outcome(strings.NewReader(tc.file), tc.options)
			if start, open := strings.CutSuffix(tc.want, "…"); open && strings.HasPrefix(got, start) {
				got = tc.want
			}
			require.Equal(t, tc.want, got)
			require.Contains(t, warnings, tc.warning)
			require.Equal(t, tc.warning == "", warnings == "", warnings)
		})
	}
}

var bySKU = Options{HashKey: "sku", Spread: true}

func TestNothingIsDroppedOrReinterpretedInSilence(t *testing.T) {
	runFileCases(t, []fileCase{
		{"expires is data once columns are named", "sku,expires,ttl_seconds\nmilk,2020-01-01,5\n", bySKU, "milk/expires=2020-01-01 | milk/ttl_seconds=5", ""},
		{"and is reported if unused", "sku,v,expires\nmilk,1,2020-01-01\n",
			Options{HashKey: "sku", Value: "v"}, "milk/=1", `"expires" would not make the records expire`},
		{"unless a flag names it", "sku,v,best\nmilk,1,2020-01-01\n",
			Options{HashKey: "sku", Spread: true, ExpiresColumn: "best"}, "milk/v=1 expires", "read as UTC"},
		{"a TTL for rows without one", "sku,v,t\na,1,\nb,2,never\n", Options{HashKey: "sku", Spread: true, TTLColumn: "t", TTL: time.Hour}, "a/v=1 expires | b/v=2", ""},
		{"spellings of the standard names", "HashKey, Sort Key,VALUE\na,b,c\n", Options{}, "a/b=c", ""},
		{"a column ttl", "hash_key,value,ttl\na,b,9\n", Options{}, "a/=b", "--ttl_column"},
		{"an ignored column", "sku,a,b\nk,1,2\n", Options{HashKey: "sku", Spread: true, Ignore: []string{"A"}}, "k/b=2", ""},
		{"a misspelt ignored column", "sku,a\nk,1\n", Options{HashKey: "sku", Spread: true, Ignore: []string{"c"}}, `refused: there is no column "c"…`, ""},
		{"a repeated column", "sku,tel,tel\nk,1,2\n", bySKU, "k/tel=1 | k/tel_2=2", `is stored as "tel_2"`},
		{"a repeated key column", "Sku,SKU,a\nk,l,2\n", bySKU, `refused: the column "sku" appears more than once…`, ""},
		{"the exact name is preferred", "SKU,sku\nk,l\n", bySKU, "l/SKU=k", ""},
		{"a column without a name", ",sku,a\n0,k,1\n", bySKU, "k/column1=0 | k/a=1", "column 1 has no name"},
		{"empty columns and rows", "sku,,a,\n,,,\nk,,1,\n \n", bySKU, "k/a=1", ""},
		{"rows that end with a delimiter", "sku,a\nk,1,\nl,2,\n", bySKU, "k/a=1 | l/a=2", ""},
		{"a title", "Stock \"May\n\nsku;a\nk;1,5\n", bySKU, "k/a=1,5", "line 1: skipped, because it is above the header"},
		{"a title that is the key's name", "SKU\nsku,a\nk,1\n", bySKU, "k/a=1", "line 1: skipped"},
		{"a name of two lines", "sku,\"a\nb\"\nk,1\n", bySKU, "k/a\nb=1", ""},
		{"joined files", "sku,a\nk,1\nsku,a\nl,2\n", bySKU, "k/a=1 | l/a=2", "line 3: skipped, because it repeats the header"},
		{"a row of totals", "sku,a\nk,1\nTOTAL,1\n", bySKU, "k/a=1 | TOTAL/a=1", "line 3: the row looks like a total"},
		{"padded cells", "sku , a\nk   , \"1 \"\n", bySKU, "k/a=1 ", ""},
		{"padding that is meant", "sku, a\nk, 1\n", Options{HashKey: "sku", Spread: true, Delimiter: ','}, "k/a= 1", ""},
		{"blanks in cells", "sku,a\nk , 1\n", bySKU, "k /a= 1", "a key begins or ends with white space"},
		{"two delimiters fit", "sku,a;sku\n1,2;3\n", bySKU,
			"refused: line 1: both ',' and ';' could separate the columns; choose one with --delimiter…", ""},
		{"an unusual delimiter", "sku:a\nk:1\n", bySKU, `refused: there is no column "sku" among "sku:a"; --hash_key_column selects the column, and --delimiter…`, ""},
		{"Windows-1252", "sku,a\nk,cr\xe8me\n", bySKU, "refused: line 2: it is not valid UTF-8; name the file's encoding with --encoding…", ""},
		{"raw bytes", "sku,a\nk,\xe8\n", Options{HashKey: "sku", Spread: true, Encoding: "raw"}, "k/a=\xe8", ""},
		{"no rows", "sku,a\n,\n", bySKU, "", ""},
		{"the export of an empty table", "hash_key,sort_key,value,expires\n", Options{}, "", ""},
		{"JSON under the ending of CSV", `{"hash_key":{"utf8":"k"},"value":"v"}`, Options{FileName: "OLD.CSV"}, "k/=v", ""},
		{"JSON under the ending of the binary form", `{"hash_key":{"utf8":"k"},"value":"v"}`, Options{FileName: "OLD.BIN"}, "k/=v", ""},
	})
}

func TestDocuments(t *testing.T) {
	runFileCases(t, []fileCase{
		{"values of every type", `{"sku":7,"s":"x","f":1.50,"b":true,"o":{"utf8": "y"},"z":null}`, bySKU, `7/s=x | 7/f=1.50 | 7/b=true | 7/o={"utf8":"y"}`, "null and is not stored"},
		{"whole", "{\n \"sku\": \"k\",\n \"a\": [1, 2]\n}", Options{HashKey: "sku", Document: true}, `k/={"sku":"k","a":[1,2]}`, ""},
		{"whole, from CSV", "sku,a\nk,1\"\n", Options{HashKey: "sku", Document: true}, `k/={"sku":"k","a":"1\""}`, ""},
		{"an unused field", `{"sku":"k","v":1,"w":2}`, Options{HashKey: "sku", Value: "v"}, "k/=1", `"w" is not imported`},
		{"an empty key", `{"sku":"","v":1}`, bySKU, "line 1: it has no hash key", ""},
		{"a cut line costs itself", "{\"sku\":\"k\",\"v\":[\n{\"sku\":\"l\",\"v\":\"x\n{\"sku\":\"m\",\"v\":3}", bySKU,
			"line 1: the object is not closed | line 2: a string is not closed at the end of its line | m/v=3", ""},
		{"an element that is no object", "[\n7, {\"sku\":\"k\",\"v\":1},\n[{}],\n]", bySKU, "line 2: it is not a JSON object; --format names another format | k/v=1 | line 3: it is not a JSON…", ""},
		{"a cut array", `[{"sku":"k","v":1},`, bySKU, "k/v=1 | the array that begins in line 1 is not closed…", ""},
		{"an empty array", " [ ]\n", bySKU, "", ""},
		{"only a comment", "// nothing\n", bySKU, "the file contains only comments", "line 1: skipped"},
	})
}

func TestBins(t *testing.T) {
	exported, named := Options{Model: setting.ModelBins}, Options{Model: setting.ModelBins, HashKey: "sku", Set: "s"}
	with := func(change func(*Options)) Options {
		o := named
		change(&o)
		return o
	}
	runFileCases(t, []fileCase{
		{"integer keys", "sku,a\n7,1\nx,1\n", with(func(o *Options) { o.KeyType = "int" }),
			`s/7={"a":"1"} | line 3: sku: "x" is not a whole number…`, ""},
		{"a set for each row", "sku,g,a\nk,t,1\n", with(func(o *Options) { o.Set, o.SetColumn = "", "g" }),
			`t/"k"={"a":"1"}`, ""},
		{"a long name", "sku,a_rather_long_name\nk,1\n", named, `refused: the column "a_rather_long_name": the name is longer than the 15 bytes…`, ""},
		{"no bins", "sku,a\nk,\n", named, "line 2: it has no bins…", ""},
		{"a document", `{"sku":7,"a":"8","b":{"x":[1.0,null]},"c":{"geo":{"lat":1}}}`, named, `s/7={"a":"8","b":{"x":[1.0,null]},"c":{"map":[["geo",{"lat":1}]]}}`, ""},
		{"a surrogate in a list", `{"sku":7,"a":["\udc00"]}`, named, `line 1: bin "a": it is not valid JSON…`, ""},
		{"a document without flags", `{"key":"k","a":1}`, exported, "line 1: it has no object called bins…", ""},
		{"an edited key", `{"set":"s","key":"k","digest":"` + strings.Repeat("ab", 20) + `","bins":{"a":1}}`,
			exported, `s/"k"={"a":1}`, "stored under its set and key"},
	})
}

type repeated string

func (r repeated) Read(p []byte) (int, error) {
	return copy(p, strings.Repeat(string(r), max(1, len(p)/len(r)))), nil
}

func TestLimits(t *testing.T) {
	for want, tc := range map[string]struct {
		before, piece string
		size          int
		after         string
	}{
		"line 2: it has more than the limit of 32768 columns | k/a=1":        {"sku,a\n", ",", 1 << 20, "\nk,1"},
		"line 2: a: it is larger than the limit of 16 MiB | k/a=1":           {"sku,a\nl,", "x", maxCell + 1, "\nk,1"},
		"line 2 is longer than the limit of 97 MiB":                          {"sku,a\n", "x", 1 << 40, ""},
		"refused: line 1 is longer than the limit of 1 MiB":                  {"", ",", 1 << 40, ""},
		"line 1: it is nested deeper than the limit of 400 levels | k/a=1":   {`{"sku":`, "[", 1 << 20, "\n" + `{"sku":"k","a":1}`},
		"line 1: a: it is larger than the limit of 16 MiB | k/a=1":           {`[{"sku":1,"a":"`, "x", maxCell + 1, `"},{"sku":"k","a":1}]`},
		"line 2: a quote is open for more than the limit of 17 MiB | line 3": {"sku,a\nl,\"\n", "x", maxRow, ""},
	} {
		got, _ := outcome(io.MultiReader(strings.NewReader(tc.before), io.LimitReader(repeated(tc.piece), int64(tc.size)), strings.NewReader(tc.after)), bySKU)
		require.True(t, strings.HasPrefix(got, want), "%.200s, want %s", got, want)
	}
}

// Whatever a file holds, reading it ends, and a row yields at most a record for each of its bytes.
func FuzzTextReaders(f *testing.F) {
	for _, text := range []string{
		"sep=;\nT\nid;key;value\n\"a\n\";b;\\x00\r", "id , a\n\"\"x\n1,2.5e+3,\n", "hash_key,value,expires\nhex:,\\n,1/2/2030 1:00 PM\n\"\n",
		`[{"id":1,"a":{"map":[]}},}]`, `{"key":1,"bins":{"a":[]},"value":{"utf8":"\""},"indexes":[{}]}`, "\xff\xfei\x00d\x00", "//\n```\n{",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, o := range []Options{
			{}, {HashKey: "id", Spread: true, TTLColumn: "a"}, {HashKey: "id", Document: true, Delimiter: ' '},
			{Model: setting.ModelOrdered}, {Model: setting.ModelBins}, {Model: setting.ModelBins, HashKey: "id"},
		} {
			r, err := NewReader("", strings.NewReader("\n"+text), o)
			if err != nil {
				continue
			}
			for n := 0; err == nil || errors.As(err, new(*Malformed)); n++ {
				require.LessOrEqual(t, n, len(text))
				_, err = r.Next()
			}
		}
	})
}
