package api_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/test/metatest"
)

func setTTL(l *metatest.Fake, t *catalog.Table) error {
	_, err := l.UpdateSettings(l.Context(), l.Catalog, t, catalog.UpdateEnvs{Op: catalog.EnvSet, Keys: []string{setting.DefaultTTLName}, Values: []string{"60"}})
	return err
}

// Each call has decided on a table whose name has passed to another before the commit.
func TestChangesDoNotReachATablesSuccessor(t *testing.T) {
	l := metatest.New(t, 3)
	ctx, old := l.Context(), l.Create("users", 1, 2, 3)
	require.NoError(t, l.RenameTable(ctx, "users", "former"))
	l.Create("users", 1, 2, 3)
	for name, err := range map[string]error{
		"settings":   setTTL(l, old),
		"compaction": l.StartCompaction(ctx, old, api.Compaction{}),
		"bulk load":  l.BeginLoad(ctx, old, setting.BulkLoad{URL: "file:x"}),
		"replicas":   l.SetReplicaCount(ctx, l.Catalog, old, 1),
		"drop":       l.DropTable(ctx, "users", old.ID, 0, true),
	} {
		require.Equal(t, fault.NoTable, fault.Of(err), name)
	}
	require.Empty(t, l.Proposed)
}

// gated is a group that holds changes of settings back until open is closed.
type gated struct {
	*metatest.Fake
	open chan struct{}
}

func (g gated) Propose(ctx context.Context, c catalog.Command) (catalog.Result, error) {
	if _, held := c.(*catalog.UpdateEnvs); held {
		<-g.open
	}
	return g.Fake.Propose(ctx, c)
}

func TestANameIsNotFreedBetweenCheckAndCommit(t *testing.T) {
	for name, free := range map[string]func(context.Context, *metatest.Fake) error{
		"drop":   func(ctx context.Context, l *metatest.Fake) error { return l.DropTable(ctx, "users", 0, 0, false) },
		"rename": func(ctx context.Context, l *metatest.Fake) error { return l.RenameTable(ctx, "users", "former") },
	} {
		synctest.Test(t, func(t *testing.T) {
			l := metatest.New(t, 3)
			users, group := l.Create("users", 1, 2, 3), gated{l, make(chan struct{})}
			l.Group = group
			changed := make(chan error)
			go func() { changed <- setTTL(l, users) }()
			synctest.Wait()

			brief, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			require.ErrorIs(t, free(brief, l), context.DeadlineExceeded, name)
			require.Empty(t, l.Proposed, name)

			close(group.open)
			require.NoError(t, <-changed)
			require.NoError(t, free(t.Context(), l), name)
			require.Equal(t, "60", l.Catalog.Table(users.ID).Envs[setting.DefaultTTLName])
		})
	}
}
