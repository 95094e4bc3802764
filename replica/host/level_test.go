package host

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/kv/release"
)

// heldMetas answers as a node's meta servers do, once it is opened.
type heldMetas struct {
	*node
	open chan struct{}
}

func (m heldMetas) Call(ctx context.Context, address, name string, arg, result frame.Message) error {
	<-m.open
	return m.node.Call(ctx, address, name, arg, result)
}

func TestRequestsAfterARestartAreNotGivenLevelZero(t *testing.T) {
	n := startNode(t)
	n.tell(func(r *arion.SyncResponse) { r.ReleaseLevel = release.Latest + 1 })
	require.NoError(t, n.Close())

	o, metas := n.o, heldMetas{n, make(chan struct{})}
	o.Pool = metas
	h, err := Open(o)
	require.NoError(t, err)
	defer func() { require.NoError(t, h.Close()) }()
	require.Zero(t, h.ReleaseLevel())
	close(metas.open)
	<-h.level.asked
	require.EqualValues(t, release.Latest+1, h.LevelForRequests())
}

func TestRequestsWaitForTheLevelOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &Host{level: releaseLevel{asked: make(chan struct{})}}
		time.AfterFunc(levelTimeout/2, func() {
			h.level.set(2)
			h.level.endWait()
		})
		require.EqualValues(t, 2, h.LevelForRequests())

		silent, began := &Host{level: releaseLevel{asked: make(chan struct{})}}, time.Now()
		for range 2 {
			require.Equal(t, version.Level, silent.LevelForRequests())
		}
		require.Equal(t, levelTimeout, time.Since(began))
	})
}

func TestNodeOpensNothingBelowTheMinimumLevel(t *testing.T) {
	n := startNode(t)
	require.NoError(t, n.Close())
	n.desired.ReleaseLevel = release.Minimum - 1
	var err error
	n.Host, err = Open(n.o)
	require.NoError(t, err)

	n.tell(func(*arion.SyncResponse) {})
	require.ErrorContains(t, n.Ready(), "an upgraded meta leader raises it")
	n.tell(func(r *arion.SyncResponse) { r.Hint = "db1 runs an older build" })
	require.ErrorContains(t, n.Ready(), "db1 runs an older build")
	require.Empty(t, n.Tables())
	require.Empty(t, n.serving.Load().replicas)

	n.tell(func(r *arion.SyncResponse) { r.ReleaseLevel, r.Hint = release.Minimum, "" })
	n.leader(0)
}
