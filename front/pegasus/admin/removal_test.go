package admin

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/setting"
)

func TestSettingThatRemovesRecordsNeedsTheRightToWrite(t *testing.T) {
	for role, mayWrite := range map[string]bool{"operator": false, "owner": true} {
		ann := newTenant(t, `{"role": "`+role+`", "tables": "*"}`)
		compact := func() error {
			return ann.do(frame.RPCStartManualCompact, &admin.StartAppManualCompactRequest{AppName: "shop1"})
		}
		set := func(name, value string) func() error { return func() error { return ann.set("shop1", name, value) } }
		hour, now := envs{setting.DefaultTTLName: "3600"}, strconv.FormatInt(ann.Time.Unix(), 10)
		for name, tc := range map[string]struct {
			given   envs
			do      func() error
			removes bool
		}{
			"a rule":                  {nil, set("user_specified_compaction", deleteRule), true},
			"a default TTL":           {nil, set(setting.DefaultTTLName, "60"), true},
			"a shorter default TTL":   {hour, set(setting.DefaultTTLName, "60"), true},
			"a compaction with a TTL": {hour, compact, true},
			"its trigger time":        {hour, set(setting.CompactOnce, now), true},
			"a longer default TTL":    {hour, set(setting.DefaultTTLName, "7200"), false},
			"no default TTL":          {hour, set(setting.DefaultTTLName, "0"), false},
			"a throttle":              {hour, set("replica.write_throttling", "9*reject*0"), false},
			"a plain compaction":      {nil, compact, false},
			"a compaction that keeps permanent records": {hour, func() error {
				return ann.do(frame.RPCUpdateAppEnv, &admin.ConfigurationUpdateAppEnvRequest{
					AppName: "shop1", Op: admin.AppEnvOperation_APP_ENV_OP_SET,
					Keys: []string{setting.CompactOnce, setting.CompactOnceTTL}, Values: []string{now, "0@0"},
				})
			}, false},
		} {
			ann.given("shop1", tc.given)
			if tc.removes && !mayWrite {
				require.Equal(t, code.ACLDeny, code.Of(tc.do()), name)
			} else {
				require.NoError(t, tc.do(), name)
			}
			ann.reset()
		}
	}
}
