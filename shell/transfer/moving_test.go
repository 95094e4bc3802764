package transfer

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
)

var byID = Options{HashKey: "id", Spread: true}

// with returns options after a change.
func with(o Options, change func(*Options)) Options {
	change(&o)
	return o
}

func TestTimesAreNoTTLs(t *testing.T) {
	byTTL := with(byID, func(o *Options) { o.TTLColumn = "ttl" })
	var cases []fileCase
	for _, text := range []string{"2056701600", "1500000000", "1500000000.5", "2056701600000", "4102444800", "2035-03-05", "2035-03-05T10:00:00Z"} {
		cases = append(cases, fileCase{text, "id,v,ttl\na,1," + text, byTTL, "line 2: ttl: " + text + " looks like a time and not like a duration; give the column to --expires_column…", ""})
	}
	runFileCases(t, append(cases, []fileCase{
		{"a duration", "id,v,ttl\na,1,999999999\nb,2,15000d", byTTL, "a/v=1 expires | b/v=2 expires", ""},
		{"fifty years", "id,v,ttl\na,1,1576800000", byTTL, "a/v=1 expires", ""},
		{"without a flag", "hash_key,value,ttl_seconds\na,1,2056701600", Options{}, "line 2: ttl_seconds: 2056701600 looks like a time…", ""},
		{"as scripts say never", "hash_key,value,ttl_seconds\na,1,2000000000\nb,2,2147483647\nc,3,1577880000",
			Options{}, "a/=1 expires | b/=2 expires | c/=3 expires", ""},
	}...))
}

func TestDurationsOfOtherPrograms(t *testing.T) {
	for text, seconds := range map[string]time.Duration{
		"1 day 02:00:00": 93600, "2 days, 0:00:01": 172801, "30:00:00.500": 108001, "PT1.5S": 2, "P2DT3S": 172803, "0000-00-00 00:00:00": 0,
	} {
		got, err := ParseTTL(text)
		require.NoError(t, err, text)
		require.Equal(t, seconds*time.Second, got, text)
	}
	for _, text := range []string{"3 mons", "P1M2DT0S", "-PT1S", "-1 days +02:00:00", "-6:00:00", "2035-03-05 10:00:00"} {
		_, err := ParseTTL(text)
		require.Error(t, err, text)
	}
}

func TestOtherDumpsAreNamed(t *testing.T) {
	runFileCases(t, []fileCase{
		{"pg_dump", "--\n-- PostgreSQL database dump\n--\n", byID, "refused: " + errPostgresDump.Error(), ""},
		{"mysqldump", "-- MySQL dump 10.13  Distrib 8.0\n", byID, "refused: " + errMySQLDump.Error(), ""},
		{
			"tar", "a.csv" + strings.Repeat("\x00", 252) + "ustar\x00",
			with(byID, func(o *Options) { o.FileName = "a.tar.gz" }), "refused: " + errTar.Error(), "",
		},
		{"mongodump", "\x05\x00\x00\x00\x00", with(byID, func(o *Options) { o.FileName = "users.bson.gz" }), "refused: " + errMongoDump.Error(), ""},
		{"commands of Redis", "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n", Options{},
			"refused: the file is a Redis append-only file…", ""},
		{"a comment", "-- people\nid,v\n1,2\n", byID, "1/v=2", "above the header"},
	})
}

func TestFarExpiryTimes(t *testing.T) {
	for text, year := range map[string]int{
		"9999-12-31": 9999, "9999-12-31 23:59:59.997": 9999, "253402300799": 9999, "253402300799000": 9999, "9223372036854775807": 9998,
		"32503680000": 3000, "32503680000000": 3000,
	} {
		got, _, err := parseTime(text, time.UTC, "")
		require.NoError(t, err, text)
		require.Equal(t, year, got.UTC().Year(), text)
	}
}

func TestTextOfPostgres(t *testing.T) {
	const file = "id\tnick\tnote\n1\t\\N\tone\\ntwo\n2\t\tC:\\\\new\n"
	runFileCases(t, []fileCase{
		{"NULL is pointed out", file, byID, `1/nick=\N | 1/note=one\ntwo | 2/nick= | 2/note=C:\\new`,
			`line 2: \N is how databases write NULL`},
		{"but not paths", "id\tv\n1\tC:\\Users\n", byID, `1/v=C:\Users`, ""},
		{"nor on request", file, with(byID, func(o *Options) { o.Literal = true }), `1/nick=\N…`, ""},
	})
	for file, want := range map[string]string{
		file:                                  "1/note=one\ntwo | 2/nick= | 2/note=C:\\new",
		"id\tv\n1\t\"a\" b\n2\t\"c\n\\.\n":    `1/v="a" b | 2/v="c`,
		"id\tv\n1\t\\101\\x42\\x\\q\\\\N\n":   `1/v=ABxq\N`,
		"id\tv\n1\ta\\\tb\\\nc\n2\t\\\n\\\nd": "1/v=a\tb\nc | 2/v=\n\nd",
		"id\tv\n\\N\t1\n2\t\\N\n3\tx\\":       "line 2: id: a key cannot be NULL | line 4: the file ends with a backslash",
	} {
		require.Equal(t, want, recordsAs(t, Postgres, file, byID), file)
	}
	require.Equal(t, `/"1"={"note":"one\ntwo"} | /"2"={"nick":"","note":"C:\\new"}`, recordsAs(t, Postgres, file, Options{Model: setting.ModelBins, HashKey: "id"}))
}

func TestTextOfMySQL(t *testing.T) {
	named := with(byID, func(o *Options) { o.ColumnNames = []string{"id", "v"} })
	for file, want := range map[string]string{
		"1\tx\\01y\\Z\n2\t\\N\n":      "1/v=x\x001y\x1a",
		"1\ta\\\r\n2\t\r\rb\r":        "1/v=a\r | 2/v=\r\rb\r",
		"1\t\"a\"\n2\tb\\\n":          "1/v=\"a\" | 2/v=b\n",
		"1\tabc\r\n2\td\\\\\n":        "1/v=abc\r | 2/v=d\\",
		"1\tl1\r\\\nl2\n2\ta\rb\n3\t": "1/v=l1\r\nl2 | 2/v=a\rb | 3/v=",
	} {
		require.Equal(t, want, recordsAs(t, MySQL, file, named), "%q", file)
	}
	for file, want := range map[string]string{
		`"1","a,\"b\"\` + "\n" + `c\\"` + "\n2,\\N\n": "1/v=a,\"b\"\nc\\",
		"1,\"a\rb\"\r\n2,\"\"\n3,\"\\\\N\"":           "1/v=a\rb | 2/v= | 3/v=\\N",
		"1,\"a\" b\n2,\"c\n3,d\\,e\n":                 "1/v=\"a\" b | line 2: " + errNotEnclosed.Error() + " | 3/v=d,e",
	} {
		require.Equal(t, want, recordsAs(t, MySQL, file, with(named, func(o *Options) { o.Delimiter = ',' })), "%q", file)
	}
	_, err := NewReader(MySQL, strings.NewReader("1,a\n"), named)
	require.ErrorContains(t, err, "give --delimiter ,")
}

func TestCompactTimeIsNoUnixTime(t *testing.T) {
	got, _, err := parseTime("20200305100000", time.UTC, "")
	require.NoError(t, err)
	require.Equal(t, time.Date(2020, 3, 5, 10, 0, 0, 0, time.UTC), got)
}

func TestExpiryThatTheSourceIgnores(t *testing.T) {
	o := with(byID, func(o *Options) { o.ExpiresColumn = "ttl" })
	item := func(ttl string) string { return `{"Item":{"id":{"S":"a"},"v":{"S":"1"},` + ttl + `}}` }
	document := func(ttl string) string { return `{"id":{"$oid":"a"},"v":1,"ttl":` + ttl + `}` }
	runFileCases(t, []fileCase{
		{"a number", item(`"ttl":{"N":"4000000000"}`), o, "a/v=1 expires", ""},
		{"a string", item(`"ttl":{"S":"4000000000"}`), o, "a/v=1 expires", "DynamoDB expires an item only"},
		{"another letter case", item(`"TTL":{"N":"4000000000"}`), o, "a/v=1 expires", "DynamoDB expires an item only"},
		{"long ago", item(`"ttl":{"N":"1500000000"}`), o, "a/v=1 expires", "DynamoDB expires an item only"},
		{"a date", document(`{"$date":"2090-01-01T00:00:00Z"}`), o, "a/v=1 expires", ""},
		{"no date", document(`"2090-01-01T00:00:00Z"`), o, "a/v=1 expires", "MongoDB expires a document only"},
	})
}

func recordsAs(t *testing.T, f Format, file string, o Options) string {
	r, err := NewReader(f, strings.NewReader(file), o)
	require.NoError(t, err)
	records, _ := outcomeOf(r)
	return records
}

func TestFilesWithoutAHeader(t *testing.T) {
	key := func(name string) Options { return Options{HashKey: name, Spread: true} }
	named := with(byID, func(o *Options) { o.ColumnNames = []string{"id", "name"} })
	const data = "line 1 looks like data"
	runFileCases(t, []fileCase{
		{"numbers", "1,Ada\n2,Bob\n", key("1"), "2/Ada=Bob", data},
		{"names with numbers", "u1,Ada\nu20,Bob\n", key("u1"), "u20/Ada=Bob", data},
		{"addresses", "Ada,a@x.org\nBob,bob@y.com\n", key("a@x.org"), "bob@y.com/Ada=Bob", data},
		{"years are names", "id,2019,2020\na,1,2\n", byID, "a/2019=1 | a/2020=2", ""},
		{"as pandas numbers them", "0,1\n5,6\n", key("0"), "5/1=6", ""},
		{"a header on request", "1,Ada\n2,Bob\n", with(key("1"), func(o *Options) { o.Header = true }), "2/Ada=Bob", ""},
		{"the advice", "1,Ada\n", byID, `refused: there is no column "id" among "1", "Ada"; --hash_key_column selects the column; for a file without a header…`, ""},
		{"given names", "\n1;\"A\nda\"\n2;Bob\n3\n", named, "1/name=A\nda | 2/name=Bob | " +
			"line 5: it has 1 cell, and --column_names has 2 names; --allow_short_rows reads missing last cells as empty", ""},
		{"an empty last cell", "1,\n2,Bob\n", named, "1/name= | 2/name=Bob", ""},
		{"too few names", "1,Ada,London\n", named, "refused: line 1 has 3 cells, but --column_names has 2 names…", ""},
		{"a header after all", "ID,Name\n1,Ada\n", named, "1/name=Ada", ""},
		{"a key alone", "u1,,\n", with(byID, func(o *Options) { o.ColumnNames = []string{"id", "x", "y"} }), "u1/x= | u1/y=", ""},
		{"a key with NULLs", "Ada,,\n", Options{HashKey: "id", Document: true, ColumnNames: []string{"id", "x", "y"}, Null: new("")}, `Ada/={"id":"Ada","x":null,"y":null}`, ""},
		{"a replaced header", "a,b\n1,Ada\n", with(named, func(o *Options) { o.Header = true }), "1/name=Ada", ""},
		{"an empty file", "", named, "refused: the file is empty; use --format csv to allow an empty file", ""},
		{"only blank lines", "\n \n", Options{HeaderLine: 1}, "refused: the file is empty…", ""},
		{"not for JSON", `{"id":1}`, named, "refused: --column_names and --null are for CSV…", ""},
	})
}

func TestNullsAndEmptyCells(t *testing.T) {
	const file = "id,name,nick\n1,Ada,\n2,Bob,\"\"\n"
	nulls := func(o *Options) { o.Null = new("") }
	skip := func(o *Options) { o.SkipEmpty = true }
	document, value := Options{HashKey: "id", Document: true}, Options{HashKey: "id", Value: "nick"}
	runFileCases(t, []fileCase{
		{"both are stored", file, byID, "1/name=Ada | 1/nick= | 2/name=Bob | 2/nick=", ""},
		{"NULL is left out", file, with(byID, nulls), "1/name=Ada | 2/name=Bob | 2/nick=", ""},
		{"both are left out", file, with(byID, skip), "1/name=Ada | 2/name=Bob", ""},
		{"bins", file, with(Options{Model: setting.ModelBins, HashKey: "id"}, nulls), `/"1"={"name":"Ada"} | /"2"={"name":"Bob","nick":""}`, ""},
		{"documents", file, with(document, nulls), `1/={"id":"1","name":"Ada","nick":null} | 2/={"id":"2","name":"Bob","nick":""}`, ""},
		{"documents without them", `{"a":"","id":1,"b":null,"c":0}`, with(document, skip), `1/={"id":1,"c":0}`, ""},
		{"the only value", file, with(value, nulls), "2/=", "line 2: skipped, because all its values are NULL or empty"},
		{"a row of nothing", "id,a,b\n1,,\n2,,7\n", with(byID, skip), "2/b=7", "line 2: skipped"},
		{"a word", "id,a,b\n1,NULL,\"NULL\"\n", with(byID, func(o *Options) { o.Null = new("NULL") }), "1/b=NULL", ""},
		{"no expiry", "id,a,e\n1,x,\\N\n", with(byID, func(o *Options) { o.Null, o.ExpiresColumn = new(`\N`), "e" }), "1/a=x", ""},
	})
}

func TestPaths(t *testing.T) {
	at := func(key, value string) Options { return Options{HashKey: key, Value: value} }
	runFileCases(t, []fileCase{
		{"a document", `{"user":{"id":"u1"},"name":"Ada"}`, Options{HashKey: "user.id", Document: true}, `u1/={"user":{"id":"u1"},"name":"Ada"}`, ""},
		{"an index", `{"a":[{"k":1},{"k":2}],"b":{"v":"x"}}`, at("a.1.k", "b.v"), "2/=x", `the column "a" is not imported`},
		{"a name with a dot wins", `{"a":{"b":1},"a.b":2}`, Options{HashKey: "a.b", Spread: true}, `2/a={"b":1}`, ""},
		{"dots inside", `{"a.b":{"c.d":"k"},"v":1}`, at("A.b.c.d", "v"), "k/=1", ""},
		{"the exact case wins", `{"a":{"ID":1,"id":2}}`, at("a.id", "a.ID"), "2/=1", `"a" is not imported`},
		{"an expiry", `{"id":1,"m":{"end":"2035-01-01T00:00:00Z"}}`, Options{HashKey: "id", Document: true, ExpiresColumn: "m.end"}, `1/={"id":1,"m":{"end":"2035-01-01T00:00:00Z"}} expires`, ""},
		{"a missing step", `{"a":{"b":1}}`, Options{HashKey: "a.b.c", Document: true}, "line 1: it has no a.b.c…", ""},
		{"an object as key", `{"user":{"id":1},"v":1}`, at("user", "v"), "line 1: user: a key must be a string or a number; a path such as user.id names a value inside it", ""},
	})
}

func TestExportsOfDynamoDB(t *testing.T) {
	item := func(attributes string) string { return `{"Item":{"id":{"S":"k"},` + attributes + "}}\n" }
	const all = `"n":{"N":"12.50"},"odd":{"N":"-.5"},"t":{"BOOL":true},"z":{"NULL":true},"b":{"B":"AP8="},` +
		`"m":{"M":{"S":{"L":[{"N":"1"},{"S":"x"}]}}},"ns":{"NS":["1","007"]},"ss":{"SS":[]}`
	document := Options{HashKey: "id", Document: true}
	runFileCases(t, []fileCase{
		{"a document", item(all), document, `k/={"id":"k","n":12.50,"odd":-0.5,"t":true,"z":null,"b":"AP8=","m":{"S":[1,"x"]},"ns":[1,7],"ss":[]}`, ""},
		{"bytes", item(`"b":{"B":"AP8="}`), byID, "k/b=\x00\xff", ""},
		{"bins", item(`"n":{"N":"3"},"b":{"B":"AP8="}`), Options{Model: setting.ModelBins, HashKey: "id"}, `/"k"={"b":{"b64":"AP8="},"n":3}`, ""},
		{"keys and TTL", item(`"sk":{"B":"AQ=="},"v":{"S":"x"},"ttl":{"N":"2056701600"}`), Options{HashKey: "id", SortKey: "sk", Value: "v", ExpiresColumn: "ttl"}, "k/\x01=x expires", ""},
		{"an unused TTL", item(`"ttl":{"N":"2056701600"}`), byID, "k/ttl=2056701600", "to --expires_column"},
		{"a key called item", `{"Item":{"item":{"S":"k"},"v":{"N":"1"}}}`, Options{HashKey: "item", Spread: true}, "k/v=1", ""},
		{"the items of a scan", `[{"id":{"N":"1"},"v":{"S":"x"}}]`, byID, "1/v=x", ""},
		{"a bad attribute", item(`"v":{"S":"x"}`) + item(`"v":{"N":"abc"}`) + item(`"v":{"M":{"a":1}}`), byID,
			`k/v=x | line 2: v: "abc" is not a number | line 3: v: ` + errNoAttribute.Error(), ""},
		{"an incremental export", `{"Metadata":{},"Keys":{"id":{"S":"a"}},"NewImage":{"id":{"S":"a"},"v":{"N":"1"}}}` + "\n" + `{"Metadata":{},"Keys":{"id":{"S":"b"}}}`, byID,
			`a/v=1 | line 2: the item {"id":{"S":"b"}} was deleted, and import deletes nothing; delete it yourself`, "would not remove"},
		{"the wrong key", item(`"v":{"S":"x"}`), bySKU, `line 1: it has no sku; its fields are "id", "v"…`, ""},
		{"other JSON stays", `{"id":1,"Item":{"a":{"S":"x"}},"size":{"S":"small"}}`, byID, `1/Item={"a":{"S":"x"}} | 1/size={"S":"small"}`, ""},
		{"a path keeps the wrappers", item(`"v":{"N":"1"}`), Options{HashKey: "Item.id.S", Value: "Item.v"}, `k/={"N":"1"}`, `"Item" is not imported`},
		{"Ion", "$ion_1_0 {Item:{id:1}}", byID, "refused: " + errIon.Error(), ""},
	})
}

func TestExportsOfMongoDB(t *testing.T) {
	byOID, document := Options{HashKey: "_id", Spread: true}, Options{HashKey: "_id", Document: true}
	row := func(members string) string { return `{"_id":{"$oid":"64b7"},` + members + "}\n" }
	runFileCases(t, []fileCase{
		{"a compound id", `{"_id":{"shop": 1,"day":"x"},"n":4}`, byOID, `{"shop":1,"day":"x"}/n=4`, ""},
		{"types in a compound id", `{"_id":{"a":{"$numberInt":"1"}}}`, document, `{"a":1}/={"_id":{"a":1}}`, ""},
		{"numbers", row(`"a":{"$numberLong":"3"},"b":{"$numberDecimal":"1.10"},"c":{"$numberDouble":"NaN"}`), byOID,
			"64b7/a=3 | 64b7/b=1.10", "is null"},
		{"dates", row(`"a":{"$date":{"$numberLong":"-1000"}},"b":{ "$date" : 1500 }`), byOID, "64b7/a=1969-12-31T23:59:59Z | 64b7/b=1970-01-01T00:00:01.5Z", ""},
		{"an expiry", row(`"v":1,"e":{"$date":"2035-03-05T10:00:00.123Z"}`), with(byOID, func(o *Options) { o.ExpiresColumn = "e" }), "64b7/v=1 expires", ""},
		{"bytes", row(`"a":{"$binary":{"base64":"AP8=","subType":"00"}},"b":{"$binary":"AQ==","$type":"00"}`), byOID, "64b7/a=\x00\xff | 64b7/b=\x01", ""},
		{"a UUID", `{"_id":{"$binary":{"base64":"AAECAwQFBgcICQoLDA0ODw==","subType":"04"}},"v":1}`, byOID, "00010203-0405-0607-0809-0a0b0c0d0e0f/v=1", ""},
		{"nested", row(`"a":[{"r":{"$ref":"c","$id":{"$oid":"1"}}}, {"$numberInt":"2"}],"t":{"$timestamp":{"t":1,"i":2}}`), document,
			`64b7/={"_id":"64b7","a":[{"r":{"$ref":"c","$id":"1"}},2],"t":{"$timestamp":{"t":1,"i":2}}}`, ""},
		{"a path", `{"_id":{"u":{"$oid":"7"}},"v":1}`, Options{HashKey: "_id.u", Value: "v"}, "7/=1", ""},
		{"a plain key", `{"_id":"k","n":{"$numberLong":"3"}}`, document, `k/={"_id":"k","n":3}`, ""},
		{"on request all stays", `{"_id":"k","n":{"$numberLong":"3"}}`, with(byOID, func(o *Options) { o.Plain = true }), `k/n={"$numberLong":"3"}`, ""},
		{"other dollars", `{"_id":"k","s":{"$schema":"x"},"d":{"$date":[]},"p":"$5"}`, byOID, `k/s={"$schema":"x"} | k/d={"$date":[]} | k/p=$5`, ""},
	})
	require.Equal(t, `k/={"_id":"k","n":3}`, recordsAs(t, MongoDB, `{"_id":"k","n":{"$numberLong":"3"}}`, document))
}

func TestRDBFiles(t *testing.T) {
	const (
		start, end = "REDIS0009\xfe\x00", "\xff\x00\x00\x00\x00\x00\x00\x00\x00" // a checksum of 0 is none
		in2039     = "\xfc\x01\x00\x00\x00\x00\x02\x00\x00"                      // 2^41 + 1 ms
		text, hash = "\x00\x01s\x01x", "\x04\x01h\x02\x01a\x011\x01b\x012"
		list       = "\x01\x01l\x01\x01x"
		database1  = "\xfe\x01\x00\x01t\x01y\x00\x01u\x01z"
	)
	runFileCases(t, []fileCase{
		{"strings and hashes", start + text + in2039 + hash + end, Options{}, "s/=x | h/a=1 expires | h/b=2 expires", ""},
		{"another type", start + list + text + end, Options{}, `line 1: the key "l": it has the type list, and Arion has only strings and hashes | s/=x`, `skipped 1 key of other types: list: 1 ("l")`},
		{"another database", start + text + database1 + end, Options{}, `s/=x | line 2: the key "t": it and all other keys of database 1 are left…`, `database 1: 2 ("t", "u")`},
		{"a chosen database", start + text + database1 + end, Options{Database: new(1)}, "t/=y | u/=z", "database 0: 1"},
		{"an empty field", start + "\x04\x01h\x03\x01a\x011\x00\x012\x01b\x013" + text + end, Options{}, `line 1: the key "h": ` + errEmptyField.Error() + " | s/=x", ""},
		{"commands follow", start + text + end + "*1\r\n", Options{}, "s/=x | line 2: commands follow the snapshot…", ""},
		{"cut off", start + text + hash[:5], Options{}, "s/=x | key 2: …", ""},
		{"columns", start + end, byID, "refused: an RDB file can only be imported into a table with the records model…", ""},
	})
	r, err := NewReader("", strings.NewReader(start+in2039+hash+end), Options{})
	require.NoError(t, err)
	record, err := r.Next()
	require.NoError(t, err)
	require.Equal(t, HashExpiry{Key: time.UnixMilli(1<<41 + 1)}, *record.Hash)
	require.Equal(t, int64(1<<41/1000+1), record.Expires.Unix(), "it must not expire early")
}

func TestLateFaultOfALargeHashCostsOnlyItsField(t *testing.T) {
	large := "\x01a" + string(binary.BigEndian.AppendUint32([]byte{0x80}, maxAhead)) + strings.Repeat("x", maxAhead)
	r, err := NewReader("", strings.NewReader("REDIS0009\x04\x01h\x04"+large+"\x01b\x012\x00\x013\x01c\x014"), Options{})
	require.NoError(t, err)
	for _, field := range []string{"a", "b", "", "c"} {
		record, err := r.Next()
		require.Equal(t, field, string(record.SortKey))
		if field == "" {
			require.ErrorContains(t, err, "its other fields are imported")
		}
	}
}

// No input may crash a reader or keep it from ending, and converted documents are valid JSON.
func FuzzForeignFiles(f *testing.F) {
	for mode := range uint8(8) {
		f.Add(`{"Item":{"id":{"S":"k"},"m":{"M":{"a":{"NS":["1"]}}}}}`, mode)
		f.Add(`{"id":{"$oid":"1"},"a":{"b":[{"$date":{"$numberLong":"1"}},{"$binary":"AQ==","$type":"0"}]}}`, mode)
		f.Add("1\t\\N\n2\ta\\\n\\x4\\101\n", mode)
	}
	f.Fuzz(func(t *testing.T, file string, mode uint8) {
		o, format := Options{HashKey: "id", Document: true}, []Format{"", Postgres, DynamoDB, MongoDB}[mode%4]
		if format == Postgres && mode&4 != 0 {
			format, o.Delimiter = MySQL, ','
		}
		if mode&4 != 0 {
			o.ExpiresColumn = "a.b.0"
		}
		if format.hasBackslashes() {
			o.ColumnNames, o.ExpiresColumn = []string{"id", "a"}, ""
		}
		r, err := NewReader(format, strings.NewReader(file), o)
		for calls := 0; err == nil || errors.As(err, new(*Malformed)) && r != nil && calls > 0; calls++ {
			var record Record
			if record, err = r.Next(); err == nil {
				require.True(t, json.Valid(record.Value), "%s", record.Value)
			}
			require.LessOrEqual(t, calls, 1100*len(file)) // the file may be compressed
		}
	})
}
