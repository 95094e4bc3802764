package command

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestSlipUnderANegationStopsAChange(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`set u1 s '{"status":"paid","line1":1,"first name":"a","items":[{"sku":"pen"}]}'`)
		before := s.records("temp")
		for where, meant := range map[string]string{
			`hash_key <> "u1"`: "$hash_key", `temp.status <> "paid"`: "status", `value.status not in ("paid")`: "status",
			`STATUS not like "p%"`: "status", `not (line1 = 2 or stauts = "paid")`: "status", `Status is null`: "status",
			`items.sku != "pen"`: "items[*].sku", `items[*].SKU is null`: "items[*].sku",
			`nocase(first_name) != "a"`: `$value["first name"]`, `status != $value.Status`: "status",
		} {
			for _, verb := range []string{"delete", "clear_data", "update --set 'n = 1'"} {
				assert.Contains(t, s.ends(ExitRefused, verb+" --yes --where '"+where+"'"), "write "+meant+", or add --as_written")
			}
		}
		require.Equal(t, before, s.records("temp"))
		for _, where := range []string{"not exists(line2)", "archived != true", "items[3].sku is null"} {
			assert.Contains(t, s.ok("delete --dry-run --where '"+where+"'"), "warning: no sampled record")
		}
		require.NotContains(t, s.ok(`delete --yes --where 'status != "paid" or Status = 1'`), "warning")
		require.Contains(t, s.ok(`update --where 'not exists(item)' --set 'item = 1'`), "1 record updated")
		require.Contains(t, s.ok(`delete --yes --as_written --where 'STATUS != 1'`), "1 record deleted")
	})
}

func TestSimilarFieldDoesNotStopARightChange(t *testing.T) {
	t.Setenv("ARION_AS_WRITTEN", "0")
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`set u1 s '{"shipper":"post","size_width":2}'`)
		s.ends(ExitRefused, `delete --yes --where 'shiper != "post"'`)
		s.ends(ExitRefused, `delete --yes --where 'shiper is null'`)
		s.ends(ExitRefused, `update --where 'size.width is null' --set 'siz = 1'`)
		require.Contains(t, s.ok(`update --where 'shipped is null' --set 'remind = true'`), "warning: no sampled")
		require.Contains(t, s.ok(`update --where 'size.width is null' --set 'size = {"width":2}'`), "1 record updated")
		require.Contains(t, s.ok(`delete --yes --where 'shipped != true'`), "1 record deleted")
	})
}

func TestEnvironmentTurnsTheCheckOfFiltersOff(t *testing.T) {
	t.Setenv("ARION_AS_WRITTEN", "1")
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`set u1 s '{"status":1}'`)
		s.ends(ExitRefused, `delete --yes --where 'STATUS != 1' --as_written=false`)
		require.Contains(t, s.ok(`delete --yes --where 'STATUS != 1'`), "1 record deleted")
	})
}

func TestWrongTypeUnderANegationStopsAChange(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`set u1 s '{"id":1,"zip":"10115","on":true,"tags":["keep"],"note":null,"mixed":"1"}'`)
		s.ok(`set u2 s '{"mixed":2}'`)
		before := s.records("temp")
		for where, advice := range map[string]string{
			`'zip != 10115'`: `"10115" in quotes`, `'zip not between 1 and 20000'`: `"1" in quotes`,
			`'id != ?' --arg 1`: "1 without quotes", `'id not in ("1", "2")'`: "1 without quotes",
			`'on != "true"'`: "true without quotes", `'tags != "keep"'`: "tags[*]",
		} {
			for _, verb := range []string{"delete", "clear_data", "update --set 'n = 1'"} {
				assert.Contains(t, s.ends(ExitRefused, verb+" --yes --where "+where), "write "+advice)
			}
		}
		require.Equal(t, before, s.records("temp"))
		require.Contains(t, s.ok(`delete --dry-run --where 'id != "none"'`), "no sampled record has a text value in id")
		require.Contains(t, s.ok(`update --where 'not (zip >= 0)' --set 'n = 1'`), "has a number value in zip")
		for _, where := range []string{
			`mixed != 1`, `note != 1`, `id not in (1, "1")`, `size(zip) != 5`, `not contains(tags, "a")`,
			`tags[*] != "a"`, `$value != 1`, `$hash_key != "1"`, `id is not null`, `on != false`,
		} {
			assert.NotContains(t, s.ok("delete --dry-run --where '"+where+"'"), "warning", where)
		}
		require.Contains(t, s.ok(`update --where 'zip != 10115' --set 'zip = 10115'`), "2 records updated")
	})
}

func TestBoundThatIsNoTimeStopsAChange(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`multi_set k a '{"day":"2024-03-02","until":"2024-03-02"}' b '{"until":"never"}'`)
		for _, test := range []string{`< "now"`, `< "30d"`, `> "$SINCE"`, `> "1900000000"`, `< "2024/01"`, `< "May 2020"`} {
			assert.Contains(t, s.ends(ExitRefused, "delete --yes --where 'day "+test+"'"), "is not a time like")
		}
		require.Contains(t, s.ok(`delete --yes --where 'day > "now"'`), "is not a time like")
		for _, where := range []string{`day < "2025"`, `day < "2024-04"`, `day > ""`, `day < "~"`, `until < "never"`} {
			assert.NotContains(t, s.ok("delete --dry-run --where '"+where+"'"), "warning", where)
		}
		require.Equal(t, "count(*) 2", s.csv("select count(*)"))
	})
}

func TestTimeInAnotherSpellingGetsTheRightBound(t *testing.T) {
	const midnight = `"2024-03-02T00:00:00.000000000Z"`
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`set b s '{"at":` + midnight + `,"day":"2024-03-02","local":"2024-03-02 01:00:00.500+01:00"}'`)
		for where, right := range map[string]string{
			`at < "2024-03-02T00:00:00Z"`:      "at < " + midnight,
			`at < "2024-03-02T01:00:00+01:00"`: "at < " + midnight,
			`at != "2024-03-02"`:               "not at = " + midnight,
			`day < "2024-03-02T00:00:00Z"`:     `day < "2024-03-02"`,
			`local < "2024-03-02T00:00Z"`:      `local < "2024-03-02 01:00:00.000+01:00"`,
		} {
			assert.Contains(t, s.ends(ExitRefused, "delete --yes --where '"+where+"'"), "write "+right)
			assert.Contains(t, s.ok("select * where "+where), "write "+right)
			assert.Contains(t, s.ok("scan --where '"+where+"'"), "write "+right)
			assert.Regexp(t, "^0 records deleted[^\n]*$", s.ok("delete --yes --where '"+right+"'"))
		}
		for _, date := range []string{"3/2/2024", "25.03.2021", "25 Mar 2021", "March 2, 2024", "20240301"} {
			assert.Contains(t, s.ends(ExitRefused, `delete --yes --where 'at < "`+date+`"'`), "write it in the same format")
		}
		for where, warning := range map[string]string{
			`at < "2024-03-01T00:00:00Z"`:  `write at < "2024-03-01T00:00:00.000000000Z"`,
			`day < "2024-03-02T12:00:00Z"`: `write day <= "2024-03-02"`,
			`at = "3/2/24"`:                "write it in the same format",
		} {
			assert.Contains(t, s.ok("delete --dry-run --where '"+where+"'"), warning)
		}
		require.Equal(t, "day 2024-03-02", s.csv(`select day where at >= "2024-03-02" and at < "2024-03-03"`))
	})
}

func TestSlowedUpdateGoesOnAfterAnInterrupt(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.fill("k", 20, `{"n":0}`)
		const update = "update --where 'n >= 0' --set 'n += 1'"
		s.ctrlCAfter(2500 * time.Millisecond)
		out := s.ends(ExitInterrupted, update+" --rate 1")
		require.Contains(t, out, "3 records updated")
		_, cursor, _ := strings.Cut(out, "--cursor ")
		s.rejects(map[string]string{update + " --cursor ''": "empty"})
		require.Contains(t, s.ok(update+" --cursor "+cursor), "17 records updated")
		require.Equal(t, "n 1", s.csv("select distinct n"))
	})
}

func TestKeyWithoutItsDollarGetsAHint(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const statement = `select * from temp where hash_key = "u1"`
		require.NotContains(t, s.ok(statement), "warning", "an empty table shows nothing about fields")
		s.ok(`set u1 s '{"n":1}'`)
		require.Contains(t, s.ok(statement), "write $hash_key")
		for _, verb := range []string{"query --scan", "scan", "delete --yes", "clear_data --yes", "update --set 'n = 2'"} {
			for field, meant := range map[string]string{"hash_key": "$hash_key", "sortKey": "$sort_key", "value": "$value"} {
				assert.Contains(t, s.ok(verb+` --where '`+field+` = "u1"'`), "write "+meant, verb)
				assert.NotContains(t, s.ok(verb+` --where '`+meant+` = "none"'`), "warning", verb)
			}
		}
		require.Equal(t, `{"n":1}`, s.ok("get u1 s -o raw"))
		require.NotContains(t, s.ok("update --where 'exists(hash_key)' --remove hash_key"), "warning")
		s.ok(`set u2 s '{"hash_key":"u2"}'`)
		require.NotContains(t, s.ok(statement), "warning")
	})
}

func TestSpellingsOfSQLStopAStrictChange(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`set h 1 '{"id":1,"Age":3,"ship":"a","bill":"a","dir":"C:\\temp","email":"x","First name":"a",` +
			`"Home":{"zip":1},"_rev":1,"paid":true,"status":"paid"}'`)
		s.ok(`set h 2 '{"id":2}'`)
		before := s.records("temp")
		for line, warning := range map[string]string{
			`update temp set age = 30 where id = 1`:               "the field age, but some have Age",
			`update temp set first_name = 'b' where id = 1`:       `but some have $value["First name"]`,
			`update temp set home.city = 'b' where id = 1`:        "the field home, but some have Home",
			`update temp --set 'Home.ZIP = 2' --where 'id = 1'`:   "but some have Home.zip",
			`update temp --remove age --where 'id = 1'`:           "but some have Age",
			`delete from temp where "ship" <> "bill"`:             `write $value["bill"] for the field`,
			`delete from temp where id > 0 and ship="First name"`: `"First name" is treated as a string`,
			`update temp set "ship" = "bill" where id = 1`:        "an update cannot copy a field",
			`delete from temp where dir <> 'C:\temp'`:             `\t in single quotes`,
			`update temp set dir = 'C:\new' where id = 1`:         `write \\n for a backslash`,
			`clear_data --where "dir not in ('C:\\backup')"`:      `\b in single quotes`,
			`delete from temp where email != null`:                "write email is not null",
			`delete from temp where "email"<>NULL`:                "write email is not null",
			`delete from temp where email not in (null)`:          "write email is not null",
			`delete from temp where email not in ('y', null)`:     "write email is not null",
			`delete from temp where "ship" = "bill"`:              `"bill" is treated as a string`,
			`delete from temp where ship <> "bill"`:               `"bill" is treated as a string`,
			`update temp set Age = "bill" where id = 1`:           `"bill" is treated as a string`,
			`delete temp --where 'not (email = null)'`:            "write email is not null",
		} {
			assert.Contains(t, s.ends(ExitRefused, line+" --yes --strict"), warning, line)
			assert.Contains(t, s.ok(line+" --dry-run"), warning, line)
			assert.NotContains(t, s.ok(line+" --dry-run --as_written"), "warning", line)
		}
		require.Equal(t, before, s.records("temp"))
		for _, line := range []string{
			`update temp set Age = 30, fresh = 1, rev = 2, home_zip = 3, value = 4 where id = 1`,
			`update temp set age = 30, remove Age where id = 1`,
			`update temp set ship = 'bill', email = null, note = "a\tb" where id = 1`,
			`update temp set status = "paid" where status = "paid" or status = "open"`,
			`delete from temp where ship <> $value["bill"]`, `delete temp --where 'ship <> "bill"'`,
			`delete from temp where dir <> 'C:\\temp' and ship <> 'O\'Brien'`, `delete from temp where ship = 'a != null'`,
			`delete from temp where email is not null`, `delete from temp where email = null`,
			`delete from temp where exists(email) and email != null`, `delete from temp where id != null`,
			`delete from temp where email = null or not exists(email)`, `delete from temp where email in (null, 'x')`,
			`delete from temp where email = null or email != 'x'`,
			`delete from temp where ship = "email"`, `update temp set ship = "paid" where id = 1`,
		} {
			assert.NotContains(t, s.ok(line+" --dry-run --strict"), "warning", line)
		}
		s.rejects(map[string]string{`delete from temp where ship = 'O''Brien'`: `as \'`, "--title": "-- and a space"})
	})
}

func TestQueryWithoutMatchNamesTheRightSpelling(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`set h 1 '{"Age":80}'`)
		for _, line := range []string{
			"select * where age > 70", "select count(*) where age > 70", "query --scan --count --where 'age > 70'",
		} {
			assert.Contains(t, s.ok(line), "but some have Age", line)
		}
		require.NotContains(t, s.ok("select * where Age > 90 or other = 1"), "warning")
	})
}
