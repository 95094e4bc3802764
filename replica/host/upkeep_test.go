package host

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/table"
)

func TestBackgroundWorkOfALeader(t *testing.T) {
	n := startNode(t)
	r := n.leader(0)
	tbl := new(table.Table)
	work := func() (all targets) {
		n.maintainLeader(r, tbl, &all)
		return all
	}
	require.Zero(t, work())
	s := &tbl.Settings
	s.Changes.Archive = "file:."
	require.Zero(t, work(), "no changes are kept that could be archived")

	s.Changes.Keep, s.Model, s.Duplicates = time.Hour, setting.ModelBins, []setting.Duplication{{ID: 1}, {ID: 2}}
	all := work()
	require.Equal(t, []int{1, 2, 1}, []int{len(all.archives), len(all.duplicates), len(all.indexes)})
	require.False(t, all.duplicates[0].Ends)
	s.Deny.Writes = true
	require.True(t, work().duplicates[0].Ends)
	s.BulkLoad = setting.BulkLoad{ID: 1, State: setting.LoadIngesting}
	require.False(t, work().duplicates[0].Ends, "a load brings records though writes are denied")

	tbl.Dropped = true
	all = work()
	require.True(t, all.archives[0].Dropped)
	require.Equal(t, targets{archives: all.archives}, all, "a dropped table stays as it is")
}
