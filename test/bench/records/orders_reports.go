//go:build linux

package records

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/bench/rig"
)

// This file has the rows that compute terms and select groups. Each runs through the Go client, the shell and Python.
// PostgreSQL runs them through psql beside the shell, and otherwise through its Go driver.

// An ordersReport is a query with a single result row.
type ordersReport struct {
	Aggregate string `json:"aggregate"`
	GroupBy   string `json:"group_by"`
	Having    string `json:"having"`
	sql       string // returns the row as one text
	want      string // the key, if any, and the value, separated by a comma
}

const placedSQL = "(value->'placed_at')::bigint"

func (o orders) productReport() ordersReport {
	sum := 0
	for n := range int(o) {
		sum += n % totals * n
	}
	return ordersReport{
		Aggregate: "sum(total * placed_at)", want: fmt.Sprint(sum),
		sql: "select sum(" + totalSQL + " * " + placedSQL + ")::text from bench",
	}
}

// statusReport finds the only frequent status among a thousand.
func (o orders) statusReport() ordersReport {
	open := (int(o) + openEvery - 1) / openEvery
	having := fmt.Sprint("count(*) >= ", open)
	return ordersReport{
		Aggregate: "count(*)", GroupBy: "status", Having: having, want: fmt.Sprint("open,", open),
		sql: "select (value->>'status') || ',' || count(*) from bench group by value->>'status' having " + having,
	}
}

// timesReport has a group for each order, and finds the one with the largest product.
func (o orders) timesReport() ordersReport {
	last := int(o)/totals*totals - 1
	if n := int(o) - 1; n%totals*n > last%totals*last {
		last = n
	}
	largest, sum := last%totals*last, "sum("+totalSQL+" * "+placedSQL+")"
	return ordersReport{
		Aggregate: "sum(total * placed_at)", GroupBy: "placed_at",
		Having: fmt.Sprint("sum(total * placed_at) >= ", largest),
		sql: fmt.Sprintf("select %s || ',' || %s from bench group by %[1]s having %[2]s >= %d",
			placedSQL, sum, largest),
		want: fmt.Sprint(last, ",", largest),
	}
}

// A reporter runs a report, and returns its rows in the form of ordersReport.want.
type reporter func(ordersContest, context.Context, *ordersStore, ordersReport) (string, error)

func reportRows() (rows []ordersRow) {
	for _, r := range []ordersRow{
		{name: "product", title: "records of sum(a * b)", report: orders.productReport},
		{name: "having", title: "records of having over 1,000 groups", report: orders.statusReport},
		{name: "groups", title: "records of having over a group each", report: orders.timesReport},
	} {
		through := func(name string, run reporter) ordersRow {
			return ordersRow{
				name: "report-" + r.name + "-" + name, title: r.title + ", " + name, report: r.report, through: run,
			}
		}
		rows = append(rows, through("go", ordersContest.reportInGo), through("shell", ordersContest.reportInShell),
			through("python", ordersContest.reportInPython))
	}
	return rows
}

func (o ordersContest) runReport(ctx context.Context, s *ordersStore, r ordersReport, run reporter) error {
	got, err := run(o, ctx, s, r)
	if got = strings.ReplaceAll(strings.TrimSpace(got), `"`, ""); err == nil && got != r.want {
		err = fmt.Errorf("the report returned %.200q instead of %q", got, r.want)
	}
	return err
}

func (ordersContest) reportInGo(ctx context.Context, s *ordersStore, r ordersReport) (string, error) {
	var out strings.Builder
	if c, ok := s.clients[0].(postgresOrders); ok {
		_, err := c.query(ctx, r.sql, func(row [][]byte) { fmt.Fprintf(&out, "%s\n", row[0]) })
		return out.String(), err
	}
	q := client.Query{Scan: true, Aggregates: []string{r.Aggregate}, GroupBy: strings.Fields(r.GroupBy)}
	q.Having = r.Having
	result, err := s.server.table.Aggregate(ctx, q)
	for _, row := range result.Rows {
		line, _ := json.Marshal(slices.Concat(row.Keys, row.Values)) // they are JSON already
		fmt.Fprintf(&out, "%s\n", bytes.Trim(line, "[]"))
	}
	return out.String(), err
}

func (o ordersContest) reportInShell(ctx context.Context, s *ordersStore, r ordersReport) (string, error) {
	if _, ok := s.clients[0].(postgresOrders); ok {
		out, _, err := rig.Output(ctx, filepath.Join(o.postgresBin, "psql"), s.server.postgresURL(), "-XAt", "-c", r.sql)
		return string(out), err
	}
	statement := r.Aggregate + " from " + tableName
	if r.GroupBy != "" {
		statement = fmt.Sprintf("%s, %s group by %[1]s having %[3]s", r.GroupBy, statement, r.Having)
	}
	out, _, err := s.server.Shell(ctx, "select", statement, "-o", "csv")
	_, rows, _ := strings.Cut(string(out), "\n")
	return rows, err
}

// pythonReports prints one line for each report that it reads.
const pythonReports = `
import json, sys, arion
table = arion.connect(sys.argv[1]).table(sys.argv[2])
for r in map(json.loads, sys.stdin):
    groups = table.scan().aggregate(r["aggregate"], group_by=r["group_by"].split(), having=r["having"] or None)
    print(*(",".join(map(str, group.keys + group.values)) for group in groups), flush=True)
`

func (o ordersContest) reportInPython(ctx context.Context, s *ordersStore, r ordersReport) (string, error) {
	if _, ok := s.clients[0].(postgresOrders); ok {
		return o.reportInGo(ctx, s, r)
	}
	if s.python == nil { // it stays, so that the interpreter's start is not measured
		python, end, err := rig.Converse([]string{"PYTHONPATH=clients/python"},
			o.python, "-c", pythonReports, s.server.Addrs[0], tableName)
		if err != nil {
			return "", err
		}
		s.server.onClose(end)
		s.python = python
	}
	if err := cmp.Or(json.NewEncoder(s.python).Encode(r), s.python.Flush()); err != nil {
		return "", err
	}
	return s.python.ReadString('\n')
}
