package console

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
)

// The inputs are derived from the wording of the forms. What each produces must be a valid value.
func TestSettingsGetInputsThatFit(t *testing.T) {
	for name, input := range map[string]string{
		"default_ttl": "seconds", "changes.keep": "seconds", "replica.slow_query_threshold": "milliseconds", "replica.max_value_size": "bytes",
		"replica.write_throttling": "request_limit", "replica.read_throttling_by_size": "byte_limit", "audit": "choice",
		"manual_compact.disabled": "choice", "storage.model": "fixed", "business.info": "text",
	} {
		require.Equal(t, input, viewOfSetting(*setting.Find(name)).Input, name)
	}
	produced := map[string][]string{
		"seconds": {"3600"}, "milliseconds": {"100"}, "bytes": {"16777216"},
		"request_limit": {"1000*delay*100,2000*reject*0"}, "byte_limit": {"1000000*delay*100,2000000*reject*0"},
	}
	for _, s := range setting.All {
		v := viewOfSetting(s)
		for _, value := range append(v.Choices, produced[v.Input]...) {
			require.NoError(t, setting.Check(s.Name, value))
		}
	}
}
