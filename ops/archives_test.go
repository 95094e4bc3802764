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
