package command

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

// documents stores the values under the hash key h, with the sort keys 0, 1 and so on.
func (s *testShell) documents(values ...string) {
	for i, value := range values {
		s.kv.Put("temp", []byte("h"), fmt.Append(nil, i), []byte(value))
	}
}

// matches requires that each change is not refused, and selects the given number of records.
func (s *testShell) matches(changes map[string]int) {
	s.t.Helper()
	for line, want := range changes {
		var plan map[string]any
		s.ok(line + " --dry-run --strict -o json") // an accepted mistake is still printed to standard error
		require.NoError(s.t, json.Unmarshal(s.out.Bytes(), &plan), line)
		assert.InDelta(s.t, want, plan["matched"], 0, line)
	}
}

// advisedFilter returns the filter that a refusal advises.
func (s *testShell) advisedFilter(line, code string) string {
	s.t.Helper()
	_, advice, _ := strings.Cut(s.refuses(line, code), "use the filter ")
	filter, _, found := strings.Cut(advice, " ["+code+"]")
	require.True(s.t, found, line)
	return filter
}

func TestTimeBoundsAndStringsThatAreNoTimes(t *testing.T) {
	scenario(t, "blanks", func(t *testing.T, s *testShell) {
		s.documents(`{"at":"1990-01-01T00:00:00Z","no":""}`, `{"at":""}`, `{"at":"NA"}`, `{"at":"never"}`,
			`{"at":"2131-03-02 16:00:00 +0000 UTC"}`, `{"at":"2131-03-02T08:00:00-08:00[America/Los_Angeles]"}`)
		filter := s.advisedFilter(`delete from temp where not (at > now() - 7d) --yes`, "type-mismatch")
		s.refuses(`delete from temp where at not between '2000-01-01' and '2200-01-01' --yes`, "type-mismatch")
		s.matches(map[string]int{
			"delete from temp where " + filter:                   1,
			`delete from temp where at < '2131-03-02T12:00:00Z'`: 1,
			`delete from temp where at >= '2026-01-01'`:          3,
			`delete from temp where no < '2026-01-01'`:           0,
		})
	})
	scenario(t, "partial bounds", func(t *testing.T, s *testShell) {
		s.documents(`{"at":"2019-05-01","n":"9"}`, `{"at":"","n":"10"}`, `{"at":"NA"}`, `{"at":"2031-03"}`)
		s.refuses(`delete from temp where at < '2025-01' --yes`, "time-format")
		s.refuses(`delete from temp where at >= '2025' --yes`, "time-format")
		assert.Contains(t, s.refuses(`delete from temp where n < 10 --yes`, "type-mismatch"), "to_number(n)")
		assert.Contains(t, s.refuses(`delete from temp where at < 1893456000 --yes`, "type-mismatch"), "epoch(at)")
		s.matches(map[string]int{
			`delete from temp where at >= '2019' and at < '2032'`: 2, `delete from temp where n < '2025'`: 1,
			`delete from temp where to_number(n) < 10`: 1,
		})
	})
	scenario(t, "local dates", func(t *testing.T, s *testShell) {
		s.documents(`{"de":"10.07.2023","us":"03/25/2031","v":"10.11.12","zip":"20095","name":"Ada"}`,
			`{"de":"25.03.2020","us":"01/15/2019 10:00","v":"9.1.0","zip":"80331","name":"Eve"}`, `{"de":""}`)
		for _, where := range []string{
			`de < '2021-01-01'`, `us < '2025-01-01T00:00:00Z'`, `de < '20.01.2021'`, `us < '2025'`, `de > now() - 7d`,
		} {
			assert.Contains(t, s.refuses("delete from temp where "+where+" --yes", "time-format"), "local dates")
			assert.Contains(t, s.ok("select * from temp where "+where), "local dates")
		}
		s.matches(map[string]int{
			`delete from temp where de = '10.07.2023'`: 1, `delete from temp where ends_with(de, '2020')`: 1,
			`delete from temp where v < '2'`: 1, `delete from temp where zip < '3'`: 1,
			`delete from temp where name < 'B'`: 1,
		})
	})
}

func TestFieldThatIsStoredOnlyWithAnotherType(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.documents(`{"id":7,"ts":1893456000,"paid":"true","qty":2,"price":"3","tags":["a"],"status":"open","mixed":1}`,
			`{"id":8,"mixed":"1","lines":[{"n":"1"}],"on":true}`)
		for _, where := range []string{
			`id = '7'`, `ts < '2026-12-11'`, `paid`, `qty * price > 1`, `tags = 'a'`, `lines[*].n = 1`,
			`time(ts) < now()`,
			`id > $value.price`,
		} {
			s.refuses("delete from temp where "+where+" --yes", "type-mismatch")
			assert.Contains(t, s.ok("select * from temp where "+where+" -o json"), "[type-mismatch]", where)
		}
		assert.Contains(t, s.refuses(`delete from temp where temp.status = 'open' --yes`, "misspelt-field"),
			"write status")
		assert.Contains(t, s.ok(`select * from temp where temp.status = 'open'`), "did you mean status?")
		s.refuses(`delete from temp where not on --yes`, "missing-field")
		s.refuses(`delete from temp where qty * price != 1 --yes`, "missing-field")
		s.matches(map[string]int{
			`delete from temp where id = 9`: 0, `delete from temp where unused = 9`: 0,
			`delete from temp where mixed = '2'`:        0,
			`delete from temp where id = 7 or id = '7'`: 1, `delete from temp where on`: 1,
			`delete from temp where to_timestamp(ts) > '2026-12-11'`: 1, `delete from temp where tags[*] = 'a'`: 1,
			`update temp set id = 7 where id = '7'`: 0, `delete from temp where coalesce(qty, 0) * id != 14`: 1,
		})
	})
}

func TestCaseTermsAndArraysOfAnUpdateAreChecked(t *testing.T) {
	scenario(t, "orders", func(t *testing.T, s *testShell) {
		s.documents(`{"total":120,"zip":"20095","lines":[{"qty":1}]}`, `{"total":7,"zip":"80331"}`)
		const all = " where total > 0"
		s.refuses(`update temp set tier = case when amount > 100 then 1 else 2 end`+all+" --yes", "misspelt-field")
		s.refuses(`update temp set area = case when zip = 20095 then 1 else 2 end`+all+" --yes", "type-mismatch")
		s.refuses(`update temp set items[*].qty = 0`+all+" --yes", "misspelt-field")
		s.matches(map[string]int{
			`update temp set tier = case when total > 100 then 1 else 2 end` + all:  2,
			`update temp set tier = case when rank is null then 1 else 2 end` + all: 2,
			`update temp set lines[*].qty = 0` + all:                                2,
		})
	})
}

func TestEmptyReadExaminesOnePageMore(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.documents(strings.Fields(strings.Repeat(`{"id":7} `, 3000))...)
		requests := func(line string) int {
			before := s.kv.Count(frame.RPCArionSelect)
			s.ok(line)
			return s.kv.Count(frame.RPCArionSelect) - before
		}
		const read = `query --hash_key h --where 'id = "7" and other = 1'`
		require.Equal(t, requests(read+" --cursor ''")+1, requests(read))
		require.Contains(t, s.errs.String(), "another type")
	})
}

func TestUpdateThatWouldFailIsRefused(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.documents(`{"price":7,"qty":3,"fee":1,"total":1,"tags":[],"lines":[{"n":1}],"at":"2100-01-01"}`,
			`{"price":7,"qty":0,"fee":null,"total":10,"tags":"a","lines":[{"n":1},{}],"at":"2100-01-01"}`)
		const gross = "update temp set gross = price * qty + fee remove price, qty where "
		filter := s.advisedFilter(gross+"price > 0", "update-fails")
		for change, cause := range map[string]string{
			"total = price * qty + fee": "fee", "total = qty * unit_price": "unit_price", "unit = total / qty": "zero",
			"$expires = time(placed_at) + 30d": "placed_at", "lines[*].m = lines[*].n * 2": "lines[*].n",
			"tags += 1":                     "tags",
			"total = coalesce(tags * 2, 0)": "tags", "price.net = 1": "parent", "seen = 1 append 1 to tags": "array",
		} {
			assert.Contains(t, s.refuses("update temp set "+change+" where price > 0", "update-fails"), cause)
		}
		s.refuses("update temp set cost = $value.unit_price where price > 0", "update-fails")
		s.refuses("update temp set total = $value.unit_price where price > 0", "misspelt-field")
		s.refuses("update temp rename unit_price to cost where price > 0", "misspelt-field")
		s.matches(map[string]int{
			gross + filter: 1, gross + "price > 0 limit 1": 1,
			"update temp set total = price + if_not_exists(tip, 0), n += 1, peak = max(peak, qty) where price > 0": 2,
			"update temp set lines[*].vat = 20 where price > 0":                                                    2,
		})
		for _, line := range []string{"update h 1 --set 'total = price + fee'",
			"transaction update h 1 'total = price + fee'"} {
			assert.Contains(t, s.ends(ExitRefused, line), "--accept update-fails:fee")
		}
		assert.Contains(t, s.ends(ExitRefused, "update temp set a = fee + 1, b = total / qty where price > 0 "+
			"--accept update-fails:qty"), "update-fails:fee")
		s.ok(`transaction update h 1 'fee = 2' update h 1 'total = price + fee'`)
	})
}

func TestAcceptanceNamesItsField(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.documents(`{"state":"old","status":"open"}`)
		for _, test := range []string{"legal_hold is null", "legal_hold != true",
			"coalesce(legal_hold, false) = false"} {
			line := "delete from temp where state = 'old' and " + test
			out := s.refuses(line+" --yes", "missing-field")
			assert.Contains(t, out, "--accept missing-field:legal_hold")
			assert.NotContains(t, out, "exists(legal_hold)")
			assert.Contains(t, s.refuses(line+" and staus != 'open' --yes --accept missing-field:legal_hold",
				"missing-field"),
				"did you mean status?")
			s.matches(map[string]int{line + " --accept missing-field": 1,
				line + " --accept missing-field:legal_hold": 1})
		}
		s.refuses(`delete from temp where "legal hold" is null --yes`, "missing-field")
	})
}

func TestNewSpellingOfAField(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.documents(`{"customerId":1,"status":"open","lines":[{"vat":1}]}`, `{"customerId":2}`)
		assert.Contains(t, s.ends(ExitRefused, `transaction update h 1 'n = 1' update h 0 'Status = "x"'`),
			"[misspelt-field]")
		s.refuses(`update temp set lines[*].VAT = 20 where customerId = 1`, "misspelt-field")
		s.matches(map[string]int{`update --where 'exists(customerId)' --set 'customer_id = $value.customerId'`: 2})
		s.ok(`update h 0 --set 'customer_id = $value.customerId'`)
		s.ok(`transaction update h 0 'fresh = 1' upsert g 0 'Status = "x"'`)
	})
}

func TestFilterAtTheLimitIsChecked(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.documents(`{"n":1}`)
		line := "delete from temp where " + strings.Repeat("n != 2 and ", 63)
		s.refuses(line+"m != 2 --yes", "missing-field")
		s.matches(map[string]int{line + "n != 3": 1})
	})
}

func (s *testShell) sortKeys(hashKey string, keys ...string) {
	for _, key := range keys {
		s.kv.Put("temp", []byte(hashKey), []byte(key), []byte("1"))
	}
}

func TestTimestampsBoundSortKeysAsTimes(t *testing.T) {
	const day = "2027-01-09T"
	for _, decimals := range []string{"", ".000", ".000000000"} {
		simulate(t, func(t *testing.T, s *testShell) {
			var keys []string
			for _, clock := range []string{"21:55", "22:00", "22:55", "23:00", "23:05"} {
				keys = append(keys, day+clock+":00"+decimals+"Z")
			}
			for bounds, want := range map[string][]string{
				" --from " + day + "22:00:00Z --below " + day + "23:00:00Z":       keys[1:3],
				" --from " + day + "22:00:00.0Z --to " + day + "23:00:00.000000Z": keys[1:4],
				" --from " + day + "23:00:00+01:00 --below 2027-02":               keys[1:],
			} {
				s.sortKeys("h", keys...)
				for _, verb := range []string{"scan h", "hash_scan h", "multi_get_range h", "query --hash_key h"} {
					assert.Equal(t, strings.Join(want, " "), s.cells("sort_key", verb+bounds), verb+bounds)
					assert.Empty(t, s.errs.String())
				}
				for _, verb := range []string{"count h", "count_data --hash_key h", "scan h --count"} {
					assert.Contains(t, strings.Fields(s.ok(verb+bounds)), fmt.Sprint(len(want)), verb+bounds)
				}
				s.ok("export out.jsonl --hash_key h" + bounds)
				assert.Equal(t, len(want), strings.Count(s.read("out.jsonl"), day), bounds)
				require.NoError(t, os.Remove("out.jsonl"))
				cursor := s.object("scan h --limit 1" + bounds)["cursor"].(string)
				assert.Equal(t, strings.Join(want[1:], " "), s.cells("sort_key", "scan h --cursor "+cursor+bounds))
				assert.Equal(t, strings.Join(want[1:], " "), s.cells("sort_key", "scan h --cursor "+cursor))
				assert.Contains(t, s.ok("multi_del_range h --dry-run"+bounds), fmt.Sprint(len(want), " records"))
				assert.InDelta(t, len(want), s.object("multi_del_range h" + bounds)["deleted"], 0, bounds)
				assert.Equal(t, len(keys)-len(want), s.kv.Len("temp"))
				assert.InDelta(t, 0, s.object("count h" + bounds)["count"], 0, bounds)
			}
			s.sortKeys("h", keys...)
			assert.Equal(t, keys[2], s.cells("sort_key", "multi_get_range h "+keys[1]+" '' -a false --limit 1"))
		})
	}
}

func TestRangeDeleteByTime(t *testing.T) {
	scenario(t, "a bound that is also a key", func(t *testing.T, s *testShell) {
		s.sortKeys("h", "2031-03-02T10:00:00.5Z", "2031-03-02T10:00:00Z", "2031-03-02T10:00:01Z")
		s.ok(`delete from temp where $hash_key = 'h' and $sort_key > '2031-03-02T10:00:00Z' --yes`)
		require.Equal(t, "2031-03-02T10:00:00Z", s.cells("sort_key", "scan h"))
	})
	scenario(t, "keys that are not adjacent", func(t *testing.T, s *testShell) {
		s.sortKeys("h", "2031-03-02T10:00:00.25Z", "2031-03-02T10:00:00.75Z", "2031-03-02T10:00:00Z")
		require.InDelta(t, 2, s.object("multi_del_range h --below 2031-03-02T10:00:00.5Z")["deleted"], 0)
		require.Equal(t, "2031-03-02T10:00:00.75Z", s.cells("sort_key", "scan h"))
	})
	scenario(t, "keys that are no times", func(t *testing.T, s *testShell) {
		s.sortKeys("h", "1893456000", "2024-03-02/17")
		s.refuses("multi_del_range h --below 2025-01-01T00:00:00Z", "time-format")
		s.refuses("multi_del_range h '' 2025-01-01", "time-format")
		filter := s.advisedFilter("delete from temp where $sort_key < '2025-01-01' --yes", "time-format")
		s.matches(map[string]int{"delete from temp where " + filter: 0})
		require.InDelta(t, 1, s.object("multi_del_range h 2024-01-01 2025-01-01")["deleted"], 0)
		require.InDelta(t, 1, s.object("multi_del_range h '' 1900000000")["deleted"], 0)
	})
	scenario(t, "keys in a third zone", func(t *testing.T, s *testShell) {
		s.sortKeys("h", "2031-03-02T08:00:00-08:00")
		filter := s.advisedFilter("multi_del_range h --below 2031-03-02T12:00:00Z", "time-format")
		s.matches(map[string]int{"delete from temp where " + filter: 0})
		require.InDelta(t, 0, s.object("multi_del_range h --below 2031-03-02T04:00:00-08:00")["deleted"], 0)
		require.InDelta(t, 1, s.object("multi_del_range h --below 2031-03-02T17:00:00Z")["deleted"], 0)
	})
	scenario(t, "no right to read", func(t *testing.T, s *testShell) {
		s.sortKeys("h", "2031-03-02T09:59:59.999Z", "2031-03-02T10:00:00.000Z")
		s.kv.Script(fakekv.Match{RPC: frame.RPCArionSelect}, 0, fakekv.Action{Error: code.ACLDeny.String()})
		assert.Contains(t, s.ends(ExitRefused, "multi_del_range h --no_count --to 2031-03-02T10:00:00Z"),
			"[time-format]")
		s.ok("multi_del_range h --no_count --below 2031-03-02T10:00:00Z")
		require.Equal(t, "2031-03-02T10:00:00.000Z", s.cells("sort_key", "multi_get h"))
	})
}
