package command

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestHabitsFromOtherToolsGetAHint(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.rejects(map[string]string{
			"table describe temp":           "did you mean: table show",
			"table frobnicate temp":         "table needs a verb",
			"table get temp":                "table needs a verb",
			"alter table temp add column n": "envs set",
			`\timing`:                       "the footer",
			"set k s v EX 60":               "without EX",
			"get k s > out":                 "output_file",
			"get k s -o raw >out":           "output_file",
			"select * from temp > out":      "output_file",
			"get k s --cluster-id 7":        "pass it to arion shell",
			"ctx add p a:1 --cluster-id 7":  "--pin_cluster_id",
		})
		require.NotContains(t, s.ends(ExitUsage, "select * from temp, other where n > 5"), "output_file")

		require.Contains(t, s.ends(ExitRefused, "set k v EX 60"), "EX would be the value")
		require.Zero(t, s.kv.Len("temp"))
		for _, line := range []string{`set k v "EX" 60`, "set k v EX", "set k EX v 60", "set k v extra 60"} {
			assert.NotContains(t, s.ok(line), "warning", line)
		}
	})
}

func TestDeletedSettingsAreListedOnce(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("envs set default_ttl 60")
		require.Equal(t, "settings removed: default_ttl", s.ok("envs del default_ttl"))
		s.ok("envs set default_ttl 60")
		require.Equal(t, "del app envs succeed: deleted keys: default_ttl", s.ok("del_app_envs default_ttl"))
	})
}
