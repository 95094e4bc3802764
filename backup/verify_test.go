package backup

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// cataloguedBackup is the backup of a table that is set to archive to p, but has not begun to.
func cataloguedBackup(p *place) *Manifest {
	m := p.backup("20261217-030000-b", "p", feed.Position{History: series.History, Version: 15})
	m.Tables[0].Envs = map[string]string{setting.KeepChanges: "600", setting.ArchiveChanges: "file:here"}
	known := plan.Known{Number: series.Table, Envs: m.Tables[0].Envs, ArchivedHere: true}
	require.NoError(p, Claim(p.ctx, p, "test 1"))
	require.NoError(p, WriteCatalog(p.ctx, p, 1, plan.Catalog{Cluster: "test 1", Tables: []plan.Known{known}}))
	return m
}

func TestVerifyRequiresTheArchiveThatTheCatalogNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, _ := inMemory(t)
		m := cataloguedBackup(p)
		require.ErrorContains(t, m.Verify(p.ctx, p, nil, nil), series.dir()+headName)

		p.pages(series, Head{Slots: key.AllSlots, Begin: 20, UntilMS: 100}, [2]uint64{20, 22})
		require.True(t, IsGap(m.Verify(p.ctx, p, nil, nil)), "the archive was lost, and has begun again")

		m.Tables[0].Envs[setting.ArchiveChanges] = "file:elsewhere"
		require.NoError(t, m.Verify(p.ctx, p, nil, nil), "the archive was moved here after the backup")
	})
}

func TestVerifyWaitsForAnArchiveToBegin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPlace(t)
		m := cataloguedBackup(p)
		verdict := make(chan error)
		go func() { verdict <- m.Verify(p.ctx, p, nil, nil) }()
		time.Sleep(headTimeout / 2)
		p.pages(series, Head{Slots: key.AllSlots, UntilMS: 100})
		require.NoError(t, <-verdict)
	})
}

// Heads are never deleted, so they outlast an archive that was turned off.
func TestVerifyIgnoresAnArchiveThatEndedBeforeTheBackup(t *testing.T) {
	p, _ := inMemory(t)
	p.pages(series, Head{Slots: key.AllSlots, UntilMS: 100}, [2]uint64{0, 2})
	at := feed.Position{History: series.History, Version: 15}
	m := Manifest{Tables: []Table{{Number: series.Table, Shards: []Shard{
		{Number: 0, Slots: key.Slots{To: 8}, At: at, UntilMS: 99},
		{Number: 1, Slots: key.Slots{From: 8, To: key.SlotCount}, At: at, UntilMS: 99},
	}}}}
	require.NoError(t, m.Verify(p.ctx, p, nil, nil))
}

func TestVerifyReadsTheOwnerAndTheCatalogs(t *testing.T) {
	for name, content := range map[string][]byte{clusterObject: nil, catalogName(1): []byte("cut")} {
		p, objects := inMemory(t)
		m := cataloguedBackup(p)
		p.pages(series, Head{Slots: key.AllSlots, UntilMS: 100})
		require.NoError(t, m.Verify(p.ctx, p, nil, nil))

		objects[name] = content
		err := m.Verify(p.ctx, p, nil, nil)
		require.ErrorIs(t, err, ErrDamaged)
		require.ErrorContains(t, err, name)
	}
}

func TestVerifyComparesTheOwnerWithTheCatalogs(t *testing.T) {
	p, objects := inMemory(t)
	m := cataloguedBackup(p)
	m.Cluster = "test"
	p.pages(series, Head{Slots: key.AllSlots, UntilMS: 100})
	for _, owner := range []string{"test", "test 3", "tesu 1", "test 1\n", "\x00\x00"} {
		objects[clusterObject] = []byte(owner)
		require.ErrorContains(t, m.Verify(p.ctx, p, nil, nil), `instead of "test 1"`, "%q", owner)
	}

	objects[clusterObject] = []byte("test 1")
	for name, c := range map[string]plan.Catalog{
		"the owner":         {Cluster: "test 1", Tables: []plan.Known{{Number: series.Table}}},
		"the renamed owner": {Cluster: "other 1", Tables: []plan.Known{{Number: series.Table}}},
		"a guest":           {Cluster: "test 2", Tables: []plan.Known{{Number: series.Table + 1}}},
	} {
		require.NoError(t, WriteCatalog(p.ctx, p, 1, c))
		require.NoError(t, m.Verify(p.ctx, p, nil, nil), "the only catalog belongs to %s", name)
	}
}

// A bucket gets its catalog as soon as a table archives to it, and its owner only with the first backup.
func TestPlaceWithoutBackupsNeedsNoOwner(t *testing.T) {
	p, _ := inMemory(t)
	require.NoError(t, WriteCatalog(p.ctx, p, 1, plan.Catalog{}))
	owner, _, err := OwnerAndCatalogs(p.ctx, p)
	require.NoError(t, err)
	require.Empty(t, owner)
}

func TestVerifyNoticesALostCatalog(t *testing.T) {
	p, objects := inMemory(t)
	m := cataloguedBackup(p)
	p.pages(series, Head{Slots: key.AllSlots, UntilMS: 100})
	stored := objects[catalogName(1)]
	name, err := EnsureCatalog(p.ctx, p, 1, plan.Catalog{})
	require.NoError(t, err)
	require.Equal(t, stored, objects[name], "a catalog that exists is left alone")

	delete(objects, name)
	require.NoError(t, m.Verify(p.ctx, p, nil, nil), "a backup of an earlier release names no catalog")
	m.Catalog = name
	err = m.Verify(p.ctx, p, nil, nil)
	require.ErrorIs(t, err, ErrDamaged)
	require.ErrorContains(t, err, name)

	_, err = EnsureCatalog(p.ctx, p, 1, plan.Catalog{Cluster: "test 1"})
	require.NoError(t, err)
	require.NoError(t, m.Verify(p.ctx, p, nil, nil))
}
