package duplicate

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/client/embedded"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
)

// replace gives the table's name to the one called next. The former one is called broken then.
func (s *side) replace() {
	require.NoError(s.t, s.admin.RenameTable(s.t.Context(), table, "broken"))
	require.NoError(s.t, s.admin.RenameTable(s.t.Context(), "next", table))
}

func (s *side) createNext() {
	_, err := s.admin.CreateTable(s.t.Context(), "next", admin.CreateOptions{Partitions: 4, Replicas: 1, Envs: map[string]string{setting.KeepChanges: "600"}})
	require.NoError(s.t, err)
}

func TestSwitchAfterTheNameThereHasChangedHands(t *testing.T) {
	t.Parallel()
	a, b := start(t, 1, 2), start(t, 1, 1)
	a.set("first", "", "v", 0)
	a.shell("dup add t --to " + b.MetaList())
	equal(t, a, b)
	b.createNext()
	b.replace()
	for i := range 20 {
		a.set(fmt.Sprint(i), "", "v", 0)
	}
	a.shell("dup switch t")
	b.table = cluster.Connect(t, b.Metas()).Table(table)
	there, err := b.records(t.Context())
	require.NoError(t, err)
	require.Len(t, there, 21)
}

func TestClientsFollowTheName(t *testing.T) {
	t.Parallel()
	s, ctx := start(t, 1, 1), t.Context()
	require.NoError(t, s.admin.SetEnvs(ctx, table, map[string]string{setting.KeepChanges: "600"}))
	for _, k := range []string{"a", "b", "c"} {
		s.set("old", k, "v", 0)
	}
	s.createNext()
	require.NoError(t, s.admin.Client().Table("next").Set(ctx, []byte("new"), nil, []byte("v")))
	scan := s.table.Scan([]byte("old"), client.Range{}, client.ScanOptions{PageSize: 1, NoPrefetch: true})
	defer scan.Close()
	_, err := scan.Next(ctx)
	require.NoError(t, err)
	cursor := scan.Cursor()
	changes, err := cluster.Connect(t, s.Metas()).Table(table).Changes(ctx, client.ChangesOptions{})
	require.NoError(t, err)
	defer func() { _ = changes.Close() }()
	local, err := embedded.Open(ctx, s.Metas(), table, t.TempDir(), embedded.Options{})
	require.NoError(t, err)
	defer func() { _ = local.Close() }()

	s.replace()
	s.set("later", "", "v", 0)
	_, err = s.admin.Client().Table("broken").Get(ctx, []byte("later"), nil)
	require.ErrorIs(t, err, client.ErrNotFound, "the very next write goes to the table that has the name")
	_, err = s.table.Get(ctx, []byte("new"), nil)
	require.NoError(t, err)
	_, err = s.admin.Client().Table("next").Get(ctx, []byte("new"), nil)
	require.ErrorIs(t, err, client.ErrTableNotFound)

	_, err = scan.Next(ctx)
	require.ErrorIs(t, err, client.ErrTableReplaced)
	resumed, err := s.table.ResumeScan(cursor)
	require.NoError(t, err)
	defer resumed.Close()
	_, err = resumed.Next(ctx)
	require.ErrorIs(t, err, client.ErrTableReplaced)

	for _, err := range changes.All() { // it may have asked between the two renames
		require.True(t, errors.Is(err, client.ErrChangesLost) || errors.Is(err, client.ErrTableNotFound), err)
	}
	s.Eventually("the embedded copy is of the new table", func() error {
		_, stale := local.Get([]byte("old"), []byte("a"))
		if _, ok := local.Get([]byte("later"), nil); stale || !ok {
			return errDifferent
		}
		return nil
	})
}
