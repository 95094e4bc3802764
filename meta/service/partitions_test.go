package service

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/meta/catalog"
)

func (l *leader) setCount(count int32) code.Code {
	return codeOf(l.setReplicaCount(l.ctx, &admin.ConfigurationSetMaxReplicaCountRequest{AppName: "a", MaxReplicaCount: count}))
}

// A count that cannot be reached would stay "updating" for ever, and block the change back.
func TestReplicaCountRisesOnlyIfEnoughNodesTakeReplicas(t *testing.T) {
	for name, unfit := range map[string]func(*leader){
		"dead":     func(l *leader) { l.silence(3) },
		"draining": func(l *leader) { l.says("node.drain " + address(3)) },
		"relieved": func(l *leader) { l.says("node.drain " + address(3) + " leaders") },
	} {
		t.Run(name, func(t *testing.T) {
			l := newLeader(t, 3)
			l.create("a", 1)
			unfit(l)
			require.Equal(t, code.InvalidParameters, l.setCount(3))
			require.Equal(t, code.OK, l.setCount(2))
		})
	}
}

// Tools read the new count at once, and poll the table's settings for the end of the change.
func TestChangeOfTheReplicaCountAsToolsSeeIt(t *testing.T) {
	l := newLeader(t, 3)
	l.create("a", 1)
	require.Equal(t, code.OK, l.setCount(3))

	r, err := l.getReplicaCount(l.ctx, &admin.ConfigurationGetMaxReplicaCountRequest{AppName: "a"})
	require.NoError(t, err)
	require.EqualValues(t, 3, r.MaxReplicaCount)
	require.Equal(t, "updating;3", appInfo(l.state.Table(1)).Envs["max_replica_count.update"])
	require.Equal(t, code.OperationDisabled, l.setCount(2))

	l.must(&catalog.ReplicaCountDone{TableID: 1})
	require.Equal(t, code.OK, l.setCount(2))
}
