package command

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestMistakesInComputedUpdates(t *testing.T) {
	scenario(t, "a misspelt source is refused", func(t *testing.T, s *testShell) {
		s.ok(`set k a '{"celsius":20,"temp":1,"old":1}'`)
		for _, line := range []string{
			`update temp set f = celsiux * 9 / 5 + 32 remove celsius where $hash_key = "k"`,
			`update temp set celsius = celsiux * 2 where temp = 1`,
			`update temp --rename 'tmep to c' --where 'celsius > 0'`,
			`update temp rename old to new, tmep to c where celsius > 0`,
		} {
			s.refuses(line, "misspelt-field")
		}
		s.refuses(`update temp set f = degrees * 2 remove celsius where $hash_key = "k"`, "update-fails")
		require.Contains(t, s.ends(ExitRefused, `update k a --set 'f = celsiux * 2' --remove celsius`), "misspelt-field")
		s.ok(`set k new '{"c":1}'`)
		s.refuses(`update temp rename tmep to c where exists(temp)`, "misspelt-field")
	})
	scenario(t, "a migration can be repeated", func(t *testing.T, s *testShell) {
		s.ok(`set k a '{"celsius":20,"colour":1,"temp":2,"temps":3,"old":1}'`)
		for range 2 {
			s.ok(`update temp set f = celsius * 9 / 5 + 32 remove celsius where exists(celsius)`)
			s.ok(`update temp rename colour to color, temp to t where exists(temps)`)
			s.ok(`update temp set peak = max(peak, f), n = if_not_exists(given, 0) remove old where f > 0`)
		}
		require.JSONEq(t, `{"f":68,"color":1,"t":2,"temps":3,"peak":68,"n":0}`, s.ok("get k a -o raw"))
	})
	scenario(t, "an expiry in the past needs confirmation", func(t *testing.T, s *testShell) {
		s.ok(`multi_set k a '{"at":"1990-01-01"}' b '{"at":"2100-01-01"}'`)
		const retain = `update temp set $expires = time(at) + 30d where exists(at)`
		before := s.records("temp")
		require.Contains(t, s.ends(ExitRefused, retain), "delete 1 record whose")
		require.Contains(t, s.ends(ExitRefused, `update temp set $expires = now() - 7d where exists(at)`), "2 records")
		require.Contains(t, s.ok(retain+" --dry-run"), "delete 1 record whose")
		require.Equal(t, before, s.records("temp"))
		s.ok(retain + " --yes")
		s.ends(ExitNotFound, "get k a")
		s.ok(retain)
		s.ok(`update temp remove $expires where exists(at)`)
		require.Equal(t, "Infinite", s.ok("ttl k b"))
	})
	scenario(t, "a duration can be a parameter", func(t *testing.T, s *testShell) {
		s.ok(`set k a '{"at":"2100-01-01"}'`)
		s.ok(`update k a --set 'a = ?, due = at + ?, b = "+?", c = ?' --arg 1d --arg 7d --arg 2d`)
		require.JSONEq(t, `{"at":"2100-01-01","a":"1d","due":"2100-01-08T00:00:00.000000000Z","b":"+?","c":"2d"}`,
			s.ok("get k a -o raw"))
		s.ok(`update k a --set '$expires = now() + ?' --arg 7d`)
		s.ends(ExitUsage, `update k a --set 'due = at + ?' --arg '7d remove a'`)
	})
	scenario(t, "rename and remove are still sort keys", func(t *testing.T, s *testShell) {
		for _, key := range []string{"rename", "remove"} {
			s.ok("update temp " + key + " --set 'n = 1' --create")
			require.Equal(t, `{"n":1}`, s.ok("get temp "+key+" -o raw"))
		}
	})
	scenario(t, "an invalid time is no bound", func(t *testing.T, s *testShell) {
		s.ok(`set k a '{"at":"2026-06-01T10:00:00Z","code":"1"}'`)
		for _, bound := range []string{"2026-12-31T25:00:00Z", "2026-31-12", "2026-12-31 10:61", "2026-12-31T24:00:30Z"} {
			s.refuses(`delete from temp where at < "`+bound+`" --yes`, "time-format")
		}
		for _, bound := range []string{
			"2026-12-31T23:00:00Z", "2026-12-31T24:00:00Z", "2026-12-31T23:59:60Z", "2026-12-31T10", "2026-12-31~", "2026-12",
		} {
			s.ok(`delete from temp where at < "` + bound + `" --dry-run`)
		}
		s.ok(`delete from temp where code < "2026-31-12" --yes`)
	})
	scenario(t, "advice names what works", func(t *testing.T, s *testShell) {
		s.rejects(map[string]string{
			"backup restore file:b temp --extend_ttl 36500d": "at most 24855d",
		})
		assert.Contains(t, s.ok("explain query --scan --first_per_hash_key"), "only up to its first matching record")
		assert.Contains(t, s.ok("explain query --scan"), "every record is read")
	})
}
