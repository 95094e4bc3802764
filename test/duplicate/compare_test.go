package duplicate

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/bins"
)

func TestSwitchComparesTablesOfBins(t *testing.T) {
	t.Parallel()
	a, b := startModel(t, "bins", 1, 2), startModel(t, "bins", 1, 1)
	write := func(to *side, name string) error {
		ops := []bins.Op{{Code: bins.OpWrite, Particle: bins.ParticleString, Name: "name", Value: []byte(name)}}
		_, err := to.bins().Operate(t.Context(), &client.BinRecord{Set: "s", Digest: client.BinDigest("s", []byte{1})}, ops, client.BinWrite{TTL: time.Hour})
		return err
	}
	require.NoError(t, write(a, "earlier"))
	require.NoError(t, write(b, "only there"))
	a.shell("dup add t --to " + b.MetaList())
	out, err := arion(t, "--meta "+a.MetaList()+" dup switch t")
	require.Error(t, err, out)
	require.Contains(t, out, "both tables have 1 records")

	a.Eventually("writes are allowed again", func() error { return write(a, "later") })
	a.shell("dup switch t")
}
