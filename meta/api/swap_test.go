package api_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/test/metatest"
)

var swapped = [2]string{"a", "b"}

func swapScene(t *testing.T) *metatest.Fake {
	l := metatest.New(t, 1)
	for _, name := range swapped {
		l.Create(name, 1)
	}
	return l
}

func storeSetting(l *metatest.Fake, table, name, value string) {
	l.Must(&catalog.UpdateEnvs{Name: table, Op: catalog.EnvSet, Keys: []string{name}, Values: []string{value}})
}

func swapToken(l *metatest.Fake) string {
	plan, err := l.PlanSwap(l.Context(), l.Catalog, swapped, "")
	require.NoError(l.T, err)
	return plan.Token
}

func swapBy(l *metatest.Fake, token string) error {
	_, err := l.SwapTables(l.Context(), swapped, token)
	return err
}

func TestSwapIsMadeOnceForAToken(t *testing.T) {
	l := swapScene(t)
	storeSetting(l, "a", setting.RedisDatabase, "5")
	storeSetting(l, "a", setting.DefaultTTLName, "60")
	storeSetting(l, "b", setting.ModelName, "records")
	token := swapToken(l)
	for range 2 {
		require.NoError(t, swapBy(l, token))
		require.EqualValues(t, 2, l.Catalog.TableNamed("a").ID)
		require.Equal(t, map[string]string{setting.RedisDatabase: "5", setting.ModelName: "records"}, l.Catalog.TableNamed("a").Envs)
		require.Equal(t, map[string]string{setting.DefaultTTLName: "60"}, l.Catalog.TableNamed("b").Envs)
	}
	require.NoError(t, swapBy(l, swapToken(l)))
	require.ErrorContains(t, swapBy(l, token), "since this swap was planned", "a late retry must not undo the swap back")
	for _, bad := range []string{"", "x", "1-2", swapToken(l) + "x"} {
		require.ErrorContains(t, swapBy(l, bad), "token")
	}
}

func TestIDStaysRetiredThroughDoublings(t *testing.T) {
	l := swapScene(t)
	require.NoError(t, swapBy(l, swapToken(l)))
	mark := l.Catalog.TableNamed("a").Routes
	for count := int32(8); count <= catalog.MaxPartitions; count *= 2 {
		l.Must(&catalog.DoublePartitions{Name: "a", Count: count})
	}
	require.Equal(t, mark, l.Catalog.TableNamed("a").Routes[:2])
}

func TestSwapChecksSettingsWhenItIsMade(t *testing.T) {
	for _, tc := range [][3]string{
		{setting.ModelName, "bins", "storage.model is"},
		{setting.KeyOrderName, "natural", "storage.key_order is"},
		{setting.PrimaryKey, "id", "ikv.primary_key is"},
		{setting.DuplicateTo, `[{"id":1,"metas":["m:1"],"table":"t"}]`, "dup rm"},
		{setting.DenyClients, "standby*write", "is a standby"},
	} {
		for _, table := range swapped {
			l := swapScene(t)
			token := swapToken(l)
			storeSetting(l, table, tc[0], tc[1])
			require.ErrorContains(t, swapBy(l, token), tc[2])
			require.EqualValues(t, 1, l.Catalog.TableNamed("a").ID)
		}
	}
}

func TestSwapNeedsTwoTablesThatServe(t *testing.T) {
	l := swapScene(t)
	require.NoError(t, l.BeginLoad(l.Context(), l.Catalog.TableNamed("b"), setting.BulkLoad{URL: "file:x"}))
	state, r := l.Catalog.Apply(l.Catalog.Index+1, &catalog.CreateTable{
		Name: "restoring", Number: catalog.DrawNumber(), PartitionCount: 4, ReplicaCount: 1, Placement: [][]int64{{1}},
	})
	require.NoError(t, r.Err())
	for other, why := range map[string]string{"a": "with itself", "none": "does not exist", "restoring": "still being", "b": "bulk load"} {
		_, err := l.PlanSwap(l.Context(), state, [2]string{"a", other}, "")
		require.ErrorContains(t, err, why)
	}
}
