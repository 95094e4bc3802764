package command

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/fakekv"
)

// orders fills temp with the orders 00 to 39 of four customers. The even ones are open, and each total is ten times the number.
func (s *testShell) orders() {
	for i := range 40 {
		s.kv.Put("temp", fmt.Append(nil, "c", i%4), fmt.Appendf(nil, "%02d", i), fmt.Appendf(nil, `{"status":%q,"total":%d}`, []string{"open", "paid"}[i%2], 10*i))
	}
	s.ok("index create temp by_status status total")
}

func TestQueryFindsRecords(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.orders()
		for flags, want := range map[string]string{
			`--where 'status = "open" and total > 300' --reverse --limit 3`:   "38 36 34",
			`--where 'status = ? and total < ?' --args '["paid", 40]'`:        "01 03",
			`--index by_status --where 'total < 40'`:                          "00 02 01 03",
			`--index by_status --from 08 --to 10`:                             "08 10 09",
			`--hash_key c1 --prefix 1 --where 'status = ?' --arg paid`:        "13 17",
			`--hash_key c1 --below 09 --reverse`:                              "05 01",
			`--scan --where 'total = 70'`:                                     "07",
			`--where 'status = ?' --arg '" or exists($value) or status = "x'`: "",
		} {
			assert.Equal(t, want, s.cells("sort_key", "query "+flags), flags)
		}
		require.Equal(t, "20", s.cells("count", `query --where 'status = "open"' --count`))
		require.Contains(t, s.ok(`query --hash_key c1 --limit 1 --fields 'total,$value["a"]' --fields '$value["b,c"]' --raw`), `=> {"total":10}`)
		require.Contains(t, s.ends(ExitFailed, "query --where 'total = 70'"), "--scan")
		require.Contains(t, s.ends(ExitFailed, "query --index by_total"), "index list")
		s.Table = "other"
		require.Equal(t, "40", s.cells("count", "query temp --index by_status --count"))
		require.Equal(t, "other", s.Table)
	})
}

func TestQueryGoesOnAtItsCursorAndWithMore(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.orders()
		const open = `query --where 'status = "open"'`
		cursor := " --cursor " + s.object(open + " --limit 17")["cursor"].(string)
		require.Equal(t, "34 36 38", s.cells("sort_key", open+cursor))
		s.rejects(map[string]string{open + " --reverse" + cursor: "another query"})

		s.Interactive, s.Printer.Screen = true, func() (int, int) { return 200, 12 }
		shown := s.ok(open)
		require.Less(t, strings.Count(shown, "=>"), 8)
		for page := shown; strings.Contains(page, "type more"); shown += page {
			page = s.ok("more")
		}
		for i := 0; i < 40; i += 2 {
			assert.Equal(t, 1, strings.Count(shown, fmt.Sprintf(`"%02d" =>`, i)), i)
		}
		require.Contains(t, s.ok(open), "type more")
		s.ok(`query --where 'status = "lost"'`)
		require.Equal(t, "No more results.", s.ok("more"))
	})
}

func TestUpdateChangesFields(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`set k s '{"status":"open","n":1,"old":0}' 1h`)
		s.ok(`update k s --if 'status = ?' --append '? to tags' --remove old --set 'status = ?, n += 2' --arg open --arg file:x --arg 7`)
		require.Equal(t, `{"status":"7","n":3,"tags":["file:x"]}`, s.ok("get k s -o raw"))
		require.InDelta(t, 3600, s.object("ttl k s")["ttl_seconds"], 1)
		require.Contains(t, s.ends(ExitNotFound, `update k s --set 'n = 0' --if 'n > 3'`), "did not hold")
		require.Contains(t, s.ends(ExitFailed, `update k s --set 'status += 1'`), "not a number")
		require.Equal(t, "Not found", s.ends(ExitNotFound, `update k new --set 'n += 1'`))
		require.Contains(t, s.ok(`update k new --set 'n += 1' --create --show --raw`), `=> {"n":1}`)

		const move = `transaction if k s where 'n >= ?' update k s 'n -= ?' upsert l s 'n += ?' --args '[2, 2, 2]'`
		s.ok(move)
		require.Contains(t, s.ends(ExitNotFound, move), "must match n >= 2")
		require.Contains(t, s.ends(ExitNotFound, "transaction update l s 'n -= 1' update typo s 'n += 1'"), "upsert")
		require.Equal(t, `{"n":2}`, s.ok("get l s -o raw"))
	})
}

func TestMistakesInExpressionsAreLocatedAndSendNothing(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.rejects(map[string]string{
			"query --where 'status = open'":                      "--where: at position 10 of the expression, near `open`",
			"scan --where 'a = 1 and'":                           "at the end of the expression",
			"changes --where 'a ='":                              "--where: at the end",
			"update k s --set 'a = 1' --if 'b ~ 2'":              "--if: at position 3",
			"transaction set k s v if k s where 'a = b'":         "step 2: at position 5",
			"transaction update k s a":                           "step 1: at the end",
			"query --fields a,b..c":                              `--fields "b..c": at position 3`,
			"index create temp x 'a['":                           "at the end",
			"index create temp x a b c d e":                      "1 to 4 paths",
			"clear_data --yes --where ''":                        "empty",
			"clear_data --yes --arg x":                           "too many values for the ?",
			"clear_data --yes --where 'a = 1' --where 'b = 1'":   "more than once",
			"update k s --set 'a = 1' --if 'a = 1' --if 'b = 1'": "more than once",
			"update k s --set 'a = 1' --if ''":                   "empty",
			"update k s --if 'a = 1'":                            "nothing to change",
			"count k --where 'a = ?'":                            "without a value",
			"count '' --where 'a = 1'":                           "hash key is empty",
			"query --scan --hash_key ''":                         "empty",
			"query --where 'a = ?' --args 1":                     "JSON array",
			"query --where 'a = ?' --args '[1]' --arg 1":         "cannot be combined",
		})
		for _, rpc := range []string{frame.RPCArionSelect, frame.RPCArionTxn, frame.RPCArionTransact, frame.RPCArionChanges, frame.RPCArionWipe} {
			assert.Zero(t, s.kv.Count(rpc), rpc)
		}
	})
}

func TestWhereFiltersEveryListing(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.orders()
		const where = " --where 'total > ? and total < 250' --args '[100]'"
		for line, want := range map[string]string{
			"scan c1": "13 17 21", "scan c1 --reverse --limit 2": "21 17", "hash_scan c1 13 21 -a false -b true": "17 21", "full_scan --suffix 1 --sort sort_key": "11 21",
			"multi_get_range c1 --reverse --limit 2": "17 21", "scan c1 --value_suffix 70}": "17",
		} {
			assert.Equal(t, want, s.cells("sort_key", line+where), line)
		}
		require.Equal(t, false, s.object("multi_get_range c1 --limit 2" + where)["completed"])
		require.Equal(t, true, s.object("multi_get_range c1 --limit 3" + where)["completed"])
		require.Equal(t, "21", s.cells("sort_key", "scan c1"+where+" --cursor "+s.object("scan c1 --limit 2" + where)["cursor"].(string)))
		require.Equal(t, "3", s.ok("count c1"+where))
		require.Equal(t, "14", s.cells("count", "scan --count"+where))
		require.Equal(t, "14", s.cells("count", "count_data"+where))
		s.ok("clear_data --yes" + where)
		require.Equal(t, 26, s.kv.Len("temp"))

		s.ok("envs set changes.keep 1h")
		require.Contains(t, s.ok("changes --copy -n 1 --where 'total = 390'"), `"39"`)
	})
}

func TestValuesAreFilteredAtServersThatCan(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("multi_set k a 42 b 42.0 c hex:ff00 d 142")
		filters := map[string]string{"--value_equals 42": "a", "--value_prefix 42": "a b", "--value_suffix 42": "a d", "--value_contains hex:00": "c", "--value_contains ''": "a b c d"}
		for filter, want := range filters {
			assert.Equal(t, want, s.cells("sort_key", "scan --no_value "+filter), filter)
		}
		require.Zero(t, s.kv.Count(frame.RPCArionScan)+s.kv.Count(frame.RPCGetScanner))
		asked := s.kv.Count(frame.RPCArionSelect)
		require.Equal(t, "2", s.cells("count", "count_data --value_prefix 42 --rate 1000"))
		require.Equal(t, asked, s.kv.Count(frame.RPCArionSelect), "the rate counts every record")
		require.Empty(t, s.cells("sort_key", "scan --value_contains "+strings.Repeat("x", 1<<17)), "too long for an expression")

		s.refuse(frame.RPCArionSelect, "ERR_HANDLER_NOT_FOUND")
		for filter, want := range filters {
			assert.Equal(t, want, s.cells("sort_key", "scan --no_value "+filter), filter)
		}
	})
}

func TestRareMatchMayTakeLongerThanTheTimeout(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.fill("k", 100, "1")
		s.kv.Script(fakekv.Match{RPC: frame.RPCArionSelect}, 0, fakekv.Action{Delay: 2 * time.Second})
		for _, line := range []string{"scan --value_contains 2", "query --scan --where '$value = 2'"} {
			assert.Equal(t, true, s.object(line)["completed"], line)
		}
	})
}

func TestIndexCommandsOnOtherModelsAndSilentShards(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.orders()
		s.ok("table create b --model bins")
		require.Contains(t, s.ends(ExitFailed, "index create b x a"), `table "b" has the model bins`)
		s.kv.Script(fakekv.Match{RPC: frame.RPCArionSelect}, 0, fakekv.Action{Silence: true})
		require.Regexp(t, `by_status +status total +- +unknown`, s.ok("index list"))
		require.Contains(t, s.ends(ExitInDoubt, "index create temp by_total total"), "job wait")
	})
}

// selects has all shards give their own answers to the requests of one mode.
func (s *testShell) selects(mode kv.SelectMode, answer func(*kv.Select) (page kv.Selected, rows []byte)) {
	s.kv.Script(fakekv.Match{RPC: frame.RPCArionSelect}, 0, fakekv.Action{Answer: func(_ *fakekv.Node, args []byte) frame.Message {
		var request base.Blob
		assert.NoError(s.t, frame.Decode(args, &request))
		q, err := kv.DecodeSelect(request.Data)
		if !assert.NoError(s.t, err) || q.Mode != mode {
			return nil
		}
		page, rows := answer(q)
		page.Shard, page.IndexID = q.Slots, 1
		return base.BlobOf(append(page.AppendTo([]byte{0}), rows...))
	}})
}

func TestBuildOfAnIndexShowsItsProgress(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		began := time.Now()
		s.selects(kv.SelectProgress, func(*kv.Select) (kv.Selected, []byte) {
			return kv.Selected{Built: uint32(time.Since(began)/time.Minute) * key.SlotCount / 2}, nil
		})
		s.ok("index create temp x a --no_wait")
		require.Equal(t, "building,0", s.cells("state,percent", "index list"))
		s.Printer.Quiet = false
		require.Contains(t, s.ok("index create temp x a"), "index:temp/x: building, 50 %")
	})
}

// buildsFor has every index unfinished for a while, and returns when that ends.
func (s *testShell) buildsFor(d time.Duration) time.Time {
	ready := time.Now().Add(d)
	s.selects(kv.SelectProgress, func(*kv.Select) (kv.Selected, []byte) {
		if time.Now().Before(ready) {
			return kv.Selected{}, nil
		}
		return kv.Selected{Built: key.SlotCount}, nil
	})
	return ready
}

func TestBusyShardDoesNotEndTheWaitForAnIndex(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.kv.Script(fakekv.Match{RPC: frame.RPCArionSelect}, 500, fakekv.Action{Error: "ERR_BUSY"})
		require.Contains(t, s.ok("index create temp x a"), "is ready")
	})
}

func TestVerifyFailsOnAMissingRecord(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.orders()
		s.selects(kv.SelectMissing, func(q *kv.Select) (kv.Selected, []byte) {
			if q.Slots.From > 0 {
				return kv.Selected{}, nil
			}
			return kv.Selected{Count: 1}, kv.RowEncoder{}.AppendRecord(nil, key.AppendStored(nil, []byte("c1"), []byte("05")), new(kv.Record))
		})
		require.Regexp(t, `(?s)is missing 1 record.*"c1" : "05"`, s.ends(ExitFailed, "index verify temp by_status"))
	})
}

func TestIndexesAreCompleted(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.orders()
		s.ok("index create other by_city city")
		for line, want := range map[string]string{
			"index": "create drop list verify", "index create": "other temp", "index drop other": "by_city", "index verify temp": "by_status",
			"query": "other temp", "query --index": "by_status", "query other --scan --index": "by_city", "query --table other --index": "by_city",
		} {
			assert.Equal(t, want, strings.Join(s.Complete(strings.Fields(line), ""), " "), line)
		}
		require.Equal(t, []string{"--where"}, s.Complete([]string{"scan"}, "--wh"))
	})
}

func TestScanCursorKeepsItsFilterOrIsRefused(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("multi_set k a 1x b 2 c 3x d x4 e 5x")
		for filter, rest := range map[string]string{` --where 'contains($value, "x")'`: "c d e", " --value_contains x": "c d e", " --value_suffix x": "c e"} {
			cursor, token := s.positionsAfter("scan k --limit 1" + filter)
			for _, position := range []string{cursor, token} {
				assert.Equal(t, rest, s.cells("sort_key", "scan k"+filter+position), filter)
				s.rejects(map[string]string{"scan k --where '$value = 2'" + position: "comes from a scan with a different"})
			}
			s.rejects(map[string]string{"scan k" + token: "comes from a scan with a different"})
			assert.Equal(t, rest, s.cells("sort_key", "scan k"+cursor), filter)
		}
	})
}

// Release 0.11.0 asked the servers for the values that contain a suffix, and marked such a cursor.
func TestMarkedCursorContinues(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("multi_set k a 1x b x2 c 3x d x4 e 5x")
		marked := s.object("scan k --limit 1 --value_contains x")["cursor"].(string) + ".dd644899"
		const scan = "scan k --value_suffix x --cursor "
		require.Equal(t, "c e", s.cells("sort_key", scan+marked))
		next := s.object(scan + marked + " --limit 1")["cursor"].(string)
		require.Equal(t, "e", s.cells("sort_key", scan+next))
		s.rejects(map[string]string{"scan k --cursor " + marked: "repeat that scan's"})
	})
}

// positionsAfter returns the flags that continue a scan: by its cursor, and by its page token.
func (s *testShell) positionsAfter(scan string) (cursor, token string) {
	cursor = s.object(scan)["cursor"].(string)
	s.Printer.Quiet = false
	token = regexp.MustCompile(`cursor: (\S+)`).FindStringSubmatch(s.ok(scan))[1]
	s.Printer.Quiet = true
	return " --cursor " + cursor, " --cursor " + token
}

func TestReleasedMarkAdmitsOnlyItsFilter(t *testing.T) {
	released := []struct{ filter, mark, rest string }{ // as release 0.11.0 prints them
		{`--value_suffix x`, ".dd644899", "c e"},
		{`--value_contains x`, ".22519e0b", "b c d e"},
		{`--where '$sort_key != "c"'`, ".59d15504", "b d e"},
		{`--where '$sort_key != "c"' --value_suffix x`, ".4b8c408b", "e"},
	}
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("multi_set k a 1x b x2 c 3x d x4 e 5x")
		cursor, token := s.positionsAfter("scan k --limit 1")
		for _, position := range []string{cursor, token} {
			for _, first := range released {
				for _, next := range released {
					line := "scan k " + next.filter + position + first.mark
					if next == first {
						require.Equal(t, first.rest, s.cells("sort_key", line))
					} else {
						s.rejects(map[string]string{line: "a different value filter"})
					}
				}
			}
		}
	})
}

func TestCursorStaysWithAPatternTooLongForAnExpression(t *testing.T) {
	long := strings.Repeat("x", 65<<10)
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("multi_set k a " + long + " b short c " + long)
		for _, scan := range []string{"scan k --no_value", "scan k --no_value --where 'exists($value)'"} {
			filtered := scan + " --value_prefix " + long
			cursor, token := s.positionsAfter(filtered + " --limit 1")
			for _, position := range []string{cursor, token} {
				require.Equal(t, "c", s.cells("sort_key", filtered+position))
				s.rejects(map[string]string{scan + position: "different value filter", filtered + "y" +
					position: "different value filter"})
			}
		}
	})
}

func TestNamedIndexSaysThatItReturnsOnlyItsOwnRecords(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.orders()
		s.Printer.Quiet = false
		const query = "query --index by_status --where "
		require.Contains(t, s.ok(query+"'not exists(status)'"), "only its own records")
		require.Contains(t, s.ok(query+"'not exists(note)' --count"), "only its own records")
		require.NotContains(t, s.ok("query --scan --where 'exists(status)'"), "only its own records")
	})
}

func TestUnquotedExpressionGetsAdvice(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.rejects(map[string]string{
			"query temp --where total = 1":            "single quotes, as in --where",
			"update k s --set total = 1":              "single quotes, as in --set",
			"update k s --set 'a = 1' --if total = 1": "single quotes, as in --if",
		})
		require.NotContains(t, s.ends(ExitUsage, "query temp other --where 'total = 1'"), "single quotes")
	})
}
