package client_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/fakekv"
)

func TestFakeReadsAndRefusesAsServersDo(t *testing.T) {
	fake := fakekv.Start(t, fakekv.Options{})
	fake.CreateTable("temp", 4)
	for i := range 4000 {
		fake.Put("temp", b("long"), fmt.Appendf(nil, "%06d", i), nil)
	}
	for i := range 10 {
		fake.Put("temp", b("wide"), fmt.Append(nil, i), make([]byte, 100))
	}
	c := must(client.Open(t.Context(), fake.Metas()))
	defer func() { require.NoError(t, c.Close()) }()

	var lastTen client.RangeOptions
	lastTen.Filter = client.Filter{Type: client.MatchPrefix, Pattern: b("00399")}
	require.Len(t, must(c.Table("temp").MultiGetRange(t.Context(), b("long"), lastTen)).Records, 10)
	keys := must(c.Table("temp").GetSortKeys(t.Context(), b("wide"), client.MultiGetOptions{MaxBytes: 100}))
	require.Len(t, keys.SortKeys, 10, "values that are not returned do not count")

	for name, value := range map[string]string{"changes.keep": "a while", "no.such.setting": "1"} {
		envs := map[string]string{name: value}
		_, err := admin.New(c).CreateTable(t.Context(), "other", admin.CreateOptions{Envs: envs})
		require.ErrorContains(t, err, name)
		require.ErrorContains(t, admin.New(c).SetEnvs(t.Context(), "temp", envs), name)
	}
}
