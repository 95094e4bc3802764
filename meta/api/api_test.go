package api_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/test/metatest"
)

type leader struct{ *metatest.Fake }

func newLeader(t *testing.T, nodes int64) *leader { return &leader{metatest.New(t, nodes)} }

// Commands that ask other servers are needed most when some of those hang. They ask all at once, so
// the wait does not grow with the cluster.
func TestServersThatHangCostOneTimeout(t *testing.T) {
	for command, want := range map[string]time.Duration{
		"meta.list":         api.PresentTimeout,
		"upgrade.status":    api.BuildTimeout,
		"shard.recover all": api.ConfirmTimeout,
		"bulk_load.list":    api.LoadAskTimeout,
	} {
		synctest.Test(t, func(t *testing.T) {
			l, began := newLeader(t, 6), time.Now()
			l.RecordMetas(5)
			l.Create("a", 1, 2, 3)
			l.PutLoad(setting.BulkLoad{ID: 1, State: setting.LoadStaging})
			l.Silence(1, 2, 3)
			l.Caller = metatest.Hanging{}

			l.Says(command)
			require.Equal(t, want, time.Since(began), command)
		})
	}
}
