//go:build linux

package records

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/test/bench/load"
	"github.com/arionkv/arion/test/bench/report"
	"github.com/arionkv/arion/test/bench/rig"
)

const bulkShards = 8

// bulkRow is a task with its commands for the shell and for psql.
type bulkRow struct {
	name, shell, psql string
	// A task that writes is checked by counting the records that match a filter: filter in the shell, and the FROM
	// clause source in psql. Any other task is checked by counting the lines that it prints.
	filter, source string
	oneIn          int  // the count must be the number of documents divided by oneIn
	lines          int  // the count, if oneIn is 0
	header         bool // the first line is not a record
	empty          bool // the task starts with an empty table, and loads it for the following tasks
}

func (r bulkRow) String() string { return r.name }

const (
	bulkSchema = "create table bench (value jsonb not null); create unique index on bench ((value->>'id'));" +
		"create table typed (id text primary key, customer text, city text, status text, total numeric, paid boolean," +
		" note text); create table readings (device text, at timestamptz, value jsonb not null, primary key (device, at))"
	// newestSQL seeks once for each device in the primary key. DISTINCT ON would read every row.
	newestSQL = "with recursive r as ((select * from readings order by device desc, at desc limit 1) union all" +
		" select n.* from r, lateral (select * from readings where device < r.device" +
		" order by device desc, at desc limit 1) n) select * from r"
	// verbatim makes COPY pass lines of JSON through, because they contain neither of these characters.
	verbatim = `(format csv, quote e'\x01', delimiter e'\x02')`
)

// bulkRows is in the order in which the rows run. $DIR stands for the directory of the input files.
var bulkRows = []bulkRow{
	{
		name: "import-jsonl", shell: "import $DIR/in.jsonl --document --hash_key_column id",
		psql:   `\copy bench from '$DIR/in.jsonl' ` + verbatim,
		filter: "total >= 0", source: "bench", oneIn: 1, empty: true,
	},
	{name: "export-jsonl", shell: "export - --format jsonl", psql: `\copy bench to stdout ` + verbatim, oneIn: 1},
	{
		name: "export-csv", shell: "export - --format csv",
		psql: `\copy (select value->>'id', value from bench) to stdout csv header`, oneIn: 1, header: true,
	},
	{
		name: "export-fields", shell: "export - --format csv --fields customer,city,total",
		psql:  `\copy (select value->>'customer', value->>'city', value->'total' from bench) to stdout csv header`,
		oneIn: 1, header: true,
	},
	{name: "select", shell: "select * from bench -o csv", psql: "select * from bench", oneIn: 1, header: true},
	{
		name: "select-sorted", shell: "select * from bench order by total -o csv",
		psql: "select * from bench order by (value->'total')::numeric", oneIn: 1, header: true,
	},
	{
		name: "update", shell: `update bench set status = "sent" where status = "open"`,
		psql:   `update bench set value = jsonb_set(value, '{status}', '"sent"') where value->>'status' = 'open'`,
		filter: `status = "sent"`, source: "bench where value->>'status' = 'sent'", oneIn: 4,
	},
	{
		name: "delete", shell: "delete from bench where paid = true",
		psql:   "delete from bench where (value->'paid')::boolean",
		filter: "total >= 0", source: "bench", oneIn: 2,
	},
	{
		name: "import-csv", shell: "import $DIR/in.csv --document --hash_key_column id --types auto",
		psql:   `\copy typed from '$DIR/in.csv' csv header`,
		filter: "total >= 0", source: "typed", oneIn: 1, empty: true,
	},
	{
		name: "import-readings", shell: "import $DIR/readings.csv",
		psql:   `\copy readings from '$DIR/readings.csv' csv header`,
		filter: "exists(temp)", source: "readings", oneIn: 1, empty: true,
	},
	{
		name: "hourly-field", shell: `query --scan --group_by 'time(at, "hour")' --aggregate 'avg(temp)' -o csv`,
		psql: "select date_trunc('hour', (value->>'at')::timestamptz), avg((value->'temp')::numeric) from readings" +
			" group by 1 order by 1",
		lines: readingHours, header: true,
	},
	{
		name: "hourly-key", shell: `query --scan --group_by 'time($sort_key, "hour")' --aggregate 'avg(temp)' -o csv`,
		psql:  "select date_trunc('hour', at), avg((value->'temp')::numeric) from readings group by 1 order by 1",
		lines: readingHours, header: true,
	},
	{
		name: "newest", shell: "query --scan --first_per_hash_key --reverse -o csv", psql: newestSQL,
		lines: readingDevices, header: true,
	},
	{
		name: "rename", shell: "update --where 'exists(temp)' --rename 'temp to celsius'",
		psql: "update readings set value = (value - 'temp') || jsonb_build_object('celsius', value->'temp')" +
			" where value ? 'temp'",
		filter: "exists(celsius)", source: "readings where value ? 'celsius'", oneIn: 1,
	},
}

// bulkStore is a column of the case Bulk.
type bulkStore struct {
	*server
	program string // a build of Arion, or psql
}

// bulkContest is a case that runs whole commands.
type bulkContest struct {
	*contest
	documents int
	rows      []bulkRow
}

// Bulk declares the comparison of the shell's bulk commands with psql's. The program under test runs twice, which
// shows the noise.
func Bulk(l *rig.Lab) func(context.Context) error {
	b := &bulkContest{contest: &contest{Lab: l}}
	l.IntVar(&b.documents, "documents", 200_000, "documents of about 250 bytes; a multiple of 1000")
	l.IntVar(&b.rounds, "rounds", 3, "runs for each cell, of which the median counts")
	l.IntVar(&b.memoryMB, "memory", 1024, "node.memory in MB; PostgreSQL's cache gets two fifths of it")
	rig.List(l, &b.rows, "rows", "*", fmt.Sprint("patterns among ", bulkRows), rig.Among(bulkRows...))
	postgres, builds := postgresFlag(l), buildsFlag(l)
	return func(ctx context.Context) error {
		if b.documents%readingDevices != 0 {
			return fmt.Errorf("-documents must be a multiple of %d (got %d)", readingDevices, b.documents)
		}
		stores := []bulkStore{{b.newPostgres(*postgres, "bulk", bulkSchema), filepath.Join(*postgres, "psql")}}
		for _, build := range builds() {
			s := b.newServer(build.title, "bulk", b.arion(build.program, 1, bulkShards))
			s.underTest = true
			stores = append(stores, bulkStore{s, build.program})
		}
		for _, s := range stores {
			if err := b.start(ctx, s.server); err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
			defer s.close()
		}
		if err := cmp.Or(writeDocuments(b.Dir, b.documents), writeReadings(b.Dir, b.documents)); err != nil {
			return err
		}
		return b.run(ctx, stores)
	}
}

// run measures the rows, and compares all stores with the first.
func (b *bulkContest) run(ctx context.Context, stores []bulkStore) error {
	runs := map[[2]string]series{}
	for round := range b.rounds {
		for i, r := range bulkRows {
			if !b.needs(i) {
				continue
			}
			for _, s := range load.Turns(round, stores) {
				took, err := b.runRow(ctx, r, s)
				if err != nil {
					return fmt.Errorf("%s, %s: %w", r, s.name, err)
				}
				log.Printf("%s, %s: %s", r, s.name, took.Round(time.Millisecond))
				at := [2]string{r.name, s.name}
				runs[at] = append(runs[at], sample{callRate: 1 / took.Seconds()})
			}
		}
	}
	t := report.NewTable("time, and speed relative to psql")
	for _, r := range b.rows {
		psql := runs[[2]string{r.name, stores[0].name}]
		for _, s := range stores {
			own := runs[[2]string{r.name, s.name}]
			ratio := own.over(psql, callRate).median(callRate)
			t.Set(r.name, s.name, fmt.Sprintf("%.2f s, ×%.2f", 1/own.median(callRate), ratio))
		}
	}
	fmt.Printf("%s\n%d documents\n\n%s", report.Machine(), b.documents, t)
	return nil
}

// needs reports whether row i is chosen, or loads the table for a row that is.
func (b *bulkContest) needs(i int) bool {
	needed := slices.Contains(b.rows, bulkRows[i])
	for j := i + 1; bulkRows[i].empty && j < len(bulkRows) && !bulkRows[j].empty; j++ {
		needed = needed || slices.Contains(b.rows, bulkRows[j])
	}
	return needed
}

// runRow times a task on one store, and checks its result.
func (b *bulkContest) runRow(ctx context.Context, r bulkRow, s bulkStore) (time.Duration, error) {
	if r.empty {
		if err := s.empty(ctx); err != nil {
			return 0, err
		}
	}
	var printed lineCounter
	began := time.Now()
	dir := strings.NewReplacer("$DIR", b.Dir)
	_, err := rig.RunTo(ctx, &printed, s.program, s.args(dir.Replace(r.shell), dir.Replace(r.psql))...)
	took := time.Since(began)
	if err == nil && r.empty && !s.underTest {
		err = runSQL(ctx, s.server, "vacuum analyse") // the planner needs statistics
	}
	if err != nil {
		return 0, err
	}
	got, want := int(printed), r.lines
	if r.oneIn > 0 {
		want = b.documents / r.oneIn
	}
	if r.header {
		want++
	}
	if r.filter != "" {
		got, err = s.count(ctx, r)
	}
	if err == nil && got != want {
		err = fmt.Errorf("the result has %d lines or records instead of %d", got, want)
	}
	return took, cmp.Or(err, s.rest(ctx, shortRest))
}

// args returns the arguments with which the store's program runs its version of a command.
func (s bulkStore) args(shell, psql string) []any {
	if s.underTest {
		return []any{"shell", "--meta", s.Meta, "--table", tableName, "--timeout", "1h", "--yes", "-q", "-e", shell}
	}
	return []any{s.postgresURL(), "--no-psqlrc", "--quiet", "--csv", "-c", psql}
}

func (s bulkStore) empty(ctx context.Context) error {
	if !s.underTest {
		return runSQL(ctx, s.server, "truncate bench, typed, readings")
	}
	// A new table has no deletion markers from the previous round.
	if _, _, err := rig.Output(ctx, s.program, s.args("table drop "+tableName+" -r 1", "")...); err != nil {
		return err
	}
	return s.CreateTable(ctx, rig.Table{Name: tableName, Shards: bulkShards})
}

func (s bulkStore) count(ctx context.Context, r bulkRow) (int, error) {
	args := s.args("select count(*) from bench where "+r.filter+" -o csv", "select count(*) from "+r.source)
	out, _, err := rig.Output(ctx, s.program, args...)
	if err != nil {
		return 0, err
	}
	_, number, _ := bytes.Cut(bytes.TrimSpace(out), []byte("\n"))
	return strconv.Atoi(string(number))
}

// lineCounter is an io.Writer that only counts lines.
type lineCounter int

func (c *lineCounter) Write(p []byte) (int, error) {
	*c += lineCounter(bytes.Count(p, []byte("\n")))
	return len(p), nil
}
