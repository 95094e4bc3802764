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
	n.tell(func(r *arion.SyncResponse) { r.ReleaseLevel = 2 })
	require.NoError(t, n.Close())

	o, metas := n.o, heldMetas{n, make(chan struct{})}
	o.Pool = metas
	h, err := Open(o)
	require.NoError(t, err)
	defer func() { require.NoError(t, h.Close()) }()
	require.Zero(t, h.ReleaseLevel())
	close(metas.open)
	<-h.level.asked
	require.EqualValues(t, 2, h.LevelForRequests())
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

func TestNodeLearnsOfAFinalizingThatItHasNotSeen(t *testing.T) {
	n := startNode(t)
	n.tell(func(r *arion.SyncResponse) { r.ReleaseLevel = 3 })
	require.False(t, n.MayHaveHadLevel(2, time.Hour))
	n.tell(func(r *arion.SyncResponse) { r.FinalizedMs = new(n.Clock().Now().Add(-time.Minute).UnixMilli()) })
	require.True(t, n.MayHaveHadLevel(2, time.Hour))
	require.False(t, n.MayHaveHadLevel(2, time.Second))
}
