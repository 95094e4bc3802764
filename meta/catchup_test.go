package meta

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/meta/catalog"
)

func TestMetaServerIsReadyOnceItHasCaughtUp(t *testing.T) {
	withMetas(t, 3, func(t *testing.T, c *scene) {
		c.leader, c.peer(2).report.AppliedIndex = 2, int64(c.state.Index)+1
		go c.s.catchUp(t.Context())
		synctest.Wait()
		require.ErrorContains(t, c.s.Ready(), "catching up")

		c.set(func() { c.peer(2).report.AppliedIndex += 100 }) // the leader goes on, but the goal stays
		c.must(&catalog.NameCluster{Name: "c"})
		synctest.Wait()
		require.NoError(t, c.s.Ready())
	})
}
