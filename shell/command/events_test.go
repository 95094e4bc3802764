package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
)

func TestEventLog(t *testing.T) {
	scenario(t, "is cut at 50 unless told otherwise", func(t *testing.T, s *testShell) {
		s.says("event.list", `[{"warning":true}`+strings.Repeat(",{}", 59)+"]")
		require.Equal(t, "warning"+strings.Repeat(" info", 49), s.cells("level", "cluster events"))
		require.Len(t, strings.Fields(s.cells("level", "cluster events -n 0")), 60)
	})
	scenario(t, "that cannot be read is not an empty one", func(t *testing.T, s *testShell) {
		s.says("event.list", `[{"subject":`)
		s.ends(ExitFailed, "cluster events")
	})
}

// Names and messages come from other users. They must not steer the terminal of an administrator.
func TestAdministratorsSeeNoEscapeSequences(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const wipe = "\x1b[2Jgone"
		s.ok(`envs set business.info "\x1b[2Jgone"`)
		s.says("event.list", `[{"subject":"\u001b[2Jgone","text":"\u001b[2Jgone"}]`)
		s.says("bulk_load.list", bulkLoadsWith(setting.LoadFailed, wipe))
		s.says("repair.status", "1 shard\n1.0 "+wipe)
		s.says("meta.remove", wipe)
		for _, line := range []string{"envs get", "cluster events", "bulk_load status", "job wait bulk_load:temp", "cluster status", "cluster remove_meta a:1"} {
			s.run(line)
			shown := s.out.String() + s.errs.String()
			assert.Contains(t, shown, "gone", line)
			assert.NotContains(t, shown, "\x1b", line)
		}
	})
}
