package backup

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/kv/feed"
)

func TestNoCountOrNameRetiresEverything(t *testing.T) {
	p := newPlace(t)
	p.backup("20261217-030001", "nightly", feed.Position{})
	p.backup("20261217-030002", "", feed.Position{})
	for name, keep := range map[string]int{"nightly": 0, "other": -1, "": 1} {
		require.Error(t, prune(p.ctx, p, name, keep, nil, nil, time.Now()))
	}
	require.NoError(t, prune(p.ctx, p, "nightl", 1, nil, nil, time.Now()))
	ids, err := IDs(p.ctx, p)
	require.NoError(t, err)
	require.Equal(t, []string{"20261217-030001", "20261217-030002"}, ids)
}

// The place file:files lies within the files of the place file:. .
func TestGarbageIsOnlyWhatBackupsHaveWritten(t *testing.T) {
	p := newPlace(t)
	const foreign = filesDir + "backups/1.json"
	require.NoError(t, putAll(p.ctx, p, foreign, nil))
	for _, now := range []time.Time{time.Now(), time.Now().Add(2 * garbageAge)} {
		require.NoError(t, Collect(p.ctx, p, nil, now))
	}
	there, err := p.Has(p.ctx, foreign)
	require.NoError(t, err)
	require.True(t, there)
}

func TestStoredCatalog(t *testing.T) {
	p := newPlace(t)
	const formatOne = `{"Format":1,"Cluster":"arion 7","Tables":[{"Number":5,"Names":[{"UnixMS":1000,"Name":"users"},{"UnixMS":2000,"Name":""}]}]}`
	require.NoError(t, putSummed(p.ctx, p, "catalogs/7", []byte(formatOne)))
	c, err := ReadCatalog(p.ctx, p, 7)
	require.NoError(t, err)
	require.Equal(t, []plan.Known{{Number: 5, Names: []plan.Naming{{UnixMS: 1000, Name: "users"}, {UnixMS: 2000}}}}, c.Tables)

	require.NoError(t, putSummed(p.ctx, p, "catalogs/7", []byte(`{"Format":2}`)))
	_, err = Catalogs(p.ctx, p)
	require.ErrorContains(t, err, "newer release")
}
