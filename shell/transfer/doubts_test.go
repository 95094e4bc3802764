package transfer

import (
	"testing"

	"github.com/arionkv/arion/kv/setting"
)

const exportedHeader = "hash_key,sort_key,value,expires\n"

func TestEarlyExportOfEmptyKeys(t *testing.T) {
	runFileCases(t, []fileCase{
		{"is stored", exportedHeader + ",,e,\na,b,c,\n", Options{}, "/=e | a/b=c", ""},
		{"with escapes", exportedHeader + `,,\x00,`, Options{}, "/=\x00", ""},
		{"only once", exportedHeader + ",,e,\n,,f,\n", Options{}, "/=e | line 3: it has no hash key", ""},
		{"not with named columns", exportedHeader + ",,e,\n", Options{Value: "value"}, "line 2: it has no hash key", ""},
		{"an empty row", exportedHeader + ",,,\na,b,c,\n", Options{}, "a/b=c", "line 2: skipped, because it is empty"},
	})
}

func TestStrayQuotes(t *testing.T) {
	const swallowed = "line 2: a quoted cell spans lines that look like rows"
	runFileCases(t, []fileCase{
		{"in the last column", "sku,a\n1,\"open\n2,x\n3,24\"\n5,z\n", bySKU, "1/a=open\n2,x\n3,24 | 5/a=z", swallowed},
		{"in the middle", "sku,a,b\r\n1,\"open,5\r\n3,24\",7\r\n", bySKU, "1/a=open,5\r\n3,24 | 1/b=7", swallowed},
		{"ditto marks", "sku\ta\n2\t\"\n3\t27\"\n", bySKU, "2/a=\n3\t27", swallowed},
		{"an address", "sku,a,b\n1,\"Main St\nParis, France\",7\n", bySKU, "1/a=Main St\nParis, France | 1/b=7", ""},
		{"a nickname between tabs", "sku\ta\tb\n2\t\"Weird Al\" Y\t\"x\"\n", bySKU, `2/a="Weird Al" Y | 2/b=x`, ""},
		{"a nickname below an open quote", "sku\ta\n1\t\"x\n2\t\"Al\" Y\n", bySKU, `line 2: a quote is open | 2/a="Al" Y`, ""},
	})
}

func TestBackslashesAreEscapesOnlyUnderTheirHeader(t *testing.T) {
	ordered := Options{Model: setting.ModelOrdered}
	runFileCases(t, []fileCase{
		{"typed by hand", "hash_key,sort_key,value\n" + `a,hex:00,CORP\tom`, Options{}, `a/hex:00=CORP\tom`, ""},
		{"an export", exportedHeader + `\x68ex:00,a;\x3D1,1\\2\t,` + "\nhex:,,v,", Options{}, "hex:00/a;=1=1\\2\t | /=v", ""},
		{"an export without escapes", exportedHeader + `a,b,C:\temp,`, Options{Literal: true}, `a/b=C:\temp`, ""},
		{"a bad escape", exportedHeader + `a,s,\q,` + "\nb,s,v,", Options{}, "line 2: value: …", ""},
		{"ordered", "key,value\n" + `a,C:\temp\x86`, ordered, `a/=C:\temp\x86`, ""},
		{"ordered, with the flag", "key,value\n" + `a,\x00`,
			with(ordered, func(o *Options) { o.Escapes = true }), "a/=\x00", ""},
		{"ordered, as exported", "key,value,indexes,partition_key,partitions\n" + `a,\x00,,,`, ordered, "a/=\x00", ""},
		{"bins", "key,a\n" + `d\new,C:\temp`, Options{Model: setting.ModelBins}, `/"d\\new"={"a":"C:\\temp"}`, ""},
		{"apostrophes and base64", "hash_key,sort_key,value,expires,base64_columns\n'=1,AP8=,\"a\nb\",,sort_key\n,,,,hash_key",
			Options{}, "=1/\x00\xff=a\nb | /=", ""},
		{"apostrophes of people", "hash_key,value\na,'=1", Options{}, "a/='=1", ""},
		{"fields", "hash_key,sort_key,tel,base64_columns\nk,,'+49 30,", Options{Document: true},
			`k/={"hash_key":"k","sort_key":"","tel":"+49 30"}`, ""},
	})
}

func TestRowsThatLookLikeHeaders(t *testing.T) {
	runFileCases(t, []fileCase{
		{"below a preamble", "Customer,SKU\nDate,today\n\nsku,name\n1,Ada\n", bySKU, "today/Customer=Date | name/Customer=sku | Ada/Customer=1",
			"could be in line 1 or in line 4"},
		{"of a second table", "sku,a\n1,x\nSKU,2031\n", bySKU, "1/a=x | SKU/a=2031", "could be in line 1 or in line 3"},
		{"a value that is the key's name", "sku,a\n1,SKU\n", bySKU, "1/a=SKU", ""},
	})
}

func TestForeignFilesForBins(t *testing.T) {
	inSet, named := Options{Model: setting.ModelBins, Set: "s"}, Options{Model: setting.ModelBins, HashKey: "sku"}
	runFileCases(t, []fileCase{
		{"export's names are bins in CSV", "key,set,expires,ttl_seconds\n1,t,2020-01-01,5\n", inSet,
			`s/"1"={"expires":"2020-01-01","set":"t","ttl_seconds":"5"}`, ""},
		{"also without flags", "key,set,expires\n1,t,2020-01-01\n", Options{Model: setting.ModelBins}, `t/"1"={"expires":"2020-01-01"}`, ""},
		{"an export keeps its expiry", `{"key":1,"expires":"2040-01-01T00:00:00Z","bins":{"a":1}}`, inSet, `s/1={"a":1} expires`, ""},
		{"a rounded number", `{"sku":1,"v":12345678901234567.89}`, named, `/1={"v":1…`, `line 1: a number in the bin "v" has more digits`},
		{"in a list", `{"key":1,"bins":{"v":[{"a":1e-400}]}}`, inSet, `s/1={"v":[…`, `line 1: a number in the bin "v" has more digits`},
		{"exact numbers", `{"sku":1,"v":[0.30000000000000004,9007199254740993,2.50,true,"1.00000000000000000001"]}`, named, `/1={"v":[0.3…`, ""},
	})
}

func TestWrappedRecordsAreNamed(t *testing.T) {
	runFileCases(t, []fileCase{
		{"with the key inside", `{"n":1,"data":[ {"sku":1}]}`, bySKU, `line 1: it has no sku, and seems to wrap its records in the field "data"…`, ""},
		{"without flags", `{"data":[{"sku":1}]}`, Options{}, `line 1: it has no hash_key, and seems to wrap…`, ""},
		{"for bins", `{"data":[{"sku":1}]}`, Options{Model: setting.ModelBins}, `line 1: it has no key, and seems to wrap…`, ""},
		{"a record with a list", `{"id":1,"tags":[{"a":1}]}`, bySKU, `line 1: it has no sku; its fields are…`, ""},
	})
}

func TestLinesOfJSONThatBeginWithABrace(t *testing.T) {
	const a, b = `{"sku":"a","v":1}`, `{"sku":"b","v":2}`
	const wraps = `line 1: it has no sku, and seems to wrap its records in the field "rows"; ` +
		`import that array alone, as jq '.["rows"]' prints it`
	const open = "the object is not closed"
	runFileCases(t, []fileCase{
		{"a wrapper", `{"rows":[` + a + ",\n" + b + ",\n" + a + "\n]}", bySKU, wraps, ""},
		{"a wrapper with other fields", "{\"n\":2,\r\n\"rows\":[\r\n" + a + ",\r\n\r\n" + b + "]}", bySKU, wraps, ""},
		{"a nested object", "{\"sku\":\"k\",\"v\":\n{}}\n" + a, bySKU, "k/v={} | a/v=1", ""},
		{"a cut line", "{\"v\":[1,\n" + a + "\n" + b + "\n{", bySKU,
			"line 1: " + open + " | a/v=1 | b/v=2 | line 4: " + open, ""},
		{"cut lines before the last", "{\"v\":\n{\"v\":[\n" + a, bySKU,
			"line 1: " + open + " | line 2: " + open + " | a/v=1", ""},
	})
}
