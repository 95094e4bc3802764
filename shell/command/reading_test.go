package command

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// onScreen puts a person at the prompt of a small terminal.
func (s *testShell) onScreen() {
	s.Interactive, s.Printer.Screen = true, func() (int, int) { return 200, 15 }
}

// pages runs a command, and then more for as long as that is offered. It returns the matches of a pattern.
func (s *testShell) pages(line, pattern string) (found []string) {
	for ; ; line = "more" {
		shown := s.ok(line)
		require.Less(s.t, strings.Count(shown, "\n"), 15)
		if found = append(found, regexp.MustCompile(pattern).FindAllString(shown, -1)...); !strings.Contains(shown, "type more") {
			return found
		}
		s.ok("use other")
	}
}

func TestMoreShowsEachRowOnce(t *testing.T) {
	for _, line := range []string{"scan", "scan k --reverse", "hash_scan k --limit 7", "multi_get k", "scan --sort -sort_key", "full_scan --columns sort_key,value"} {
		scenario(t, line, func(t *testing.T, s *testShell) {
			var want []string
			for i := range 45 {
				want = append(want, fmt.Sprint("row", i))
				s.ok("set k " + want[i] + " v")
			}
			require.NotContains(t, s.ok(line), "type more", "a pipe gets no pages")
			s.onScreen()
			require.ElementsMatch(t, want, s.pages(line, `row\d+`))
			require.Equal(t, "No more results.", s.ok("more"))
		})
	}
}

func TestMoreOnAnOrderedTable(t *testing.T) {
	for _, line := range []string{"scan", "scan --limit 7"} {
		scenario(t, line, func(t *testing.T, s *testShell) {
			var want []string
			for i := range 25 {
				want = append(want, fmt.Sprint("row", 10+i))
			}
			s.useOrdered(want...)
			s.onScreen()
			require.Equal(t, want, s.pages(line, `row\d+`))
		})
	}
}

func TestLiveScreensAreNotPaged(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.Interactive, s.Printer.Screen = true, func() (int, int) { return 200, 9 }
		for _, line := range []string{"top -n 3", "watch 1s table list -n 3"} {
			require.NotContains(t, s.ok(line), "type more", line)
		}
	})
}

// A cursor of -o json supplies the hash key that the command leaves out, also on later pages.
func TestMoreAfterACursor(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("batch_set k a row1 k b row2 k c row3 other a row4")
		cursor := s.object("scan k --limit 1")["cursor"].(string)
		s.onScreen()
		require.Equal(t, []string{"row2", "row3"}, s.pages("scan --limit 1 --cursor "+cursor, `row\d`))
	})
}

func TestShortCursorBelongsToItsScan(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("multi_set k a 1 b 2 c 3")
		s.Printer.Quiet = false
		cursor := " --cursor " + regexp.MustCompile(`cursor: (\S{1,30})\b`).FindStringSubmatch(s.ok("scan k --limit 1"))[1]
		require.Equal(t, "b c", s.cells("sort_key", "scan k -q"+cursor))
		for _, other := range []string{"scan", "scan u", "scan k --reverse", "scan k --to b", "scan k --prefix b", "scan k --table other"} {
			s.rejects(map[string]string{other + cursor: "comes from a scan with a different"})
		}
	})
}

func TestDocumentsAreShownAsJSON(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`multi_set k a '{"n":9007199254740993,"to":[{"city":"Oslo"}]}' b '{"n": 10}' c '{broken' d "[\"\u202e\"]"`)
		require.Equal(t, `"{\"n\": 10}"`, s.ok("get k b"))
		require.Equal(t, `{"n": 10}`, s.ok("get k b --raw"))
		require.Equal(t, "a,9007199254740993,Oslo b,10, c,,", s.cells("sort_key,value.n,value.to[0].city", "scan k --to c"))
		require.Equal(t, "b a", s.cells("sort_key", "scan k --to b --sort value.n"))
		s.onScreen()
		require.Equal(t, "{\n  \"n\": 10\n}", s.ok("get k b"))
		for _, shown := range []string{`=> {"n":10}`, `=> "{broken"`, `=> ["\u202e"]`} {
			require.Contains(t, s.ok("scan k"), shown)
		}
	})
}

func TestTableShowHasAllOnOneScreen(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("shard.list", twoShards)
		s.says("backup.plans", `[{"Name":"all","To":"file:b"},{"Name":"few","Tables":["other"],"Last":{"Error":"full"}}]`)
		s.says("backup.coverage", `{"Tables":[{"TableID":1,"Plan":"all","Backup":"20261217-030000-all","To":"file:b"}]}`)
		s.ok("envs set changes.keep 1h default_ttl 5")
		s.ok(`envs set records.indexes '[{"name":"by_city","paths":["city","age"]}]'`)
		s.ok("group create mailer")
		require.Contains(t, s.ok("table show"), "default_ttl = 5")
		require.Regexp(t, `(?s)shards +: 2\nsize_bytes +: 200 B\nsettings +: changes.keep = 3600\n +default_ttl = 5\nindexes +: by_city on city, age\n.*mailer: 0 workers.*to file:b, plan all\nprotection +: lost with the cluster: unknown`, s.ok("describe -o wide"))
		require.Regexp(t, `"settings":{"changes.keep":"3600","default_ttl":"5"},"indexes":\[{"name":"by_city","paths":\["city","age"\]}\],`+
			`"groups":\[{"lag_ms":\d+,"name":"mailer","workers":0}\],"last_backup":\[{"error":null,"plan":"all","time":"2.*Z","to":"file:b"}\]`, s.ok("table show -o json"))
		require.Contains(t, s.ok("table show other -o wide"), "plan few; its last attempt failed: full")
	})
}

func TestMaxAgeMayBeZero(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("set k s v")
		for _, zero := range []string{"0", "0s"} {
			require.Equal(t, s.ok("get k s"), s.ok("get k s --max_age "+zero))
		}
		s.rejects(map[string]string{"get k s --max_age=-1s": "not a duration", "get k s --timeout 0": "above zero"})
	})
}
