package command

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestEnvironmentTurnsTheCheckOfFiltersOff(t *testing.T) {
	t.Setenv("ARION_AS_WRITTEN", "1")
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`set u1 s '{"status":1}'`)
		s.ends(ExitRefused, `delete --yes --where 'STATUS != 1' --as_written=false`)
		require.Contains(t, s.ok(`delete --yes --where 'STATUS != 1'`), "1 record deleted")
	})
}

func TestSlowedUpdateGoesOnAfterAnInterrupt(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.fill("k", 20, `{"n":0}`)
		const update = "update --where 'n >= 0' --set 'n += 1'"
		s.ctrlCAfter(2500 * time.Millisecond)
		out := s.ends(ExitInterrupted, update+" --rate 1")
		require.Contains(t, out, "interrupted")
		require.NotContains(t, out, "context canceled")
		require.Contains(t, out, "3 records updated")
		_, cursor, _ := strings.Cut(out, "--cursor ")
		s.rejects(map[string]string{update + " --cursor ''": "empty"})
		require.Contains(t, s.ok(update+" --cursor "+cursor), "17 records updated")
		require.Equal(t, "n 1", s.csv("select distinct n"))
	})
}

func TestAChangeWithALimitGoesOnAfterAnInterrupt(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.fill("k", 20, `{"n":0}`)
		for _, change := range []string{"update --where 'n = 0' --set 'n += 1'", "delete --where 'n = 0' --yes"} {
			s.ctrlCAfter(2500 * time.Millisecond)
			cursor := s.advisedFlags(ExitInterrupted, change+" --limit 5 --rate 1")
			s.ctrlCAfter(time.Hour)
			require.Contains(t, s.ok(change+" --limit 5 "+cursor), "2 records")
		}
		require.Equal(t, "c 10", s.csv("select count(*) as c where n = 0"))
	})
}

func TestKeyWithoutItsDollarGetsAHint(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const statement = `select * from temp where hash_key = "u1"`
		require.NotContains(t, s.ok(statement), "warning", "an empty table shows nothing about fields")
		s.ok(`set u1 s '{"n":1}'`)
		require.Contains(t, s.ok(statement), "did you mean $hash_key?")
		for _, verb := range []string{"query --scan", "scan", "delete --yes", "update --set 'n = 2'"} {
			for field, meant := range map[string]string{"hash_key": "$hash_key", "sortKey": "$sort_key", "value": "$value"} {
				assert.Contains(t, s.ok(verb+` --where '`+field+` = "u1"'`), "mean "+meant, verb)
				assert.NotContains(t, s.ok(verb+` --where '`+meant+` = "none"'`), "warning", verb)
			}
		}
		require.Equal(t, `{"n":1}`, s.ok("get u1 s -o raw"))
		require.NotContains(t, s.ok("update --where 'exists(hash_key)' --remove hash_key"), "warning")
		s.ok(`set u2 s '{"hash_key":"u2"}'`)
		require.NotContains(t, s.ok(statement), "warning")
	})
}

func TestQueryWithoutMatchNamesTheRightSpelling(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`set h 1 '{"Age":80}'`)
		for _, line := range []string{
			"select * where age > 70", "select count(*) where age > 70", "query --scan --count --where 'age > 70'",
		} {
			assert.Contains(t, s.ok(line), "did you mean Age?", line)
		}
		require.NotContains(t, s.ok("select * where Age > 90 or other = 1"), "warning")
	})
}
