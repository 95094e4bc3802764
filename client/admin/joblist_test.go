package admin

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/client"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/test/fakekv"
)

func TestJobsAreThoseThatHaveNotEnded(t *testing.T) {
	onFake(t, "of all kinds", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		asJSON := func(list ...any) string {
			text, err := json.Marshal(list)
			require.NoError(t, err)
			return string(text)
		}
		fake.Script(fakekv.Match{RPC: frame.RPCQueryManualCompactStatus}, 0,
			fakekv.Action{Reply: &wire.QueryAppManualCompactResponse{Err: base.ErrorCodeOf(code.OK), Progress: new(int32(100))}})
		answerEach(fake, map[string]string{
			"shard.list":      "header\n1.0 0000-7fff 2 0 a:1 - serves\n1.1 8000-ffff 2 0 - - begins",
			"backup.plans":    asJSON(plan.Plan{Name: "idle"}, plan.Plan{Name: "night", Run: "x"}),
			"backup.restores": asJSON(plan.Restore{Table: "a", Replicas: 3, Opened: 1}, plan.Restore{Table: "b", Damage: "bad file"}),
			"bulk_load.list": asJSON(
				ops.TableLoad{Table: "c", Load: setting.BulkLoad{State: setting.LoadSucceeded}},
				ops.TableLoad{Table: "d", Load: setting.BulkLoad{State: setting.LoadStaging, Paused: true}, Percent: 7}),
		})
		jobs, err := c.Jobs(t.Context())
		require.NoError(t, err)
		var got []string
		for _, j := range jobs {
			got = append(got, j.String())
		}
		require.ElementsMatch(t, []string{
			"split:1.1: begins", "backup:night: running", "restore:a: running, left: 2 of 3 replicas", "restore:b: stuck, left: bad file", "bulk_load:d: paused, 7 %",
		}, got)
	})
}

// Operators read an empty list as permission to stop servers, so a partial one is an error.
func TestNoListOfJobsWithoutTheCompactions(t *testing.T) {
	for _, call := range []string{frame.RPCListApps, frame.RPCQueryManualCompactStatus} {
		onFake(t, call, func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
			answerText(fake, "[]")
			fake.Script(fakekv.Match{RPC: call}, 0, fakekv.Action{Error: "ERR_ACL_DENY"})
			_, err := c.Jobs(t.Context())
			require.ErrorIs(t, err, client.ErrDenied)
		})
	}
}

func TestIndexWhoseShardsDoNotAnswerIsListed(t *testing.T) {
	for name, c := range map[string]struct {
		answer fakekv.Action
		want   string
	}{
		"built": {}, "denied": {answer: fakekv.Action{Error: "ERR_ACL_DENY"}}, "silent": {fakekv.Action{Silence: true}, "index:temp/x unknown"},
	} {
		onFake(t, name, func(t *testing.T, fake *fakekv.Cluster, a *Admin) {
			require.NoError(t, a.StartIndex(t.Context(), "temp", Index{Name: "x", Paths: []string{"a"}}))
			answerEach(fake, map[string]string{"shard.list": "header"})
			fake.Script(fakekv.Match{RPC: frame.RPCQueryManualCompactStatus}, 0,
				fakekv.Action{Reply: &wire.QueryAppManualCompactResponse{Err: base.ErrorCodeOf(code.OK), Progress: new(int32(100))}})
			fake.Script(fakekv.Match{RPC: frame.RPCArionSelect, Partition: 2}, 0, c.answer)
			jobs, err := a.Jobs(t.Context())
			require.NoError(t, err)
			got := ""
			for _, j := range jobs {
				got += j.Name() + " " + j.State
			}
			require.Equal(t, c.want, got)
		})
	}
}
