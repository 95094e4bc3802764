package wire

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/test/skip"
)

// The shard splits after the first page of a slow scan, which must still return each record once.
func TestScanAcrossASplit(t *testing.T) {
	skip.IfShort(t)
	c, a := startBins(t, 3, 1)
	b, err := a.Client().Table("test").Bins(t.Context())
	require.NoError(t, err)
	defer b.Close()
	want, got := map[string]int{}, map[string]int{}
	for i := range 80 {
		r := client.BinName("s", fmt.Sprint(i))
		_, err := b.Operate(t.Context(), r, []bins.Op{client.BinAdd("n", 1)}, client.BinWrite{})
		require.NoError(t, err)
		want[string(r.Digest)] = 1
	}
	split := func() {
		_, err := a.RemoteCommand(t.Context(), c.Metas()[0], "shard.split", "test.0")
		require.NoError(t, err)
		c.Eventually("two shards", func() error {
			text, err := a.RemoteCommand(t.Context(), c.Metas()[0], "shard.list", "test")
			if err == nil && strings.Count(text, "serves") < 2 {
				err = errors.New(text)
			}
			return err
		})
	}
	scan := client.BinScan{PerSecond: 10} // twice as long as the split takes
	for p := range uint16(aerospike.Partitions) {
		scan.Partitions = append(scan.Partitions, p)
	}
	require.NoError(t, b.ScanPartitions(t.Context(), scan, func(r *client.BinRecord) error {
		if len(got) == 0 {
			split()
		}
		got[string(r.Digest)]++
		return nil
	}))
	require.Equal(t, want, got)
}
