package tables

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyDurationsAreConvertedToSeconds(t *testing.T) {
	for text, want := range map[string]string{"0": "0", "90": "90", "90m": "5400", "2w": "1209600"} {
		envs := map[string]string{"default_ttl": text, "changes.keep": text, "business.info": text}
		require.NoError(t, checkEnvs(envs))
		require.Equal(t, map[string]string{"default_ttl": want, "changes.keep": want, "business.info": text}, envs)
	}
	require.Error(t, checkEnvs(map[string]string{"default_ttl": "500ms"}), "rounded down it would mean for ever")
}
