package raft

import (
	"bytes"
	"io"
	"testing"
	"testing/iotest"

	"github.com/lni/dragonboat/v4/statemachine"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/meta/catalog"
)

func TestOlderBuildStopsAtAFinalizedUpgrade(t *testing.T) {
	for knows, stops := range map[int32]bool{1: true, 2: false} {
		g := &Group{releaseLevel: knows}
		g.state.Store(catalog.New())
		_, _, err := machine{g}.apply(statemachine.Entry{Index: 1, Cmd: catalog.Encode(&catalog.RaiseRelease{Level: 2})})
		require.Equal(t, stops, err != nil)
	}
}

func TestUnusableSnapshotLeavesTheCatalogAsItWas(t *testing.T) {
	m, _ := commit(t, startMembers(t, 1), &catalog.NameCluster{Name: "one"})
	upgraded, _ := catalog.New().Apply(1, &catalog.RaiseRelease{Level: 1})
	for _, stream := range []io.Reader{
		bytes.NewReader(upgraded.Snapshot()), bytes.NewReader(catalog.New().Snapshot()[:9]), iotest.TimeoutReader(bytes.NewReader(catalog.New().Snapshot())),
	} {
		require.ErrorIs(t, machine{m.Group}.RecoverFromSnapshot(stream, nil, nil), statemachine.ErrSnapshotStopped)
		require.Equal(t, "one", m.State().Settings.ClusterName)
	}
	require.ErrorContains(t, m.Failure(), "release level 1", "the first reason is kept")
}

func TestPanicInACommandBecomesAnError(t *testing.T) {
	var g Group
	g.state.Store(new(catalog.State)) // its maps are nil
	_, _, err := machine{&g}.apply(statemachine.Entry{Index: 1, Cmd: catalog.Encode(&catalog.SetOption{Name: "a"})})
	require.ErrorContains(t, err, "nil map")
	require.Zero(t, g.State().Index)
}
