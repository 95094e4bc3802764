package commands_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/meta/catalog"
)

func TestShardListFollowsASplit(t *testing.T) {
	l := newLeader(t, 3)
	l.Create("a", 1, 2, 3)
	l.Refuses("shard.split a.0 1000", "cannot be split at slot 1000") // within a partition
	l.Says("shard.split a.0 4000")
	for _, step := range []struct {
		happens func()
		want    string
	}{
		{func() { l.Silence(1) }, "is to split, but it has no leader\n$"},
		{func() { l.Silence(3) }, "is to split, but a replica is down or has not caught up\n$"},
		{func() { l.Report() }, "is to split\n$"},
		{func() { l.Must(&catalog.CutShard{TableID: 1}) }, "splits\n$"},
		{func() { l.Refuses("shard.split a.0 cancel", "can no longer be cancelled") }, "splits\n$"},
		{func() { l.Must(&catalog.SpawnChild{TableID: 1, Attempt: 1, Replicas: []int64{1, 2}}) }, "splits\n1.1 .* begins\n$"},
		{func() { l.Must(&catalog.ChildReady{TableID: 1}); l.Report() }, `1.0 \S+ 1 .* serves\n1.1 \S+ 3 .* serves\n$`},
	} {
		step.happens()
		require.Regexp(t, step.want, l.Says("shard.list"))
	}
}
