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

func TestOnlyTheDefaultTTLIsConvertedToSeconds(t *testing.T) {
	for text, want := range map[string]string{"0": "0", "90": "90", "90m": "5400", "2w": "1209600"} {
		envs := map[string]string{"default_ttl": text, "business.info": text}
		require.NoError(t, checkEnvs(envs))
		require.Equal(t, map[string]string{"default_ttl": want, "business.info": text}, envs)
	}
	require.Error(t, checkEnvs(map[string]string{"default_ttl": "500ms"}), "rounded down it would mean for ever")
}
