package host

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
)

func TestObeyedRoundTrip(t *testing.T) {
	dir := t.TempDir()
	none, err := ReadObeyed(dir)
	require.NoError(t, err)
	require.Zero(t, none)

	want := Obeyed{
		Format: obeyedFormat, ClusterName: "c", Position: arion.CatalogPosition{ClusterID: 1<<62 | 5, Era: 1<<62 | 7, Version: 9},
		Tables: []*arion.TableConfig{{TableID: 1, Number: 1<<62 | 1<<12, Name: "t", Envs: map[string]string{"a": "b"}}},
		Replicas: []*arion.ReplicaAssignment{{TableID: 1, ReplicaID: 2, Group: 1<<62 | 1<<12, Base: &arion.SplitBase{Parent: 2},
			InitialMembers: []*arion.ReplicaMember{{ReplicaID: 2, NodeID: 3, Voting: true}}}},
		Nodes: []*arion.NodeEndpoint{{NodeID: 3, Role: arion.NodeRole_REPLICA, RPCAddress: "a:1"}},
	}
	require.NoError(t, want.write(dir))
	got, err := ReadObeyed(dir)
	require.NoError(t, err)
	require.Equal(t, want, got)
}

func TestObeyedRefuses(t *testing.T) {
	for content, want := range map[string]string{`{"format":1,`: "damaged",
		`{"format":9}`: "has format 9, but this build supports only format 1", "": "damaged"} {
		dir := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(dir, obeyedFile), []byte(content), 0o644))
		_, err := ReadObeyed(dir)
		require.ErrorContains(t, err, want)
		require.ErrorContains(t, err, filepath.Join(dir, obeyedFile))
	}
}
