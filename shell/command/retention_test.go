package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRetentionAndComputedUpdates(t *testing.T) {
	scenario(t, "never and persist bypass the default TTL", func(t *testing.T, s *testShell) {
		s.ok("envs set default_ttl 60 --table temp")
		for _, line := range []string{
			"set k s 1 never", "set k s 1 --ttl never", "multi_set k s 1 --ttl never", "batch_set k s 1 --ttl never",
			"incr k s --ttl never", "expire k s never", "persist k s", "compare_exchange k s 1 2 never",
			"transaction set k s 1 never get k s", "update k s --remove '$expires'",
		} {
			s.ok("set k s 1")
			require.Equal(t, "60", s.ok("ttl k s"))
			s.ok(line)
			require.Empty(t, s.errs.String(), line)
			require.Equal(t, "Infinite", s.ok("ttl k s"), line)
		}
	})
	scenario(t, "selected fields include the expiry", func(t *testing.T, s *testShell) {
		const expires = `"$expires":"2100-01-01T00:00:00.000000000Z"`
		s.ok(`multi_set k a '{"n":1}' b '{"n":2}'`)
		s.ok(`update k a --set '$expires = "2100-01-01"'`)
		for fields, want := range map[string]string{
			"'$expires'":                "{" + expires + "} {}",
			"'n,$expires' --order_by n": `{"n":1,` + expires + `} {"n":2}`,
			"'$value,$expires'":         `{"n":1} {"n":2}`,
		} {
			unquoted := strings.NewReplacer(`"{`, "{", `}"`, "}", `""`, `"`) // the cells are CSV
			require.Equal(t, want, unquoted.Replace(s.cells("value", "query --hash_key k --fields "+fields)))
		}
	})
	scenario(t, "a TTL on creation", func(t *testing.T, s *testShell) {
		for _, line := range []string{"set k s 1", "incr k s", "update k s --set 'n += 1' --create"} {
			s.ok(line + " --create_ttl 1h")
			s.ok(line + " --create_ttl never")
			require.Equal(t, "3600", s.ok("ttl k s"), line)
			s.ok("del k s")
		}
		s.rejects(map[string]string{
			"set k s v 60 --create_ttl 1h": "another TTL", "incr k s --create_ttl 0": "is 0",
			"update k s --set 'n = 1' --create_ttl 1h": "needs --create",
		})
	})
	scenario(t, "updates by filter rename fields and change expiries", func(t *testing.T, s *testShell) {
		s.ok(`set k a '{"temp":20,"at":"2100-01-01"}'`)
		s.ok(`set k b '{"temp":10,"at":"2101-01-01"}'`)
		for range 2 {
			s.ok(`update temp --where 'exists(at)' --rename 'temp to c'`)
		}
		s.ok(`update temp set f = c * 9 / 5 + 32, $expires = at + 1d where $expires is null and c > 15`)
		require.Equal(t, "20,68,2100-01-02T00:00:00.000000000Z 10,,",
			s.cells("c,f,e", "select c, f, $expires as e from temp order by $sort_key"))
		s.ends(ExitUsage, `update temp set zone = eu-west where c > 0`)
		require.NotEqual(t, ExitOK, s.run(`update temp set g = $value.F where c > 0`))
		require.Contains(t, s.errs.String(), "no record has the field F")
	})
}
