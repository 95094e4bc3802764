package service

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/kv/setting"
)

// Modules belong to the cluster, so even a node without tables gets them. An empty source removes one.
func TestModulesReachEveryNode(t *testing.T) {
	l, q := newLeader(t, 1), syncOf(1, "c", nil)
	fetch := func() map[string]string {
		r := l.sync(l.ctx, q, l.now, "")
		require.False(t, r.Unchanged)
		q.KnownVersion, q.Obeyed = r.Version, r.Position
		return r.Modules
	}
	require.Empty(t, fetch())

	l.says("udf.put a.lua one")
	l.refuses("udf.put a.lua", "wrong arguments") // a missing source is not an empty one
	require.Equal(t, map[string]string{"a.lua": "one"}, fetch())

	_, err := l.run("udf.put", "a.lua", "")
	require.NoError(t, err)
	require.Empty(t, fetch())
}

func TestRestoreThatIsRefusedAddsNoModules(t *testing.T) {
	l, tables := newLeader(t, 2), savedTable("a", 1)
	tables[0].Envs[setting.ModelName] = "bins"
	id := l.save(backup.Manifest{Plan: "p", Tables: tables, Modules: map[string]string{"a.lua": "x"}})
	l.create("taken", 1)
	l.refuses("backup.restore file:./ "+id+" a taken until=- replicas=-", "exists")
	require.Empty(t, l.state.Modules())
}
