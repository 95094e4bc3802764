package released

import (
	"fmt"
	"strings"
)

// This file generates statements of the shell, and sequences of calls of the Python client.

// documentField has the JSON of its values. similar are paths that a filter may name beside it, by design or by
// mistake.
type documentField struct {
	name    string
	values  []string
	similar []string
}

var documentFields = []documentField{
	{"status", []string{`"open"`, `"paid"`, "null"}, []string{"Status", "stauts", "state"}},
	{"shipper", []string{`"post"`, `"van"`}, []string{"shipped", "shipping"}},
	{"total", []string{"5", "19.90", "-3", "1e3"}, []string{"totals", "value.total"}},
	{"size_width", []string{"2", "30"}, []string{"size.width", "sizeWidth"}},
	{"zip", []string{`"01067"`, `"10115"`}, []string{"zip2"}},
	{"active", []string{"true", "false"}, []string{"activ", "archived"}},
	{"login", []string{`"CORP\\kiosk"`, `"=1+1"`, `"a, \"b\""`, `"山田\u3000太郎"`, `"a\nb"`}, []string{"logins"}},
	{"at", []string{`"2024-03-02T00:00:00Z"`, `"2023-12-31T10:30:00Z"`}, []string{"day"}},
	{"tags", []string{`["open"]`, `["a","b"]`, "[]"}, []string{"tags[*]", "tags[0]"}},
	{"lines", []string{`[{"n":5}]`, `[{"n":null},{"n":2}]`, `[{"sku":"a"}]`}, []string{"lines[*].n", "lines.n"}},
}

// statementCase stores some sparse documents, reads them twice, and changes them.
func statementCase(r dice, _ string) generatedCase {
	var fields []documentField
	for _, i := range r.Perm(len(documentFields))[:3] {
		fields = append(fields, documentFields[i])
	}
	store := "batch_set"
	for i := range 4 {
		var members []string
		for _, f := range fields {
			if r.percent(75) {
				members = append(members, fmt.Sprintf("%q:%s", f.name, pick(r, f.values...)))
			}
		}
		store += fmt.Sprintf(" k%d s%d '{%s}'", i/2, i, strings.Join(members, ","))
	}
	return generatedCase{commands: []string{
		emptyTable, store, readStatement(r, fields), readStatement(r, fields), changeStatement(r, fields), listRecords,
	}}
}

// drawTest returns a test of a field, and the path that it names.
func drawTest(r dice, fields []documentField) (test, path string) {
	f := pick(r, fields...)
	path, operand := f.name, pick(r, f.values...)
	if r.percent(35) {
		path = pick(r, f.similar...)
	}
	if r.percent(30) || operand[0] == '[' {
		operand = pick(r, "true", "5", `"5"`, `"open"`, `"2024-03-02"`)
	}
	test = pick(r, "P = V", "P != V", "P != V", "P <> V", "P < V", "P >= V", "P not in (V)", "P is null", "P is not null",
		"not exists(P)", `P like "p%"`)
	return strings.NewReplacer("P", path, "V", operand).Replace(test), path
}

func drawFilter(r dice, fields []documentField) (filter, firstPath string) {
	filter, firstPath = drawTest(r, fields)
	if r.percent(20) {
		second, _ := drawTest(r, fields)
		filter += pick(r, " and ", " or ", " and not ") + second
	}
	return filter, firstPath
}

func readStatement(r dice, fields []documentField) string {
	filter, _ := drawFilter(r, fields)
	statement := pick(r, "select A, B", "select A, B where F", "select * where F", "select count(*) where F",
		"select distinct A", "select A, count(*), sum(B) group by A", "select A as x order by B desc limit 2",
		"query --scan --fields A,B --where 'F'", "scan k0 --columns sort_key,value.A", "multi_get k1", "get k0 s1")
	statement = strings.NewReplacer("A", fields[0].name, "B", fields[1].name, "F", filter).Replace(statement)
	return statement + " -o " + pick(r, "json", "jsonl", "csv", "csv", "yaml", "raw") + pick(r, "", "", " --raw", " --hex")
}

func changeStatement(r dice, fields []documentField) string {
	filter, path := drawFilter(r, fields)
	parent, _, _ := strings.Cut(path, ".")
	update := "update --set '" + pick(r, "remind = true", "total += 1", parent+` = {"width":1}`) + "'"
	return pick(r, "delete --yes", "delete --yes --limit 1", "delete --dry-run", update, update, update) +
		" --where '" + filter + "'"
}

// noResult hides the version that set returns, which may differ between runs.
const noResult = " and None"

// pythonCase fills and executes one batch twice, among other calls. See calls.py for the names.
func pythonCase(r dice, _ string) generatedCase {
	calls := []string{`table.set(key, "doc", {"n": 1, "note": "x"})` + noResult}
	for range 2 {
		for range r.IntN(4) {
			calls = append(calls, "batch."+pythonWrite(r))
		}
		calls = append(calls, pick(r, "batch.execute()", "denied(batch.execute)"))
		for range r.IntN(3) {
			calls = append(calls, pick(r, pythonCall(r), pythonCall(r), "denied(lambda: "+pythonCall(r)+")"))
		}
	}
	return generatedCase{commands: append(calls, "batch.execute()", "[(r.sort_key, r.value) for r in table.range(key)]")}
}

func pythonWrite(r dice) string {
	write := pick(r, "set(K, 7)", `set(K, {"n": 2})`, "set(K, 3, if_version=0)", "incr(K, 50)", "delete(K)",
		`update(K, "n += 1")`)
	return strings.Replace(write, "K", "key, "+pick(r, `"a"`, `"b"`, `"doc"`), 1)
}

func pythonCall(r dice) string {
	query := `table.query("n > 0", hash_key=key` + pick(r, "", ", limit=1", `, fields="note"`) + ")"
	return pick(r, "table."+pythonWrite(r)+noResult, "table."+pythonWrite(r)+noResult,
		"table.batch()."+pythonWrite(r)+".execute()", "table.transact(lambda tx: tx."+pythonWrite(r)+")",
		query+pick(r, ".count()", ".delete().changed", `.update("n = 9").changed`),
		pick(r, `table.multi_get(key, ["a", "doc"])`, `table.delete_range(key, sort_key_prefix="a")`))
}
