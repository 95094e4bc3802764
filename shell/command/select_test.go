package command

import (
	"cmp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/test/fakekv"
)

func (s *testShell) tickets() {
	s.ok(`set t1 '' '{"id":1,"status":"open","minutes":0.1,"tags":["printer","ink"],"by":{"name":"bob"},"limit":3}'`)
	s.ok(`set t2 '' '{"id":2,"status":"open","minutes":0.2,"tags":["printer"],"first name":"a from b -x;"}'`)
	s.ok(`set t3 '' '{"id":3,"status":"done","minutes":7,"tags":[]}'`)
	s.ok(`index create temp by_tag 'tags[*]' id`)
}

// csv gives the header and the rows of a result, with blanks between them.
func (s *testShell) csv(line string) string {
	s.t.Helper()
	return strings.ReplaceAll(s.ok(line+" -o csv"), "\n", " ")
}

func TestSelectSpellsAQuery(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.tickets()
		for _, tc := range [][2]string{
			{`select id, status from temp where tags[*] = "printer" order by id desc limit 20`, "id,status 2,open 1,open"},
			{`select status, count(*), sum(minutes) as m from temp group by status`, "status,count(*),m done,1,7 open,2,0.3"},
			{`SELECT COUNT(*) AS n, status FROM temp GROUP BY 2 ORDER BY n DESC LIMIT 1`, "n,status 2,open"},
			{`select id from temp order by by.name nulls last, id desc`, "id 1 3 2"},
			{`select id from temp order by by.name desc nulls first, id`, "id 2 3 1"},
			{`select id from temp order by by.name desc nulls last, id`, "id 1 2 3"},
			{`select extract(year from to_timestamp(id)) as y, count(*) filter (where id > 1) as n from temp group by y`, "y,n 1970,2"},
			{`select status group by status order by max(minutes)`, "status open done"},
			{`select count(1)`, "count(1) 3"},
			{`select distinct status from temp`, "status done open"},
			{`select $hash_key, tags[1], by.name where limit = 3`, "$hash_key,tags[1],by.name t1,ink,bob"},
			{`select $hash_key where id = 3`, "$hash_key t3"},
			{`select "first name" where $value["first name"]='a from b -x;'`, "first name a from b -x;"},
			{`select id where status in ("done","x") and id > -1`, "id 3"},
			{`select id where status like "d%" and by is null`, "id 3"},
			{`select 'id from temp where status = ?' --arg done`, "id 3"},
			{`select -minutes, id * ? as "a b", 'x' as k where id = ? --args '[2,3]'`, "'-minutes,a b,k -7,6,x"},
			{`select -id as n where -id < -2`, "n -3"},
			{`select coalesce(by.name, status) as n order by id`, "n bob open done"},
			{`select SUM(id*minutes), round(avg(id),1) + 1 as m, 5 as k`, "SUM(id*minutes),m,k 21.5,3,5"},
			{`select count(distinct status), count(distinct tags[*]) as n`, "count(distinct status),n 2,2"},
			{`select status, sum(id) as id group by 1 having id = 3 and count(*) > ? --args [1]`, "status,id open,3"},
			{`select size(status) as n, count(*) group by status order by -count(*) limit ? --arg 1`, "n,count(*) 4,2"},
			{`select round(minutes) as minutes group by round(minutes) having minutes > 1`, "minutes 7"},
			{`select id * 0 as z, count(*) as n group by z order by n * 2`, "z,n 0,3"},
			{`select distinct round(minutes / ?) as m order by m desc --args [7]`, "m 1 0"},
			{`select id as having where id = 1 and having is null`, "having 1"},
			{`select id where id = 1 or $expires < now() - ? and status = 'it''s' --arg 7d`, "id 1"},
			{`query --scan --where 'id > ?' --group_by status --having 'sum(id) > ?' --args '[1,2]'`, "status done"},
			{`select * from other`, "hash_key,sort_key,value,base64_columns"},
			{`query --scan --order_by 'minutes desc' --limit 1 --columns value.id`, "value.id 3"},
			{`query --scan --group_by status --count`, "status,count(*) done,1 open,2"},
			{`query --scan --aggregate 'min(id), max(id)'`, "min(id),max(id) 1,3"},
			{`explain select id where tags[*] = "ink" --columns by_index`, "by_index by_tag"},
			{`explain query --hash_key t1 --columns shards`, "shards 1"},
		} {
			assert.Equal(t, tc[1], s.csv(tc[0]), tc[0])
		}
		const top = "select id order by minutes desc limit 2"
		require.Equal(t, "id 1", s.csv(top+" --cursor "+s.object(top)["cursor"].(string)))
		require.Contains(t, s.ok("select sum(status)"), "skipped 3 values")
	})
}

func TestMisspeltFieldsGetAWarning(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.tickets()
		for _, line := range []string{
			"select id, Minutes", "select id order by Minutes desc limit 2", "select sum(Minutes)",
			"select count(*) group by Minutes", "select id * Minutes", "query --scan --order_by Minutes --limit 2",
		} {
			assert.Regexp(t, `no row has a value for \S*Minutes`, s.ok(line), line)
			assert.NotContains(t, s.ok(strings.ToLower(line)), "warning", line)
		}
	})
}

func TestHabitsFromSQLGetAdvice(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.rejects(map[string]string{
			"select * from a join b on a.x = b.x":                    "no joins",
			"select * from a, b":                                     "no joins",
			"select * from a where x in (select x from b)":           "no subqueries",
			"select x from a group by x having count(*) > ? --arg 1": "is a number",
			"select x from a limit 5 offset 5":                       "no offset",
			"select median(x) from a":                                "unknown function",
			"select sum(distinct x) from a":                          "only count",
			"select x, count(*) from a":                              "add it to the GROUP BY clause",
			"select x from a limit 0":                                "at least 1",
			"select x from a where ":                                 "empty",
			"select 1":                                               "use <table>",
			"find x":                                                 "select",
			"create index i on t (a)":                                "index create",
			"update set a = 1":                                       "update <table> set",
			"update t":                                               "on one line",
			"delete * from t":                                        "delete from <table>",
			"delete k s":                                             "del deletes",
		})
		s.Printer.Quiet = false
		require.Contains(t, s.ok("create table movies"), `"movies" is ready`)
		require.Contains(t, s.ends(ExitUsage, "create table"), "name is missing")
		require.Contains(t, s.ok("count movies"), "count_data --table movies")
		require.Contains(t, s.ok("scan movies"), "scan --table movies")
		require.NotContains(t, s.ok("scan nobody"), "--table")
		require.Contains(t, s.ends(ExitUsage, "index create movies i Director desc"), "both directions")
		s.ok(`set k s '{"l":[1,2,3,4,5,6,7]}'`)
		s.ok("update k s --remove 'l[1], l[2]'")
		s.ok("transaction update k s 'remove l[1], l[2]'")
		require.JSONEq(t, `{"l":[1,6,7]}`, s.ok("get k s -o raw -q"))
	})
}

func TestUpdateAndDeleteByFilter(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.tickets()
		const open = ` --where 'status = "open"'`
		before := s.records("temp")
		require.EqualValues(t, 2, s.object("update --set 'id = 0' --dry-run" + open)["matched"])
		require.Contains(t, s.ok("delete --dry-run"+open), "2 records")
		s.ends(ExitRefused, "delete"+open)
		s.rejects(map[string]string{
			"update --set 'id = 0'":                  "--where",
			"update t1 '' --set 'id = 0'" + open:     "--if",
			"update t1 '' --set 'id = 0' --dry-run":  "needs --where",
			"update --set 'id = 0' --create" + open:  "one record",
			"update --set 'id = 0' --limit 0" + open: "--limit",
			"delete --yes":                           "--where",
			"delete --yes --hash_key ''" + open:      "empty",
			"delete temp --table other --yes" + open: "different tables",
		})
		require.Equal(t, before, s.records("temp"))

		updated := s.ok(`update temp --set 'id = id + 10' --add '? to tags' --where 'tags[*] = ?' --arg ink --arg printer`)
		require.Regexp(t, "2 records updated, 0 skipped.* by_tag", updated)
		require.Equal(t, "id 11 12", s.csv(`select id where tags[1] = "ink" and size(tags) = 2 order by id`))
		s.refuses("update --set 'by += 1'"+open, "update-fails")
		require.Contains(t, s.ends(ExitFailed, "update --set 'by += 1' --accept update-fails"+open), "1 failed")
		began := time.Now()
		require.Contains(t, s.ok("delete --yes --rate 1"+open), "2 records deleted")
		require.GreaterOrEqual(t, time.Since(began), time.Second)
		require.Equal(t, "id 3", s.csv("select id"))
	})
}

func TestFieldsAreCompleted(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.tickets()
		s.Table = "other"
		for _, tc := range [][3]string{
			{"query temp --where", "id = 1 and st", "id = 1 and status"},
			{"query temp --where", `status = "stat`, ""},
			{"scan k --table temp --where", "by.", "by.name"},
			{"query temp --fields", "id,mi", "id,minutes"},
			{"index create temp x", "ta", "tags|tags[*]"},
			{"select", "id from te", "id from temp"},
			{"select", "id from temp order by mi", "id from temp order by minutes"},
		} {
			assert.Equal(t, tc[2], strings.Join(s.Complete(strings.Fields(tc[0]), tc[1]), "|"), tc[1])
		}
	})
}

func TestNameWithASpaceWorksInEveryClause(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.fill("a", 2, `{"Product line":"Food","Unit price":2,"in":{"a b":1}}`)
		s.fill("b", 1, `{"Product line":"Toys","Unit price":9,"in":{"a b":1}}`)
		require.Equal(t, "Product line,total Toys,9 Food,4", s.csv(`select "Product line", sum("Unit price") as total
			where nocase("Product line") in ("food", 'toys') and "in"."a b" = 1
			group by "Product line" order by max("Unit price") desc`))
	})
}

func TestStatementKeepsItsQuotesAfterEveryFlag(t *testing.T) {
	for _, lead := range []string{"select", "update t set", "delete from"} {
		checkQuotesAfterFlags(t, lead)
	}
}

func checkQuotesAfterFlags(t *testing.T, lead string) {
	v, _ := cli.Find(strings.Fields(lead))
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	v.AddFlags(flags)
	flags.VisitAll(func(f *pflag.Flag) {
		for _, flag := range []string{"--" + f.Name, "-" + cmp.Or(f.Shorthand, "-"+f.Name)} {
			if f.NoOptDefVal == "" {
				flag += " x"
			}
			commands, err := parse.Line(lead + " " + flag + ` a where b = "1"`)
			require.NoError(t, err)
			assert.Contains(t, parse.Texts(commands[0]), `a where b = "1"`, flag)
		}
	})
}

func TestTimeoutBoundsEachRequestOfATopList(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.tickets()
		s.kv.Script(fakekv.Match{RPC: frame.RPCArionSelect}, 0, fakekv.Action{Delay: 300 * time.Millisecond})
		require.Equal(t, "id 3", s.csv("select id order by minutes desc limit 1 --timeout 500ms"))
	})
}

func TestFilterOnAddedElementsGetsAWarning(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`set k s '{"items":[{"sku":"pen","n":1},{"sku":"ink","n":10}]}'`)
		const pens = `select sum(items[*].n) as n where items[*].sku = "pen"`
		require.Contains(t, s.ok(pens), "group by items[*].sku")
		require.Equal(t, "n 10 1", s.csv(pens+" group by items[*].sku"))
	})
}

func TestMembersAsColumns(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.kv.Put("temp", []byte("k"), []byte("s"), []byte(`{"y":{"2024":[5]},"01":7,"it's":1,"(":2,"a,b":3,"t":"\t\\t"}`))
		for column, want := range map[string]string{
			"value.y.2024[0]": "5", "value.y[2024]": "[5]", "value.01": "7", "value.it's": "1", "value.(": "2",
			`value["a,b"]`: "3", "value.t": "\"\t\\t\"",
		} {
			_, row, _ := strings.Cut(s.ok("scan -o csv --columns "+strconv.Quote(column+",sort_key")), "\n")
			assert.Equal(t, want+",s", row, column)
		}
	})
}

func TestFootersLeaveOutHiddenRows(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("multi_set k a keep b junk c junk")
		for _, line := range []string{"scan", "multi_get k", "select *", "batch_get k a k b", "select distinct $value"} {
			assert.Regexp(t, `\n1 (record|key-value|group)`, s.ok(line+" --like keep"), line)
		}
	})
}

func TestTableListFitsANarrowTerminal(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("create supermarket_sales_2024")
		s.Printer.Width = 80
		for _, line := range []string{"table list", "table list -d"} {
			assert.Regexp(t, `^table_id .{1,71}(\n.{1,80}){3,4}$`, s.ok(line))
		}
		require.Contains(t, s.ok("table list -o wide"), "created")
	})
}
