package raft

import (
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/meta/catalog"
)

func TestOlderBuildStopsAtAFinalizedUpgrade(t *testing.T) {
	for knows, stops := range map[int32]bool{1: true, 2: false} {
		g := &Group{releaseLevel: knows}
		g.state.Store(catalog.New())
		_, _, err := machine{g}.apply(&raft.Command{Index: 1, Cmd: catalog.Encode(&catalog.RaiseRelease{Level: 2})})
		require.Equal(t, stops, err != nil)
	}
}

func TestUnusableSnapshotLeavesTheCatalogAsItWas(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m, _ := commit(t, startMembers(t, 1), &catalog.NameCluster{Name: "one"})
		upgraded, _ := catalog.New().Apply(1, &catalog.RaiseRelease{Level: release.Latest + 1})
		err := machine{m.Group}.Restore(upgraded.Snapshot())
		require.ErrorContains(t, err, fmt.Sprint("release level ", release.Latest+1))
		require.Error(t, machine{m.Group}.Restore(catalog.New().Snapshot()[:9]))
		require.Equal(t, "one", m.State().Settings.ClusterName)
	})
}

func TestFirstFailureIsKept(t *testing.T) {
	var g Group
	g.onFailed(io.EOF)
	g.onFailed(io.ErrClosedPipe)
	require.Equal(t, io.EOF, g.Failure())
}

func TestPanicInACommandBecomesAnError(t *testing.T) {
	var g Group
	g.state.Store(new(catalog.State)) // its maps are nil
	_, _, err := machine{&g}.apply(&raft.Command{Index: 1, Cmd: catalog.Encode(&catalog.SetOption{Name: "a"})})
	require.ErrorContains(t, err, "nil map")
	require.Zero(t, g.State().Index)
}
