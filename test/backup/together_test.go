package backup_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPlansThatBeginTogetherBothSucceed(t *testing.T) {
	withBuckets(t, nil, func(f *fixture, _ bucket) {
		f.must("create sets -r 1 --model bins --shards 2")
		f.must("backup create s3://a sets --name first --every 24h --wait")
		f.must("backup create s3://b sets --name second --every 24h --wait")
		f.c.Skip(25 * time.Hour)
		time.Sleep(4 * time.Second) // less than the pause before a second attempt
		plans, err := f.admin.BackupPlans(f.ctx)
		require.NoError(f, err)
		require.Len(f, plans, 2)
		for _, p := range plans {
			require.Contains(f, p.Last.ID, "20300102-", p.Name)
			require.Empty(f, p.Last.Error, p.Name)
		}
	})
}
