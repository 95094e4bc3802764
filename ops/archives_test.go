package ops

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/plan"
)

func TestArchiveWithoutABackupIsAFinding(t *testing.T) {
	c := &Cluster{Unprotected: []plan.Unprotected{{Table: "users", Archive: "file:b"}, {Table: "orders", Archive: "file:old", Foreign: true}}}
	d := &doctor{now: c}
	d.archives()
	found := fmt.Sprint(d.found)
	require.Contains(t, found, "backup create file:b users")
	require.NotContains(t, found, "backup create file:old", "it would be refused")
	require.Contains(t, found, "table orders")
}

func TestUnmountedArchiveNeedsNoBackup(t *testing.T) {
	d := &doctor{now: &Cluster{Unprotected: []plan.Unprotected{{Table: "users", Archive: "file:b", Unmounted: true}}}}
	d.archives()
	require.Contains(t, fmt.Sprint(d.found), "mount backup.dir on every server")
	require.NotContains(t, fmt.Sprint(d.found), "backup create", "it would be refused")
}

func TestArchiveWithoutChangesIsAFinding(t *testing.T) {
	d := &doctor{now: &Cluster{Tables: []Table{{Name: "users", IdleArchive: "file:b"}, {Name: "orders"}}}}
	d.archives()
	require.Len(t, d.found, 1)
	require.Contains(t, fmt.Sprint(d.found), "envs set changes.keep 86400 --table users")
}
