package command

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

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
			require.Equal(t, "There is no more.", s.ok("more"))
		})
	}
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
		s.says("backup.plans", fmt.Sprintf(`[{"Name":"all","To":"file:b","Last":{"Whole":%d}},{"Name":"few","Tables":["other"],"Last":{"Error":"full"}}]`, time.Now().Unix()))
		s.ok("envs set changes.keep 1h default_ttl 5")
		s.ok("group create mailer")
		require.NotContains(t, s.ok("table show"), "shards", "a pipe gets what it always got")
		require.Regexp(t, `(?s)shards +: 2\nsize_bytes +: 200 B\nsettings +: changes.keep = 3600\n +default_ttl = 5\n.*mailer: 0 workers.*to file:b, plan all$`, s.ok("describe -o wide"))
	})
}
