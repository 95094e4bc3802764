//go:build linux

package records

import (
	"context"
	"fmt"
	"math/big"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/bench/rig"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

// phrase is a part of a query in both languages.
type phrase struct{ arion, sql string }

// In the view, n is a number or NULL, while m may also be a text.
const agreementSchema = `create table docs (h text, d jsonb);
	create view v as select h, d, (d->>'id')::int id, d->>'s' s, (d->>'n')::numeric n,
		case when jsonb_typeof(d->'m') = 'number' then (d->>'m')::numeric end m from docs`

// agreementItems has a row for each item, and one for each document without items.
const agreementItems = `v left join lateral
	(select e, (e->>'p')::numeric p from jsonb_array_elements(d->'items') e) items on true`

var (
	// In a test, # stands for a number and ~ for a word.
	agreementTests = []phrase{
		{`s = '~'`, `s = '~'`},
		{`s != '~'`, `s is distinct from '~'`},
		{`s in ('~', 'b')`, `s in ('~', 'b')`},
		{`s >= '~'`, `s >= '~'`},
		{`s like '~%'`, `s like '~%'`},
		{`s ilike '%~'`, `s ilike '%~'`},
		{`nocase(s) = '~'`, `lower(s) = lower('~')`},
		{`n < #`, `n < #`},
		{`n between # and 7.25`, `n between # and 7.25`},
		{`m > #`, `m > #`},
		{`m is null`, `d->>'m' is null`},
		{`size(tags) = 2`, `jsonb_array_length(d->'tags') = 2`},
		{`tags[*] = '~'`, `d->'tags' ? '~'`},
		{`tags[*] in ('~', 'a')`, `d->'tags' ?| array['~', 'a']`},
		{`items[*].p between # and 5`, `d @? '$.items[*].p ? (@ >= # && @ <= 5)'`},
		{`items[*].p is null`, `exists (select from jsonb_array_elements(d->'items') i where i->>'p' is null)`},
		{`items[*].p is not null`, `exists (select from jsonb_array_elements(d->'items') i where i->>'p' is not null)`},
		{`tags[*] is not null`, `jsonb_array_length(d->'tags') > 0`},
		{`$hash_key in ('~', 'b')`, `h in ('~', 'b')`},
	}
	agreementOrders = []phrase{
		{"id desc", "id desc"},
		{"n,id", "n nulls first, id"},
		{"n desc,id desc", "n desc nulls last, id desc"},
		{"nocase(s) desc,n,id", "lower(s) desc nulls last, n nulls first, id"},
	}
	agreementGroups = []phrase{
		{"s", "s"}, {"n", "n"}, {"nocase(s)", "lower(s)"}, {"size(tags)", "jsonb_array_length(d->'tags')"},
	}
	agreementTotals = phrase{
		"sum(m),count(*),count(n),min(n),max(s),avg(n)",
		"sum(m), count(*), count(n), min(n), max(s), avg(round(n, 30)), count(d->>'m') - count(m)",
	}
	agreementItemTotals = phrase{
		"sum(items[*].p),count(*),count(items[*]),count(items[*].p),min(items[*].p),avg(items[*].p),max(n)",
		"sum(p), count(distinct id), count(e), count(p), min(p), avg(round(p, 30)), max(n), 0",
	}
)

// agreement has the same documents in PostgreSQL and in the fake cluster, which runs the servers' plans and loop.
type agreement struct {
	t        *testing.T
	random   *rand.Rand
	postgres *pgconn.PgConn
	cluster  *fakekv.Cluster
	table    *client.Table
}

func oneOf[T any](r *rand.Rand, list ...T) T { return list[r.IntN(len(list))] }

func (a *agreement) word() string { return oneOf(a.random, "a", "A", "ab", "aB", "b", "é", "ba") }

func (a *agreement) number() string {
	return fmt.Sprint(a.random.IntN(12)-3, oneOf(a.random, "", "", ".0", ".1", ".25", "e-2", "e20"))
}

// items returns up to four objects, whose members may be null or missing.
func (a *agreement) items() string {
	items := make([]string, a.random.IntN(5))
	for i := range items {
		sku := oneOf(a.random, `"sku":"`+a.word()+`"`, `"sku":"a"`, `"sku":null`, `"other":1`)
		items[i] = "{" + sku + oneOf(a.random, `,"p":`+a.number(), `,"p":`+a.number(), `,"p":null`, "") + "}"
	}
	return strings.Join(items, ",")
}

func (a *agreement) sql(format string, args ...any) [][][]byte {
	results, err := a.postgres.Exec(a.t.Context(), fmt.Sprintf(format, args...)).ReadAll()
	require.NoError(a.t, err)
	return results[0].Rows
}

func (a *agreement) load() {
	a.sql(agreementSchema)
	a.cluster.CreateTable("docs", 1)
	c, err := client.Open(a.t.Context(), a.cluster.Metas())
	require.NoError(a.t, err)
	a.t.Cleanup(func() { require.NoError(a.t, c.Close()) })
	a.table = c.Table("docs")
	for i, paths := range []string{"s n id", "n id", "m", "nocase(s) id", "tags[*] id", "items[*].p"} {
		x := admin.Index{Name: fmt.Sprint("x", i), Paths: strings.Fields(paths)}
		require.NoError(a.t, admin.New(c).CreateIndex(a.t.Context(), "docs", x))
	}
	for id := range 100 {
		tags := []string{`"` + a.word() + `"`, `"` + a.word() + `"`, `"` + a.word() + `"`}
		members := slices.DeleteFunc([]string{
			fmt.Sprintf(`,"s":%q`, a.word()),
			`,"n":` + a.number(),
			`,"m":` + oneOf(a.random, a.number(), a.number(), `"7"`, "null"),
			`,"tags":[` + strings.Join(tags[:a.random.IntN(4)], ",") + "]",
			`,"items":[` + a.items() + "]",
		}, func(string) bool { return a.random.IntN(7) == 0 })
		hashKey, document := a.word(), fmt.Sprintf(`{"id":%d%s}`, id, strings.Join(members, ""))
		require.NoError(a.t, a.table.Set(a.t.Context(), []byte(hashKey), fmt.Append(nil, id), []byte(document)))
		a.sql("insert into docs values ('%s', '%s')", hashKey, document)
	}
}

func (a *agreement) filter(depth int) phrase {
	if depth == 0 || a.random.IntN(3) == 0 {
		test, values := oneOf(a.random, agreementTests...), strings.NewReplacer("#", a.number(), "~", a.word())
		return phrase{values.Replace(test.arion), "coalesce(" + values.Replace(test.sql) + ", false)"}
	}
	left, right := a.filter(depth-1), a.filter(depth-1)
	format := oneOf(a.random, "(%s and %s)", "(%s or %s)", "(%s and not %s)")
	return phrase{fmt.Sprintf(format, left.arion, right.arion), fmt.Sprintf(format, left.sql, right.sql)}
}

func (a *agreement) compareRecords(where phrase, split bool) {
	order := oneOf(a.random, agreementOrders...)
	var want, got []string
	for _, row := range a.sql("select id from v where %s order by %s", where.sql, order.sql) {
		want = append(want, string(row[0]))
	}
	q := client.Query{Where: where.arion, Scan: true, OrderBy: strings.Split(order.arion, ",")}
	count, err := a.table.QueryCount(a.t.Context(), q)
	require.NoError(a.t, err)
	require.Len(a.t, want, int(count), where.arion)
	q.Limit = 1
	for more := true; more; more = q.Cursor != "" {
		page, err := a.table.Query(a.t.Context(), q)
		require.NoError(a.t, err)
		for i := range page.Records {
			got = append(got, string(page.Records[i].SortKey))
		}
		if split && q.Cursor == "" {
			a.cluster.Split("docs")
		}
		q.Cursor, q.Limit = page.Cursor, oneOf(a.random, 1, 1, 25)
	}
	require.Equal(a.t, want, got, "%s order by %s", where.arion, order.arion)
}

// comparableCell spells a cell of either system in one way, with ten decimals, since they round means differently.
func comparableCell(cell []byte) string {
	if n, ok := new(big.Rat).SetString(string(cell)); ok {
		return n.FloatString(10)
	}
	if len(cell) == 0 {
		return "null"
	}
	return strings.Trim(string(cell), `"`)
}

func (a *agreement) compareGroups(where phrase) {
	by := oneOf(a.random, agreementGroups...)
	a.compareTotals("v", where, by, agreementTotals)
	for _, by := range []phrase{by, {"items[*].sku", "e->>'sku'"}} {
		a.compareTotals(agreementItems, where, by, agreementItemTotals)
	}
}

func (a *agreement) compareTotals(from string, where, by, totals phrase) {
	var want, got []string
	rows := a.sql("select %s, %s from %s where %s group by 1 order by 1 nulls first", by.sql, totals.sql, from, where.sql)
	for _, cell := range slices.Concat(rows...) {
		want = append(want, comparableCell(cell))
	}
	result, err := a.table.Aggregate(a.t.Context(), client.Query{
		Where: where.arion, Scan: true, GroupBy: []string{by.arion}, Aggregates: strings.Split(totals.arion, ","),
	})
	require.NoError(a.t, err)
	for _, g := range result.Rows {
		for _, cell := range append(slices.Concat(g.Keys, g.Values), fmt.Append(nil, g.Skipped[0])) {
			got = append(got, comparableCell(cell))
		}
	}
	require.Equal(a.t, want, got, "%s group by %s", where.arion, by.arion)
}

// unpackedServers is where scripts/setup/unpack-servers.sh puts Debian's packages.
const unpackedServers = "../../../.build/servers/root"

// postgresPrograms returns the directory of an unpacked or installed PostgreSQL, or "". It copies the former, because
// PostgreSQL may run as a user who cannot reach the checkout.
func postgresPrograms(t *testing.T) string {
	if _, err := os.Stat(unpackedServers + "/usr/lib/postgresql"); err != nil {
		return rig.FindPostgres()
	}
	root := t.TempDir()
	require.NoError(t, os.Chmod(filepath.Dir(root), 0o711))
	require.NoError(t, os.CopyFS(root, os.DirFS(unpackedServers)))
	find := func(pattern string) []string {
		found, err := filepath.Glob(filepath.Join(root, pattern))
		require.NoError(t, err)
		return found
	}
	t.Setenv("LD_LIBRARY_PATH", strings.Join(append(find("usr/lib/*-linux-*"), find("lib/*-linux-*")...), ":"))
	return slices.Max(find("usr/lib/postgresql/*/bin"))
}

func TestQueriesAgreeWithPostgreSQL(t *testing.T) {
	skip.IfShort(t)
	programs := postgresPrograms(t)
	if programs == "" {
		skip.Missing(t, "PostgreSQL")
	}
	compare := rig.Case(func(l *rig.Lab) func(context.Context) error {
		return func(ctx context.Context) error {
			require.NoError(t, os.Chmod(l.Dir, 0o711)) // it may run as another user
			postgres, err := l.Postgres(programs, "fsync=off", "jit=off")
			require.NoError(t, err)
			conn, err := pgconn.Connect(ctx, "postgres://"+rig.PostgresUser+"@"+postgres.Addrs[0]+"/postgres?sslmode=disable")
			require.NoError(t, err)
			a := agreement{t: t, random: seed.Rand(t), postgres: conn, cluster: fakekv.Start(t, fakekv.Options{})}
			a.load()
			for i := 1; i < 200; i++ {
				where := a.filter(2)
				a.compareRecords(where, i%50 == 0)
				a.compareGroups(where)
			}
			return conn.Close(ctx)
		}
	})
	require.NoError(t, compare.Run(t.Context(), "agreement", nil))
}
