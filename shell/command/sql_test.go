package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/parse"
)

// outcome is all that a user can see of a command.
type outcome struct {
	exit             int
	printed, records string
}

func outcomeOf(t *testing.T, line string, atPrompt bool) (o outcome) {
	simulate(t, func(_ *testing.T, s *testShell) {
		s.tickets()
		s.Table = "other"
		s.Interactive, s.Enabled = atPrompt, atPrompt
		s.More = func(string) (string, error) { return "temp", nil }
		o.exit = s.run(line)
		o.printed = s.out.String() + s.errs.String()
		o.records = s.records("temp")
	})
	return o
}

func TestStatementsOnlySpellChangesByFilter(t *testing.T) {
	for _, tc := range [][2]string{
		{`update temp set n = "1", id = id + 1 where id > 1`, `update temp --set 'n = "1", id += 1' --where 'id > 1'`},
		{`UPDATE temp SET "a b"=' where ' WHERE(id=1);`, `update temp --set '$value["a b"] = " where "' --where id=1`},
		{`update temp set limit = 4 where limit = 3 --dry-run`, `update temp --set limit=4 --where limit=3 --dry-run`},
		{`update 'temp set n = ? where id = ?' --args [5,2]`, `update temp --set n=5 --where id=2`},
		{`update temp set n = 1 where staus != "done"`, `update temp --set n=1 --where 'staus != "done"'`},
		{`delete from temp where tags[*] = 'ink'`, `delete temp --where 'tags[*] = "ink"'`},
		{`delete from "temp" where id > 0 limit 2 --yes`, `delete temp --where id>0 --limit 2 --yes`},
		{`delete from temp where STATUS != 1 --yes`, `delete temp --where STATUS!=1 --yes`},
		{`delete 'from temp where id = 1' --table temp --dry-run`, `delete temp --where id=1 --dry-run`},
		{`delete from temp --hash_key t1`, `delete temp --where exists($value) --hash_key t1`},
	} {
		for _, atPrompt := range []bool{false, true} {
			want := outcomeOf(t, tc[1], atPrompt)
			require.NotEqual(t, ExitUsage, want.exit, want.printed)
			assert.Equal(t, want, outcomeOf(t, tc[0], atPrompt), tc[0])
		}
	}
}

func TestStatementsWithoutWhereAskAsAWipeDoes(t *testing.T) {
	for _, line := range []string{`update temp set id = " where id = 1"`, "delete from temp"} {
		simulate(t, func(t *testing.T, s *testShell) {
			s.tickets()
			before := s.records("temp")
			require.Contains(t, s.ok(line+" --dry-run"), `all records of table "temp": 3 records`)
			require.Contains(t, s.ends(ExitRefused, line+" -- where id = 1"), "--yes")
			s.ends(ExitUsage, "watch 1s "+line+" --yes -n 1")
			s.Interactive = true
			require.Contains(t, s.ends(ExitRefused, line), "enable")
			s.Enabled = true
			answer := "yes"
			s.More = func(string) (string, error) { return answer, nil }
			require.Contains(t, s.ends(ExitRefused, line), "3 records")
			require.Equal(t, before, s.records("temp"))
			answer = "temp"
			require.Regexp(t, "3 records (updated|deleted)", s.ok(line))
			require.Equal(t, "n 0", s.csv("select count(*) as n where id in (1, 2, 3, '1')"))
		})
	}
}

func TestNoPartOfAStatementIsIgnored(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.tickets()
		s.Yes = true
		before := s.records("temp")
		for _, lead := range []string{"update temp set n = 1", "delete from temp"} {
			for rest, want := range map[string]string{
				"returning *":                      "no returning",
				"where id = 1\nreturning id":       "no returning",
				"using other where id = 1":         "no joins",
				"where id > 0 order by id limit 1": "no order by",
				"limit 1 offset 1":                 "no order by or offset",
				"where id in (select id)":          "no subqueries",
				"/* where id = 1 */":               "no comments",
				"wher id = 1":                      "[where FILTER]",
				"wher id = 2":                      "wher id",
				"where":                            "empty",
				"where limit 1":                    "empty",
				"where id = 1 where id = 2":        "expected",
				"limit 1 where id = 1":             "limit",
				"limit 0":                          "at least 1",
				"limit 1 --limit 2":                "duplicates",
				"--where id=1":                     "cannot be combined",
				"--arg 1":                          "too many values",
				"--table other":                    "different tables",
				"--like t1":                        "printed rows",
				"--dry-rnu":                        "did you mean",
			} {
				assert.Contains(t, s.ends(ExitUsage, lead+" "+rest), want, rest)
			}
			for _, rest := range [][]string{{""}, {"--", "where id = 1"}, {"; where id = 1"}} { // from a command line
				var words []parse.Word
				for _, text := range append(strings.Fields(lead), rest...) {
					words = append(words, parse.Word{Text: text})
				}
				assert.Equal(t, ExitUsage, s.Run(t.Context(), words), rest)
			}
		}
		s.rejects(map[string]string{
			`update -q temp set n = "1"`:          "flags at the end",
			`delete -q from temp where id != "1"`: "flags at the end",
			"update temp set where id = 1":        "empty",
			"update temp set n = ?":               "pass one --arg",
			"delete from where id = 1":            "empty",
			`delete from ""`:                      "table",
		})
		require.Equal(t, before, s.records("temp"))
	})
}

func TestSpellingsOfOtherShellsGetAdvice(t *testing.T) {
	simulate(t, func(_ *testing.T, s *testShell) {
		s.rejects(map[string]string{
			`set k s {status: "open", n: 4}`:    "names need double quotes",
			"update temp n = 1 where id = 2":    "update <table> set",
			"get k s | less":                    "pager on",
			`select n from temp where n = 1\G`:  "-o vertical",
			"create user bob with password 'x'": "user passwd",
		})
	})
}

func TestSetAndFromAreStillNames(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for _, keys := range []string{"temp set", "-q set set", "'temp set n = 2' k", "temp 'set n = 2'"} {
			s.ok("update " + keys + ` --create --set "n = 1"`)
			require.Equal(t, `{"n":1}`, s.ok("get -o raw "+keys))
		}
		s.ok("create from")
		s.ok(`set k s '{"n":1}' --table from`)
		require.Contains(t, s.ok(`delete from --yes --where "n = 1"`), "1 record deleted")
		require.Equal(t, 4, s.kv.Len("temp"))
	})
}

func TestStatementsAreCompleted(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.tickets()
		s.Table, s.Interactive = "other", true
		for _, tc := range [][3]string{
			{"select", "* f", "rom "},
			{"select", "id, co", "unt("},
			{"select", "* FROM temp W", "HERE "},
			{"select", "* from temp ", "group by |having |limit |order by |where "},
			{"select", "* from temp order by id ", "asc |desc |limit "},
			{"select", "* from temp where id is not n", "ull "},
			{"explain select", `* from "temp" where status = "a limit" and mi`, "nutes"},
			{"select", "* from temp where status = 'a and mi", ""},
			{"update", "te", "mp"},
			{"update temp", "s", "et"},
			{"update user1", "s", ""},
			{"update temp set", "id = 1, st", "atus"},
			{"update temp set", "id = 1 ", "limit |where "},
			{"update temp set", "id = 1 where by.", "name"},
			{"update temp set", "--dr", "y_run"},
			{"delete", "f", "rom"},
			{"delete from", "", "other |temp "},
			{"delete from", "temp where exists(mi", "nutes"},
		} {
			var added []string
			for _, candidate := range s.Complete(strings.Fields(tc[0]), tc[1]) {
				added = append(added, strings.TrimPrefix(candidate, tc[1]))
			}
			assert.Equal(t, tc[2], strings.Join(added, "|"), "%s %s", tc[0], tc[1])
		}
	})
}
