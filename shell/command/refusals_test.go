package command

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// refuses requires that a command changes nothing, that it names a code, and that the advised flags override it.
func (s *testShell) refuses(line, code string) string {
	s.t.Helper()
	before := s.records("temp")
	out := s.ends(ExitRefused, line)
	assert.Contains(s.t, out, "["+code+"]", line)
	require.Equal(s.t, before, s.records("temp"))
	_, advised, _ := strings.Cut(out, "unchanged, add ")
	assert.Contains(s.t, advised, code)
	s.ok(line + " --dry-run " + advised)
	return out
}

func TestChangeThatSelectsByAGapIsRefused(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`set u1 s '{"status":"paid","zip":"10115","on":true,"note":null,"tags":["a"],"items":[{"sku":"pen"}]}'`)
		for where, want := range map[string][2]string{
			`state != "paid"`:             {"missing-field", "no field state"},
			`hash_key <> "u1"`:            {"missing-field", "did you mean $hash_key?"},
			`temp.status <> "paid"`:       {"missing-field", "did you mean status?"},
			`STATUS not like "p%"`:        {"missing-field", "did you mean status?"},
			`not (on = false or x = 1)`:   {"missing-field", "no field x"},
			`Status is null`:              {"missing-field", "did you mean status?"},
			`not exists(archived)`:        {"missing-field", "no record has"},
			`items.sku != "pen"`:          {"missing-field", "did you mean items[*].sku?"},
			`items[*].SKU is null`:        {"missing-field", "did you mean items[*].sku?"},
			`status != $value.Status`:     {"missing-field", "no field Status"},
			`email not in (null)`:         {"missing-field", "no field email"},
			`not contains(labels, "a")`:   {"missing-field", "no field labels"},
			`time(zip) != "2031-03-02"`:   {"missing-field", "and exists(time(zip))"},
			`status != 1`:                 {"type-mismatch", "status has another type"},
			`zip not between 1 and 20000`: {"type-mismatch", "zip has another type"},
			`on != "true"`:                {"type-mismatch", "on has another type"},
			`tags != "a"`:                 {"type-mismatch", "[*]"},
			`note != "a"`:                 {"type-mismatch", "and note is not null"},
		} {
			for _, verb := range []string{"delete", "clear_data", "update --set 'n = 1'"} {
				assert.Contains(t, s.refuses(verb+" --yes --where '"+where+"'", want[0]), want[1])
			}
		}
		require.Contains(t, s.ok(`delete --yes --as_written --where 'STATUS != 1'`), "1 record deleted")
	})
}

func TestOneRecordWithoutTheFieldStopsAChange(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.fill("order", 300, `{"status":"open","tags":[],"on":true,"zip":1}`)
		s.ok(`multi_set z counter 7 spam '{"spam":true}'`)
		s.refuses(`update temp set sent = true where sent is null`, "update-fails") // the counter is no object
		assert.Contains(t, s.refuses(`delete from temp where status != "paid" --yes`, "missing-field"), `"z" : "counter"`)
		for line, matched := range map[string]int{
			`delete from temp where exists(status) and status != "paid"`:                     300,
			`delete from temp where status != "paid" or status is null`:                      302,
			`delete from temp where status is null`:                                          2,
			`delete from temp where status != null`:                                          300,
			`delete from temp where $sort_key != "counter" and (spam = true or zip != 2)`:    301,
			`delete from temp where zip = 1 and tags[*] != "a" and on != false`:              300,
			`delete from temp where zip = 1 and not contains(tags, "a") and size(tags) != 1`: 300,
			`delete from temp where zip = 1 and zip not in (2, "2")`:                         300,
			`delete from temp where state = "paid"`:                                          0,
			`delete temp --prefix s --hash_key order1 --where 'status != "paid"'`:            1,
			`delete temp --hash_key z --where 'status is null'`:                              2,
			`update temp set sent = true where sent is null`:                                 302,
			`update temp set home.city = 'a' where not exists(home)`:                         302,
			`update temp set zip = "1" where zip != "1"`:                                     302,
		} {
			if strings.HasPrefix(line, "update") {
				line += " --accept update-fails"
			}
			s.matches(map[string]int{line: matched})
		}
		s.ok(`clear_data --yes --hash_prefix order --where 'status != "paid"'`)
		require.Equal(t, 2, s.kv.Len("temp"))
	})
}

func TestUpdateOfTheTestedFieldMustFillTheGap(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`multi_set h 1 '{"zip":"10115","status":"paid","total":null,"shipper":"a"}' 2 '{"zip":"2","note":"a"}'`)
		assert.Contains(t, s.refuses(`update temp set zip = '0' where zip != 10115`, "type-mismatch"), `it is "10115"`)
		s.refuses(`update temp set zip += 1 where zip != 10115`, "type-mismatch")
		s.refuses(`update temp set state = 'x', zip = '0' where state != 'paid'`, "missing-field")
		require.Contains(t, s.refuses(`delete from temp where zip = '2' or note != 'b' --yes`, "missing-field"),
			`use the filter (zip = "2" or note != "b") and exists(note)`)
		s.refuses(`update temp --remove zip --where 'zip != 10115'`, "type-mismatch")
		assert.Contains(t, s.refuses(`update temp set staus = 'a' where staus != 'paid'`, "missing-field"), "mean status?")
		assert.Contains(t, s.refuses(`delete from temp where Note is null --yes`, "missing-field"), "mean note?")
		for _, change := range []string{
			"zip = 10115 where zip != 10115", "total = 5 where total != 5", "migrated = true where migrated != true",
			"shipped = true where shipped != true",
		} {
			assert.InDelta(t, 2, s.object("update temp set " + change + " --dry-run")["matched"], 0, change)
		}
	})
}

func TestBackfillOfAMisspeltFieldIsRefused(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`set h 1 '{"total":1,"send_at":1}'`)
		for _, where := range []string{"%s != 5", "%s is null", "not exists(%s)"} {
			update := func(field string) string {
				return "update temp set " + field + " = 5 where " + fmt.Sprintf(where, field)
			}
			for _, field := range []string{"totl", "toatl", "tottal"} {
				assert.Contains(t, s.refuses(update(field), "missing-field"), "mean total?")
			}
			for _, field := range []string{"sent_at", "totals", "subtotal"} {
				assert.InDelta(t, 1, s.object(update(field) + " --dry-run")["matched"], 0, update(field))
			}
		}
	})
}

func TestUpdateOfOneRecordRefusesAnotherSpelling(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`set h 1 '{"total":1}'`)
		for _, field := range []string{"Total", "temp.total"} {
			assert.Contains(t, s.ends(ExitRefused, "update h 1 --set '"+field+" = 0'"), "[misspelt-field]")
		}
		require.Equal(t, `{"total":1}`, s.ok("get h 1 -o raw"))

		s.ok(`update h 1 --set 'total = 2, fresh = 1'`)
		s.ok(`update h 1 --set 'Fresh = 1' --remove fresh`)
		s.ok(`update h 1 --set 'TOTAL = 1' --accept misspelt-field`)
		s.ok(`update g 1 --set 'Total = 3' --create`)
		s.ok(`update h 1 --set 'Total = 4'`) // now a field of another record
		require.JSONEq(t, `{"total":2,"Fresh":1,"TOTAL":1,"Total":4}`, s.ok("get h 1 -o raw"))
	})
}

func TestNamesThatDifferInASymbolAreDifferentFields(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`set h 1 '{"votes":{"😀":1,"+1":1,"A+":1,"B":1,"c++":1,"first name":1}}'`)
		update := func(name string) string { return `update h 1 --set 'votes["` + name + `"] = 1'` }
		for _, name := range []string{"😎", "-1", "1", "A-", "B-", "c#"} {
			s.ok(update(name))
		}
		for _, name := range []string{"C++", "first-name"} {
			assert.Contains(t, s.ends(ExitRefused, update(name)), "[misspelt-field]")
		}
	})
}

func TestSpellingsOfSQLAreRefused(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.Variables = map[string]string{"w": "paid"}
		s.ok(`set h 1 '{"id":1,"Age":3,"ship":"a","bill":"a","dir":"C:\\temp","email":"x","First name":"a",` +
			`"Home":{"zip":1},"_rev":1,"l":[1,2,3],"paid":true,"status":"paid"}'`)
		for line, code := range map[string]string{
			`update temp set age = 30 where id = 1`:                  "misspelt-field",
			`update temp set first_name = 'b' where id = 1`:          "misspelt-field",
			`update temp set home.city = 'b' where id = 1`:           "misspelt-field",
			`update temp set temp.id = 2 where id = 1`:               "misspelt-field",
			`delete from temp where "ship" <> "bill"`:                "field-as-string",
			`update temp set "ship" = "bill" where id = 1`:           "field-as-string",
			`update temp set Age = "bill" where id = 1`:              "field-as-string",
			`delete from temp where dir <> 'C:\temp'`:                "control-escape",
			`update temp set dir = 'C:\new' where id = 1`:            "control-escape",
			`delete from temp where status <> '${w}'`:                "unexpanded-variable",
			`update temp set remove l[0], set l[1] = 1 where id = 1`: "shifted-positions",
		} {
			s.refuses(line+" --yes", code)
			assert.NotContains(t, s.ok(line+" --dry-run --as_written"), "warning", line)
		}
		for _, line := range []string{
			`update temp set Age = 30, fresh = 1, rev = 2, home_zip = 3, value = 4, temp.other = 1 where id = 1`,
			`update temp set age = 30, remove Age where id = 1`,
			`update temp set ship = 'bill', email = null, note = "a\tb" where id = 1`,
			`update temp set status = "paid" where status = "paid" or status = "open"`,
			`update temp set ship = "email", channel = "email" where id = 1`,
			`delete from temp where ship <> $value["bill"]`, `delete temp --where 'ship <> "bill"'`,
			`delete from temp where dir <> 'C:\\temp' and ship <> 'O\'Brien'`, `delete from temp where status <> "paid"`,
		} {
			assert.NotContains(t, s.ok(line+" --dry-run --strict"), "warning", line)
		}
		s.rejects(map[string]string{"--title": "-- and a space"})
	})
}

func TestTimeInAnotherFormatStopsAChange(t *testing.T) {
	const midnight = `"2024-03-02T00:00:00.000000000Z"`
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`set b ` + midnight + ` '{"at":` + midnight + `,"day":"2024-03-02","local":"2024-03-02 01:00:00.500+01:00"}'`)
		s.ok(`multi_set c 1 '{"until":"never"}' 2 '{"until":"2024-03-02"}'`)
		for _, where := range []string{`at > "2024-03-02"`, `at <= "2024-03-02"`, `at in ("2024-03-02", "x")`} {
			assert.Contains(t, s.refuses("delete --yes --where '"+where+"'", "time-format"), "write "+midnight)
			assert.Contains(t, s.ok("select * where "+where), "write "+midnight)
		}
		for _, test := range []string{`< "now"`, `< "30d"`, `> "$SINCE"`, `> "1900000000"`, `< "3/2/2024"`, `< "May 2020"`} {
			assert.Contains(t, s.refuses("delete --yes --where 'day "+test+"'", "time-format"), "is not a time like")
		}
		for _, where := range []string{
			`at < ` + midnight, `at < "2024-03-01T00:00:00Z"`, `at < "2024-03-02T12:00:00Z"`, `at >= "2024-03-02"`,
			`day < "2025"`, `day < "2024-04"`, `day > ""`, `day < "~"`, `until < "never"`,
			`at < "2024-03-02T00:00:00Z"`, `at >= "2024-03-02T01:00:00+01:00"`, `day < "2024-03-02T00:00:00Z"`,
			`local < "2024-03-02T00:00Z"`, `day = "2024-03-02"`, `day <= "2024-03-02"`, `at > "2024-03-01"`,
		} {
			s.ok("delete --dry-run --strict --where '" + where + "'")
		}
		require.InDelta(t, 0, s.object("multi_del_range b '' 2024-03-02T00:00:00Z")["deleted"], 0)
		require.InDelta(t, 0, s.object("multi_del_range b '' " + midnight)["deleted"], 0)
		require.InDelta(t, 1, s.object("multi_del_range b '' 2024-03-02T00:00:01Z")["deleted"], 0)
	})
}

func TestRangeDeleteWithoutBoundsNeedsYes(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("multi_set h a 1 b 2")
		require.Contains(t, s.ends(ExitRefused, "multi_del_range h '' ''"), "--yes")
		s.rejects(map[string]string{"multi_del_range h --from -q": "requires a value"})
		require.Contains(t, s.ok("multi_del_range h '' '' --dry-run"), "2 records")
		s.ok("multi_del_range h '' '' --yes")
		require.Zero(t, s.kv.Len("temp"))
	})
}

func TestMultiGetPrintsEveryRecord(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		var keys []string
		for i := range 3500 {
			keys = append(keys, fmt.Sprintf("%04d", i))
			s.kv.Put("temp", []byte("h"), []byte(keys[i]), []byte("1"))
		}
		for line, want := range map[string][]string{
			"multi_get h": keys, "multi_get_sortkeys h": keys, "multi_get_range h --reverse": keys,
			"multi_get h " + strings.Join(keys, " "):   keys,
			"multi_get_range h --where '$value = 1'":   keys,
			"multi_get h --limit 3200":                 keys[:3200],
			"multi_get_range h --reverse --limit 3200": keys[300:],
		} {
			require.Equal(t, strings.Join(want, " "), s.cells("sort_key", line))
		}
	})
}

func TestLimitCountsTheRowsThatLikeShows(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("multi_set h a 1 b 2 c 9 d 9")
		for _, line := range []string{"scan h", "query --hash_key h"} {
			require.Equal(t, "c", s.cells("sort_key", line+" --like 9 --limit 1"))
			require.Contains(t, s.ends(ExitRefused, line+" --sort -value --limit 1"), "[partial-result]")
			require.Empty(t, s.out.String())
			require.Equal(t, "c d b a", s.cells("sort_key", line+" --sort -value --limit 10"))
			s.ok(line + " --sort -value --limit 1 --accept partial-result")
		}
		s.ends(ExitRefused, "select * from temp limit 1 --sort value")
	})
}

func TestCommandLineReadsNoFileAsAKeyOrValue(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("secret", "password")
		s.ok("multi_set h a file:secret b 2")
		s.write("cursor", s.object("scan h --limit 1")["cursor"].(string))
		s.CommandLine = true
		s.rejects(map[string]string{
			"set h k file:secret": "--literal", "get file:secret k": "< PATH", "scan --prefix file:secret": "--literal",
		})
		require.Equal(t, "b", s.cells("sort_key", "scan h --cursor file:cursor"))
	})
}
