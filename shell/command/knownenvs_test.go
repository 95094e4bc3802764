package command

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
)

func TestEveryTableSettingIsExplainedAndGuessed(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for _, env := range setting.All {
			assert.Equal(t, env.Name, s.cells("env", "envs list "+env.Name))
			s.rejects(map[string]string{"envs list " + env.Name[1:]: "did you mean " + env.Name + "?"})
		}
		require.NotContains(t, s.ends(ExitUsage, "envs list something_else"), "did you mean")
		require.Zero(t, s.kv.Count(""))
	})
}
